// Who changed what: the events with a name.
import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { get, urlOf } from './api';
import { EventText } from './fleet';
import { time } from './format';
import { useLoad } from './load';
import { FleetPage } from './page';
import { navigate, useLocation, withQuery } from './router';
import { openStream } from './stream';
import type { RemoraEvent } from './types';
import { Missing, Name, Section } from './ui';

const limit = 1500; // all that the fleet keeps
const page = 100;

/** The events after the last one of a list, the newest first. */
function useNewEvents(last: number | undefined): RemoraEvent[] {
  const [events, setEvents] = useState<RemoraEvent[]>([]);
  useEffect(() => {
    if (last === undefined) return;
    let after = last;
    setEvents([]);
    const stream = openStream(() => urlOf('/v1/events', { query: { after: String(after) } }), {
      event({ event: kind, data }) {
        if (kind === 'missed') return;
        const event = JSON.parse(data) as RemoraEvent;
        after = event.id;
        setEvents((old) => [event, ...old].slice(0, limit));
      },
    });
    return stream.stop;
  }, [last]);
  return events.filter(({ id }) => id > (last ?? 0));
}

export function AuditPage(): JSX.Element {
  const { query } = useLocation();
  const search = query.get('q') ?? '';
  const everything = query.get('all') === '1';
  const list = useLoad(
    (signal) => get('/v1/events', { query: { limit: String(limit), audit: String(!everything) }, signal }),
    [everything],
  );
  const fresh = useNewEvents(list.data?.last);
  const count = Number(query.get('show')) || page;
  const ended = fresh.find(({ details }) => details?.operation)?.id;
  useEffect(() => {
    if (ended) list.reload(); // the entry that has started the operation now has its result
  }, [ended]);
  const words = search.toLowerCase().split(/\s+/).filter(Boolean);
  const shown = [...fresh, ...[...(list.data?.events ?? [])].reverse()].filter((event) => {
    const text = [event.cluster, event.by || 'Remora', event.title, event.message, event.kind, event.details?.reason]
      .join(' ')
      .toLowerCase();
    return (everything || event.by) && words.every((word) => text.includes(word));
  });
  return (
    <FleetPage nav="/ui/audit" title="Audit log">
      <Section
        id="audit"
        title={everything ? 'Events' : 'What people changed'}
        head={
          <>
            <div class="filter" role="group" aria-label="Filter">
              <a href={withQuery({ all: '' })} aria-current={everything ? undefined : 'true'}>
                By people
              </a>
              <a href={withQuery({ all: '1' })} aria-current={everything ? 'true' : undefined}>
                All events
              </a>
            </div>
            <input
              class="right"
              type="search"
              value={search}
              placeholder="Cluster, person or text"
              aria-label="Search the events"
              onInput={(event) => navigate(withQuery({ q: event.currentTarget.value }), true)}
            />
          </>
        }>
        <Missing from={list} what="The audit log" />
        {shown.length > 0 && (
          <table class="audit">
            <thead>
              <tr>
                <th>When (UTC)</th>
                <th>Who</th>
                <th>What</th>
              </tr>
            </thead>
            <tbody>
              {shown.slice(0, count).map((event) => (
                <tr key={event.id}>
                  <td class="when">{time(event.at)}</td>
                  <td class="who">{event.by ? <Name>{event.by}</Name> : <span class="muted">Remora</span>}</td>
                  <td class="what">
                    <EventText event={event} />
                  </td>
                </tr>
              ))}
            </tbody>
          </table>
        )}
        {shown.length > count ? (
          <p>
            <button type="button" onClick={() => navigate(withQuery({ show: String(count + page) }), true)}>
              Show {Math.min(page, shown.length - count)} more
            </button>
          </p>
        ) : (
          shown.length > 0 && <p class="muted">Remora has no older entries.</p>
        )}
        {list.data && shown.length === 0 && (
          <p class="empty" role="status">
            {words.length ? 'Nothing matches.' : 'The event log contains no operator actions.'}
          </p>
        )}
      </Section>
    </FleetPage>
  );
}
