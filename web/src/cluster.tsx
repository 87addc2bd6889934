// The page of a cluster: where writes go, what is wrong, and the recent changes of the primary.
import type { JSX } from 'preact';
import { ActionButton } from './acting';
import { get } from './api';
import { Findings } from './findings';
import { RecoveryTable } from './history';
import { useCluster } from './live';
import { type Loaded, useLoad } from './load';
import { ClusterMap } from './map';
import { ResumeButtons, Suppressed } from './notices';
import { ClusterTiles } from './tiles';
import { Operations } from './operations';
import { Page, Path } from './page';
import type { ClusterStatus as Cluster, RecoveryRecord as Recovery } from './types';
import { TrendSection } from './trend';
import { Missing, Name, Section, marked } from './ui';

export function ClusterPage({ name }: { name: string }): JSX.Element {
  const live = useCluster(name);
  return (
    <Page nav="/ui/" live={live} path={<Path title={<Name>{name}</Name>} />}>
      {live.data && <Content cluster={live.data} />}
    </Page>
  );
}

function Content({ cluster }: { cluster: Cluster }): JSX.Element {
  const { paused, observed, name } = cluster;
  const history = useLoad(
    (signal) => get('/v1/recoveries', { query: { cluster: name, limit: '30' }, signal }),
    [cluster.last?.intent.id, cluster.last?.lost?.length, cluster.recovery?.intent.id],
    { every: 5000 },
  );
  const recoveries = (history.data ?? []).filter((recovery) => recovery.intent.cluster === name);
  const failover = ['no', 'unknown'].includes(cluster.availability?.possible ?? '') && !cluster.recovery;
  const holds = { paused: ', writes wait', fenced: ', writes are stopped' }[cluster.mode ?? ''] ?? '';
  const center = cluster.servers?.find(({ addr }) => addr === cluster.primary)?.data_center;
  return (
    <>
      <ClusterTiles cluster={cluster} />
      <Operations list={cluster.operations} />
      <Section
        id="map"
        title={cluster.site?.state === 'standby' ? 'Replication at this site' : 'Where writes go'}
        head={
          <>
            <span class="muted">
              {cluster.primary ? (
                <>
                  Primary: <Name>{cluster.primary}</Name>
                  {center && (
                    <>
                      , data center <Name>{center}</Name>
                    </>
                  )}
                  {holds}
                </>
              ) : (
                'The primary is not known yet'
              )}
            </span>
            <div class="buttons right">
              {!cluster.recovery && !observed && (
                <ActionButton kind="switchover" cluster={name}>
                  Switch over
                </ActionButton>
              )}
              {failover && !observed && (
                <ActionButton kind="failover" cluster={name}>
                  Fail over
                </ActionButton>
              )}
              {observed && (
                <ActionButton kind="manage" cluster={name}>
                  Manage
                </ActionButton>
              )}
              <ResumeButtons cluster={cluster} />
              {!paused && (
                <ActionButton kind="pause" cluster={name}>
                  Pause failover
                </ActionButton>
              )}
            </div>
          </>
        }>
        {cluster.site && (
          <p id="site">
            <b>This site:</b> {cluster.site.message}.
          </p>
        )}
        {cluster.return && <p id="return">{marked(cluster.return)}</p>}
        <Suppressed cluster={cluster} />
        <ClusterMap cluster={cluster} />
      </Section>
      <div class="two">
        <Findings cluster={cluster} />
        <Changes name={name} list={history} />
      </div>
      {!cluster.availability?.has_no_leader && <TrendSection name={name} recoveries={recoveries} />}
    </>
  );
}

function Changes({ name, list }: { name: string; list: Loaded<Recovery[]> }): JSX.Element {
  const recoveries = (list.data ?? []).filter((recovery) => recovery.intent.cluster === name).slice(0, 6);
  return (
    <Section
      id="history"
      title="Recent changes of the primary"
      head={
        <a class="right" href={`/ui/history?q=${encodeURIComponent(name)}`}>
          All
        </a>
      }>
      <Missing from={list} what="The history" />
      {list.data !== undefined &&
        (recoveries.length > 0 ? (
          <RecoveryTable list={recoveries} />
        ) : (
          <p class="muted">The primary has not changed since Remora started managing this cluster.</p>
        ))}
    </Section>
  );
}
