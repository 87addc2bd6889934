// The list of clusters, the nodes and the last events.
import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { PauseDialog, ResumeDialog } from './actions_pause';
import { ClusterTable } from './fleet_table';
import { get } from './api';
import { plural, time } from './format';
import { useFleet } from './live';
import { toneOf } from './answer';
import { Nodes, sidecarOf } from './nodes';
import { Count } from './tiles';
import { pausesOf } from './notices';
import { Page } from './page';
import { clusterLink, navigate, recoveryLink, useLocation, withQuery } from './router';
import type { RemoraEvent, ClusterRow as Row } from './types';
import { Name, Section, marked } from './ui';

const isProblem = (row: Row): boolean =>
  !['yes', 'standby'].includes(row.availability.possible) ||
  !!row.activity ||
  row.state === 'NotReady' ||
  ((row.findings?.count ?? 0) > 0 && row.findings!.priority < 5);

const filters: [string, string, (row: Row) => boolean][] = [
  ['', 'All', () => true],
  ['problem', 'Problems', isProblem],
  ['paused', 'Paused', (row) => !!row.paused || !!row.observed],
];

const matches = (row: Row, words: string[]): boolean => {
  const text = `${row.name} ${row.primary ?? ''} ${row.summary ?? ''} ${row.state}`.toLowerCase();
  return words.every((word) => text.includes(word));
};

export function FleetPage(): JSX.Element {
  const live = useFleet();
  const { query } = useLocation();
  const [dialog, setDialog] = useState('');
  const rows = live.data?.clusters ?? [];
  const voters = (live.data?.nodes ?? []).filter(({ membership }) => membership !== 'agent');
  const state = query.get('state') ?? '';
  const search = query.get('q') ?? '';
  const words = search.toLowerCase().split(/\s+/).filter(Boolean);
  const chosen = filters.find(([name]) => name === state) ?? filters[0]!;
  const shown = rows.filter((row) => chosen[2](row) && matches(row, words));
  const paused = rows.filter((row) => row.paused).length;
  const allPaused = rows.some((row) => pausesOf(row.paused).some(({ fleet }) => fleet));
  return (
    <Page
      nav="/ui/"
      live={live}
      answer={live.data?.availability}
      nodes={live.data?.nodes ?? []}
      advice={`Nothing to do.${paused ? ` ${plural(paused, 'cluster is', 'clusters are')} paused.` : ''}`}>
      <ul class="tiles" aria-label="Summary">
        <Count label="Available clusters" tones={rows.map((row) => toneOf(row.availability))} />
        <Count label="Clusters without problems" tones={rows.map((row) => (isProblem(row) ? 'warn' : 'ok'))} />
        <Count label="Voters that report" tones={voters.map((node) => sidecarOf(node)[0])} />
      </ul>
      <div class="fleet">
        <Section
          id="clusters"
          title="Clusters"
          head={
            <>
              <div class="filter" role="group" aria-label="Filter">
                {filters.map(([name, label, test]) => (
                  <a
                    key={name}
                    href={withQuery({ state: name })}
                    aria-current={chosen[0] === name ? 'true' : undefined}>
                    {label} {rows.filter(test).length}
                  </a>
                ))}
              </div>
              <div class="buttons right">
                <input
                  type="search"
                  value={search}
                  placeholder="Cluster or primary"
                  aria-label="Search clusters and primaries"
                  onInput={(event) => navigate(withQuery({ q: event.currentTarget.value }), true)}
                />
                {rows.length > 0 && (
                  <button type="button" onClick={() => setDialog(allPaused ? 'resume' : 'pause')}>
                    {allPaused ? 'Resume all…' : 'Pause all…'}
                  </button>
                )}
              </div>
            </>
          }>
          <ClusterTable rows={shown} />
          {live.data && shown.length === 0 && <Empty total={rows.length} />}
        </Section>
        <div class="side">
          <Nodes nodes={live.data?.nodes ?? []} agents={live.data?.agents} />
          <Events change={live.data?.taken_at} />
        </div>
      </div>
      {dialog === 'pause' && <PauseDialog close={() => setDialog('')} />}
      {dialog === 'resume' && <ResumeDialog close={() => setDialog('')} />}
    </Page>
  );
}

const Empty = ({ total }: { total: number }): JSX.Element => (
  <p class="empty" role="status">
    {total === 0 ? (
      'There are no clusters yet. Add one to the configuration.'
    ) : (
      <>
        No cluster matches. <a href="/ui/">Show all {total}</a>
      </>
    )}
  </p>
);

/** The last events. They are read again when the fleet has changed, which needs no second stream. */
function Events({ change }: { change: string | undefined }): JSX.Element {
  const [events, setEvents] = useState<RemoraEvent[]>();
  const [error, setError] = useState(''); // instead of events: an empty list would look good
  useEffect(() => {
    if (!change) return;
    const timer = setTimeout(
      () => {
        get<{ events: RemoraEvent[] | null }>('/v1/events?limit=100').then(
          (reply) => {
            setEvents(reply.events ?? []);
            setError('');
          },
          () => setError('The events could not be loaded.'),
        );
      },
      events ? 500 : 0,
    );
    return () => clearTimeout(timer);
  }, [change]);
  return (
    <Section
      id="events"
      title="Recent events"
      head={
        <>
          <span class="muted">UTC</span>
          <a class="right" href="/ui/audit">
            Audit log
          </a>
        </>
      }>
      {!events?.length && <p class="muted">{error || (events ? 'No events yet.' : 'Loading…')}</p>}
      <ol class="events">
        {recent(events ?? []).map((event) => (
          <li key={event.id}>
            <time dateTime={event.at}>{time(event.at)}</time> <EventText event={event} />
          </li>
        ))}
      </ol>
    </Section>
  );
}

/** The newest events, with one line for each recovery. */
function recent(events: RemoraEvent[]): RemoraEvent[] {
  return events
    .filter(({ kind }) => kind !== 'recovery_step')
    .reverse()
    .sort((a, b) => Date.parse(b.at) - Date.parse(a.at))
    .filter((event, i, all) => !event.recovery || all.findIndex((x) => x.recovery === event.recovery) === i)
    .slice(0, 8);
}

/** The title of an event, with a button that shows its details. */
export function EventText({ event }: { event: RemoraEvent }): JSX.Element {
  const short = event.title;
  const text = (
    <>
      {event.cluster && (
        <>
          <Name>{event.cluster}</Name>:{' '}
        </>
      )}
      {marked(short)}
    </>
  );
  const link = event.recovery ? recoveryLink(event.recovery) : event.cluster && clusterLink(event.cluster);
  return (
    <div class="event">
      {link ? <a href={link}>{text}</a> : <span>{text}</span>}
      {`${short}.` !== event.message && (
        <details>
          <summary>Details</summary>
          {marked(event.message)}
        </details>
      )}
    </div>
  );
}
