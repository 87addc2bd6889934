// The list of clusters, the nodes and the last events.
import type { JSX } from 'preact';
import { ActionButton } from './acting';
import { ClusterTable } from './fleet_table';
import { get } from './api';
import { time } from './format';
import { useFleet } from './live';
import { useLoad } from './load';
import { toneOf } from './answer';
import { Nodes, sidecarOf } from './nodes';
import { Count, levelOf } from './tiles';
import { pausesOf } from './notices';
import { Page } from './page';
import { clusterLink, navigate, recoveryLink, useLocation, withQuery } from './router';
import type { RemoraEvent, ClusterRow as Row } from './types';
import { Missing, Name, Section, marked } from './ui';

const isProblem = (row: Row): boolean =>
  !['yes', 'standby'].includes(row.availability.possible) ||
  !!row.activity ||
  !!row.availability.has_no_reader ||
  row.state === 'Unknown' ||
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
  const rows = live.data?.clusters ?? [];
  const voters = (live.data?.nodes ?? []).filter(({ membership }) => membership !== 'agent');
  const state = query.get('state') ?? '';
  const search = query.get('q') ?? '';
  const words = search.toLowerCase().split(/\s+/).filter(Boolean);
  const chosen = filters.find(([name]) => name === state) ?? filters[0]!;
  const shown = rows.filter((row) => chosen[2](row) && matches(row, words));
  const routesAll = rows.every((row) => !row.observed && row.availability.possible !== 'standby');
  const allPaused = rows.some((row) => pausesOf(row.paused).some(({ fleet }) => fleet));
  return (
    <Page nav="/ui/" live={live}>
      <ul class="tiles" aria-label="Summary">
        <Count
          label={routesAll ? 'Serving writes and reads' : 'Available clusters'}
          tones={rows.map(({ availability: x }) => (x.has_no_reader ? 'bad' : toneOf(x)))}
        />
        <Count
          label="Ready for a failover"
          tones={rows.map((row) => levelOf(row, !live.data?.availability.has_no_leader)[0])}
        />
        <Count label="Clusters without problems" tones={rows.map((row) => (isProblem(row) ? 'warn' : 'ok'))} />
        <Count
          label="Voters that report"
          tones={voters.map((node) => (node.role === 'candidate' ? 'info' : sidecarOf(node)[0]))}
        />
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
                  <ActionButton kind={allPaused ? 'resume_all' : 'pause_all'}>
                    {allPaused ? 'Resume all' : 'Pause all'}
                  </ActionButton>
                )}
              </div>
            </>
          }>
          <ClusterTable rows={shown} />
          {live.data && shown.length === 0 && <Empty total={rows.length} />}
        </Section>
        <div class="side">
          <Nodes nodes={live.data?.nodes ?? []} agents={live.data?.agents} />
          <Events />
        </div>
      </div>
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

function Events(): JSX.Element {
  const list = useLoad((signal) => get('/v1/events', { query: { limit: '100' }, signal }), [], {
    every: 5000,
    followsStream: true,
  });
  const events = list.data?.events ?? [];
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
      <Missing from={list} what="The events" />
      {list.data && events.length === 0 && <p class="muted">No events yet.</p>}
      <ol class="events">
        {recent(events).map((event) => (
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

/** The title of an event, with a button that shows its details. These can quote a person. */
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
      {event.by && event.details?.reason && (
        <p>
          Reason: <Name>{event.details.reason}</Name>
        </p>
      )}
      {event.details?.result && <p>Result: {marked(event.details.result)}</p>}
      {`${short}.` !== event.message && (
        <details>
          <summary>Details</summary>
          {event.message}
        </details>
      )}
    </div>
  );
}
