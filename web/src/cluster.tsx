// The page of a cluster: where writes go, what is wrong, and the recent changes of the primary.
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { MoveDialog } from './actions_move';
import { PauseDialog, ResumeDialog } from './actions_pause';
import { AcknowledgeDialog, DowntimeDialog, ForgetDialog, RejoinDialog, ManageDialog } from './actions_server';
import { get } from './api';
import { Findings } from './findings';
import { RecoveryTable } from './history';
import { noCluster, useCluster } from './live';
import { ClusterMap } from './map';
import { Notices, pausesOf } from './notices';
import { ClusterTiles } from './tiles';
import { Operations } from './operations';
import { Page } from './page';
import type { Act, Action } from './server';
import { adviceFor } from './answer';
import { ChangePrimaryDialog } from './switchover';
import type { ClusterStatus as Cluster, RecoveryRecord as Recovery } from './types';
import { TrendSection } from './trend';
import { type Loaded, Missing, Name, Section, useLoad } from './ui';

export function ClusterPage({ name }: { name: string }): JSX.Element {
  const live = useCluster(name);
  const cluster = live.data;
  const [dialog, setDialog] = useState<{ action: Action; server: string; below: string }>();
  const act: Act = (action, server = '', below = '') => setDialog({ action, server, below });
  const error = live.lost?.error.status === 404;
  return (
    <Page
      nav="/ui/"
      live={error ? { connected: true } : live}
      cluster={name}
      answer={error ? noCluster : cluster?.availability}
      path={
        <>
          <a href="/ui/">Clusters</a> /{' '}
          <b>
            <Name>{name}</Name>
          </b>
        </>
      }
      button={cluster && <AdvisedButton cluster={cluster} act={act} />}
      advice={cluster && adviceFor(cluster)}>
      {cluster && !error && <Content cluster={cluster} act={act} />}
      {cluster && dialog && <ActionDialog cluster={cluster} {...dialog} close={() => setDialog(undefined)} />}
    </Page>
  );
}

/** The dialog and the label for each kind of advice that the UI can follow. */
const dialogs: Record<string, [Action, string]> = {
  acknowledge: ['acknowledge', 'Acknowledge the recovery'],
  failover: ['failover', 'Fail over'],
  switchover: ['switchover', 'Switch over'],
  resume: ['resume', 'Resume failover'],
  manage: ['manage', 'Manage'],
  rejoin: ['rejoin', 'Rejoin'],
  discard: ['rejoin', 'Rejoin'],
  clone: ['rejoin', 'Rejoin'],
};

/** Opens the dialog for the first advised action. */
function AdvisedButton({ cluster, act }: { cluster: Cluster; act: Act }): JSX.Element | null {
  const advised = cluster.availability?.actions?.[0];
  const dialog = advised && dialogs[advised.kind];
  if (!dialog) return null;
  let [action, label] = dialog;
  if (action === 'acknowledge' && cluster.refusals?.some(({ rule }) => rule === 'anti_flap'))
    label = 'Allow failover now';
  if (action === 'resume' && pausesOf(cluster.paused).every(({ fleet }) => fleet))
    [action, label] = ['resume all', 'Resume all clusters'];
  return (
    <button type="button" onClick={() => act(action, advised.servers?.[0])}>
      {label}…
    </button>
  );
}

function Content({ cluster, act }: { cluster: Cluster; act: Act }): JSX.Element {
  const { paused, observed, name } = cluster;
  const history = useLoad(
    (signal) => get<Recovery[] | null>(`/v1/recoveries?cluster=${encodeURIComponent(name)}&limit=30`, signal),
    [cluster.last?.intent.id, cluster.last?.lost?.length],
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
                <button type="button" onClick={() => act('switchover')}>
                  Switch over…
                </button>
              )}
              {failover && !observed && (
                <button type="button" onClick={() => act('failover')}>
                  Fail over…
                </button>
              )}
              {observed && (
                <button type="button" onClick={() => act('manage')}>
                  Manage…
                </button>
              )}
              {pausesOf(paused).map(({ fleet }) => (
                <button key={String(fleet)} type="button" onClick={() => act(fleet ? 'resume all' : 'resume')}>
                  {fleet ? 'Resume all clusters…' : 'Resume failover…'}
                </button>
              ))}
              {!paused && (
                <button type="button" onClick={() => act('pause')}>
                  Pause failover…
                </button>
              )}
            </div>
          </>
        }>
        {cluster.site && (
          <p id="site">
            <b>This site:</b> {cluster.site.message}.
          </p>
        )}
        <Notices cluster={cluster} />
        <ClusterMap cluster={cluster} act={act} />
      </Section>
      <div class="two">
        <Findings cluster={cluster} act={act} />
        <Changes name={name} list={history} />
      </div>
      {!cluster.availability?.has_no_leader && <TrendSection name={name} recoveries={recoveries} />}
    </>
  );
}

function Changes({ name, list }: { name: string; list: Loaded<Recovery[] | null> }): JSX.Element {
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

function ActionDialog({
  action,
  server,
  below,
  ...props
}: {
  action: Action;
  server: string;
  below: string;
  cluster: Cluster;
  close(): void;
}): JSX.Element {
  const name = props.cluster.name;
  switch (action) {
    case 'switchover':
    case 'failover':
      return <ChangePrimaryDialog {...props} kind={action} to={server === props.cluster.primary ? '' : server} />;
    case 'pause':
      return <PauseDialog cluster={name} close={props.close} />;
    case 'resume':
    case 'resume all':
      return (
        <ResumeDialog
          {...(action === 'resume' && { cluster: name })}
          close={props.close}
          paused={props.cluster.paused?.other && name}
          dead={props.cluster.state === 'WriterDown'}
        />
      );
    case 'acknowledge':
      return <AcknowledgeDialog {...props} />;
    case 'manage':
      return <ManageDialog {...props} />;
    case 'downtime':
      return <DowntimeDialog {...props} server={server} />;
    case 'rejoin':
      return <RejoinDialog {...props} server={server} />;
    case 'move':
      return <MoveDialog {...props} server={server} below={below} />;
    case 'forget':
      return <ForgetDialog {...props} server={server} />;
  }
}
