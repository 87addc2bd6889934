// All failovers, switchovers and outages.
import type { JSX } from 'preact';
import { get } from './api';
import { time } from './format';
import { useLoad } from './load';
import { FleetPage } from './page';
import { kindOf, lostWords, outcomeOf, stopped } from './recovery';
import { clusterLink, navigate, recoveryLink, useLocation, withQuery } from './router';
import type { RecoveryRecord as Recovery } from './types';
import { Missing, Name, Section, Status } from './ui';

export function RecoveryTable({ list, clusters = false }: { list: Recovery[]; clusters?: boolean }): JSX.Element {
  return (
    <table class={`history ${clusters ? 'with-cluster' : ''}`}>
      <thead>
        <tr>
          <th>When (UTC)</th>
          <th>What</th>
          {clusters && <th>Cluster</th>}
          <th>Result</th>
          <th class="num">Writes stopped</th>
          <th>Lost</th>
        </tr>
      </thead>
      <tbody>
        {list.map((recovery) => {
          const { intent } = recovery;
          const [tone, outcome] = outcomeOf(recovery);
          return (
            <tr key={intent.id}>
              <td class="when">{time(intent.at)}</td>
              <td class="what">
                <a href={recoveryLink(intent.id)}>
                  {kindOf(recovery)}
                  {intent.kind === 'outage' ? (
                    <>
                      {' '}
                      of <Name>{intent.from}</Name>
                    </>
                  ) : (
                    <>
                      {' '}
                      to <Name>{intent.to}</Name>
                    </>
                  )}
                </a>
                {intent.by && (
                  <span class="muted">
                    {' '}
                    by <Name>{intent.by}</Name>
                  </span>
                )}
              </td>
              {clusters && (
                <td class="of">
                  <a class="quiet" href={clusterLink(intent.cluster)}>
                    <Name>{intent.cluster}</Name>
                  </a>
                </td>
              )}
              <td class="result">
                <Status tone={tone}>{outcome}</Status>
              </td>
              <td class="num stopped">{stopped(recovery) || '–'}</td>
              <td class="lost" title={lostWords(recovery)}>
                <span>{recovery.loss?.has_loss ? <b>{lostWords(recovery)}</b> : lostWords(recovery)}</span>
              </td>
            </tr>
          );
        })}
      </tbody>
    </table>
  );
}

const page = 100;

export function HistoryPage(): JSX.Element {
  const { query } = useLocation();
  const search = query.get('q') ?? '';
  const count = Number(query.get('show')) || page; // in the address, so that Back returns to the same row
  const list = useLoad((signal) => get('/v1/recoveries', { query: { limit: '2000' }, signal }), [], {
    every: 10_000,
    followsStream: true,
  });
  const words = search.toLowerCase().split(/\s+/).filter(Boolean);
  const found = (list.data ?? []).filter(({ intent, acknowledged, error }) => {
    const { cluster, kind, from, to, by, reason, id } = intent;
    // The error of a suppressed failover names who paused the cluster.
    const text = [cluster, kind, from, to, by, reason, id, acknowledged?.by, error].join(' ').toLowerCase();
    return words.every((word) => text.includes(word));
  });
  return (
    <FleetPage nav="/ui/history" title="History">
      <Section
        id="history"
        title="Failovers and switchovers"
        head={
          <input
            class="right"
            type="search"
            value={search}
            placeholder="Cluster, server or person"
            aria-label="Search the history"
            onInput={(event) => navigate(withQuery({ q: event.currentTarget.value }), true)}
          />
        }>
        <Missing from={list} what="The history" />
        {found.length > 0 && <RecoveryTable list={found.slice(0, count)} clusters />}
        {list.data !== undefined && found.length === 0 && (
          <p class="empty" role="status">
            {words.length ? (
              <>
                Nothing matches. <a href="/ui/history">Show all</a>
              </>
            ) : (
              'There have been no failovers or switchovers.'
            )}
          </p>
        )}
        {found.length > count && (
          <p>
            <button type="button" onClick={() => navigate(withQuery({ show: String(count + page) }), true)}>
              Show {Math.min(page, found.length - count)} more
            </button>
          </p>
        )}
      </Section>
    </FleetPage>
  );
}
