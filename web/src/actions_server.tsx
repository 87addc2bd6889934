// Actions on one server, and the small ones on a cluster.
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { clusterPath, get, now, newID, post, remove } from './api';
import { Choice, Dialog, Failure, Field } from './dialog';
import { command, plural, time } from './format';
import type { ClusterStatus as Cluster, Step, ManageReply } from './types';
import { Facts, Name, Status, prose, useLoad } from './ui';

interface Props {
  cluster: Cluster;
  close(): void;
}
interface ServerProps extends Props {
  server: string;
}

const by = 'web UI';

export function DowntimeDialog({ cluster, server, close }: ServerProps): JSX.Element {
  const open = cluster.downtimes?.find((downtime) => downtime.server === server);
  const [length, setLength] = useState<'1h' | '4h' | '24h' | 'end'>(open ? 'end' : '1h');
  const [reason, setReason] = useState(open?.reason ?? '');
  const hours = { '1h': 1, '4h': 4, '24h': 24, end: 0 }[length];
  const ends = length === 'end';
  const words = ends
    ? ['remora', 'server', 'undrain', '--downtime-only', cluster.name, server]
    : [
        'remora',
        'server',
        'drain',
        '--downtime-only',
        cluster.name,
        server,
        '--for',
        length,
        ...(reason ? ['--reason', reason] : []),
      ];
  const run = (): Promise<void> =>
    post(clusterPath(cluster.name, 'downtime'), ends ? { server, by } : { server, for: length, reason, by });
  return (
    <Dialog
      title={
        <>
          Downtime of <Name>{server}</Name>
        </>
      }
      close={close}
      run={run}
      command={command(...words)}
      label={
        ends ? (
          <>
            End the downtime of <Name>{server}</Name>
          </>
        ) : (
          <>
            Start {length} of downtime for <Name>{server}</Name>
          </>
        )
      }>
      <div>
        <Choice
          legend="How long from now"
          name="for"
          value={length}
          set={setLength}
          options={[
            ['1h', '1 hour'],
            ['4h', '4 hours'],
            ['24h', '1 day'],
            ...(open ? [['end', 'End it now'] as ['end', string]] : []),
          ]}
        />
        {!ends && (
          <Field label="Reason" hint="shown to everyone who sees the downtime" value={reason} set={setReason} />
        )}
      </div>
      <div>
        <h3>What changes</h3>
        {ends ? (
          <p>
            Remora repairs <Name>{server}</Name> again. It can become the primary and serves reads.
          </p>
        ) : (
          <p>
            Until {time(now() + hours * 3_600_000)}&nbsp;UTC, <Name>{server}</Name> gets no new reads, cannot become the
            primary, and Remora does not repair it.
            {server === cluster.primary && <b> It is the primary: if it fails, no failover starts.</b>}
          </p>
        )}
      </div>
    </Dialog>
  );
}

export function ForgetDialog({ cluster, server, close }: ServerProps): JSX.Element {
  return (
    <Dialog
      title={
        <>
          Forget <Name>{server}</Name>
        </>
      }
      close={close}
      label={
        <>
          Remove <Name>{server}</Name> from <Name>{cluster.name}</Name>
        </>
      }
      command={command('remora', 'server', 'forget', cluster.name, server)}
      run={() => remove(clusterPath(cluster.name, 'servers', server))}>
      <div>
        <h3>What changes</h3>
        <p>
          Remora removes <Name>{server}</Name> from its list and from ProxySQL. It does not change the server. If the
          server still replicates in this cluster, Remora finds it again.
        </p>
      </div>
    </Dialog>
  );
}

export function AcknowledgeDialog({ cluster, close }: Props): JSX.Element {
  const [comment, setComment] = useState('');
  const dead = cluster.state === 'WriterDown';
  return (
    <Dialog
      title={
        <>
          Allow the next failover of <Name>{cluster.name}</Name>
        </>
      }
      close={close}
      label={
        <>
          Allow automatic failover of <Name>{cluster.name}</Name> now
        </>
      }
      command={command('remora', 'recovery', 'ack', cluster.name, ...(comment ? ['--comment', comment] : []))}
      run={() => post(clusterPath(cluster.name, 'acknowledge'), { by, comment })}>
      <div>
        <h3>What changes</h3>
        <p>This acknowledges the past recoveries. Remora no longer waits before the next automatic failover.</p>
        {dead && <p class="act">The primary is down. A failover may start immediately.</p>}
        <Field label="Cause" hint="that you found, for the history" value={comment} set={setComment} />
      </div>
    </Dialog>
  );
}

type Way = '' | 'plain' | 'discard' | 'clone';

export function RejoinDialog({ cluster, server, close }: ServerProps): JSX.Element {
  // If the server has transactions of its own, the user has to decide what happens to them.
  const [diverged] = useState(() =>
    cluster.findings?.find(
      (finding) =>
        ['OldPrimaryDiverged', 'ErrantGTIDStructureWarning'].includes(finding.code) && finding.server === server,
    ),
  );
  const [way, setWay] = useState<Way>(diverged ? '' : 'plain');
  const request = { server, by, ...(way && way !== 'plain' && { [way]: true }) };
  const path = clusterPath(cluster.name, 'operations', 'rejoin');
  const dry = useLoad(
    async (signal) =>
      way ? post<{ plan?: Step[]; rows_to_revert?: number }>(path, { ...request, dry_run: true }, signal) : undefined,
    [way],
  );
  const possible = !!way && !dry.loading && !dry.error;
  const run = async (): Promise<JSX.Element> => {
    // A clone takes hours. The findings of the cluster show how far it is.
    const answer = post<object>(path, { ...request, id: newID(), wait: true });
    const soon = await Promise.race([answer, new Promise<null>((resolve) => setTimeout(resolve, 5000, null))]);
    return soon ? (
      <>
        <Name>{server}</Name> is a replica again.
      </>
    ) : (
      <>Remora continues. The cluster page shows the progress.</>
    );
  };
  return (
    <Dialog
      title={
        <>
          Rejoin <Name>{server}</Name>
        </>
      }
      close={close}
      ready={possible}
      run={run}
      label={
        <>
          Make <Name>{server}</Name> a replica of <Name>{cluster.primary}</Name>
        </>
      }
      command={command(
        'remora',
        'server',
        'rejoin',
        cluster.name,
        server,
        ...(!way || way === 'plain' ? [] : [`--${way}`]),
      )}>
      <div>
        {diverged && <p class="st warn">{prose(diverged.message)}</p>}
        <Choice
          legend="Transactions that the primary does not have"
          name="way"
          value={way}
          set={setWay}
          options={[
            ...(diverged ? [] : [['plain', 'There are none'] as ['plain', string]]),
            ['discard', 'Revert them'],
            ['clone', 'Replace all data on the server'],
          ]}
        />
      </div>
      <div aria-live="polite">
        {!way ? (
          <p>Choose what happens to these transactions.</p>
        ) : dry.loading ? (
          <p class="muted">Checking…</p>
        ) : dry.error ? (
          <Failure error={dry.error} />
        ) : (
          <>
            <h3 class="st ok">Dry run: this is possible</h3>
            <Steps steps={dry.data?.plan ?? []} />
            {!!dry.data?.rows_to_revert && <p>{plural(dry.data.rows_to_revert, 'row change')} will be reverted.</p>}
          </>
        )}
      </div>
    </Dialog>
  );
}

export const Steps = ({ steps }: { steps: Step[] }): JSX.Element => (
  <ol class="steps">
    {steps.map((step, i) => (
      <li key={i}>{prose(step.reason)}</li>
    ))}
  </ol>
);

export function ManageDialog({ cluster, close }: Props): JSX.Element {
  const path = clusterPath(cluster.name, 'manage');
  const dry = useLoad((signal) => post<ManageReply>(path, { dry_run: true, by }, signal), []);
  const refusals = (dry.data?.refusals ?? []).map((refusal) => refusal.message);
  const changes = dry.data?.changes ?? [];
  return (
    <Dialog
      title={
        <>
          Manage <Name>{cluster.name}</Name>
        </>
      }
      close={close}
      ready={!!dry.data && !dry.error && refusals.length === 0}
      label={
        <>
          Let Remora control <Name>{cluster.name}</Name>
        </>
      }
      command={command('remora', 'cluster', 'manage', cluster.name)}
      run={async () => {
        await post(path, { by });
      }}>
      <div aria-live="polite">
        {dry.error ? (
          <Failure error={dry.error} />
        ) : !dry.data ? (
          <p class="muted">Checking…</p>
        ) : (
          <>
            <h3 class={`st ${refusals.length ? 'bad' : 'ok'}`}>
              Dry run: this is {refusals.length ? 'not possible' : 'possible'}
            </h3>
            <Facts
              of={[
                ['Refused', refusals.length > 0 && refusals.map((text) => <p key={text}>{prose(text)}</p>)],
                [
                  'Warnings',
                  !!dry.data.warnings?.length && dry.data.warnings.map((text) => <p key={text}>{prose(text)}</p>),
                ],
                [
                  'Changes',
                  changes.length === 0
                    ? 'None on the proxies. Remora takes over failovers and repairs.'
                    : changes.map(({ node, description: what }, i) => (
                        <p key={i}>
                          <Name>{node}</Name>: {what}
                        </p>
                      )),
                ],
              ]}
            />
          </>
        )}
      </div>
    </Dialog>
  );
}

/** Writes the route of a cluster to its KV stores again. */
export function PublishDialog({ cluster, close }: { cluster: string; close(): void }): JSX.Element {
  const path = clusterPath(cluster, 'kv');
  const now = useLoad(
    (signal) => get<{ stores: { store: string; changes?: { key: string; want: string }[] }[] }>(path, signal),
    [],
  );
  const changes = (now.data?.stores ?? []).flatMap(({ store, changes = [] }) =>
    changes.map((change) => ({ store, ...change })),
  );
  return (
    <Dialog
      title={
        <>
          Write the route of <Name>{cluster}</Name>
        </>
      }
      close={close}
      label={
        <>
          Write the route of <Name>{cluster}</Name>
        </>
      }
      command={command('remora', 'kv', 'submit', cluster)}
      run={async () => {
        await post(path, {});
      }}
      ready={!!now.data}>
      <div>
        <h3>What changes</h3>
        {now.error && <Failure error={now.error} />}
        {now.data && changes.length === 0 && (
          <p>
            <Status tone="ok">Nothing: the stores have the current route.</Status>
          </p>
        )}
        <ul>
          {changes.map((change, i) => (
            <li key={i}>
              <Name>{change.store}</Name>: <code>{change.key}</code> = <code>{change.want}</code>
            </li>
          ))}
        </ul>
      </div>
    </Dialog>
  );
}
