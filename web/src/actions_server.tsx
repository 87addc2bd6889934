// Actions on one server, and the small ones on a cluster.
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { OperationDialog } from './actions_operation';
import { by, now, post, preview, remove } from './api';
import { type ActionProps, Choice, Dialog, Field, Refusals, type Run } from './dialog';
import { command, flag, time } from './format';
import { Verdict, Warnings, replyOf, useDryRun } from './preview';
import { Facts, Name, Status, prose } from './ui';

export function DowntimeDialog({ cluster, status, subject: server, close }: ActionProps): JSX.Element {
  const open = cluster.downtimes?.find((downtime) => downtime.server === server);
  const [length, setLength] = useState<'1h' | '4h' | '24h' | 'end'>(open ? 'end' : '1h');
  const [reason, setReason] = useState(open?.reason ?? '');
  const hours = { '1h': 1, '4h': 4, '24h': 24, end: 0 }[length];
  const ends = length === 'end';
  const options = ends ? [] : ['--for', length, ...flag('--reason', reason)];
  const run = async ({ plan }: Run): Promise<string> => {
    const body = ends ? { server, by } : { server, for: length, reason, by };
    await post('/v1/clusters/{cluster}/downtime', { path: { cluster: cluster.name }, body, plan });
    return `${ends ? 'Ended the' : `Started ${length} of`} downtime for ${server}.`;
  };
  return (
    <Dialog
      title={`Downtime of ${server}`}
      label={ends ? `End the downtime of ${server}` : `Start ${length} of downtime for ${server}`}
      command={command(
        'remora',
        'server',
        ends ? 'undrain' : 'drain',
        '--downtime-only',
        cluster.name,
        server,
        ...options,
      )}
      preview={status}
      run={run}
      close={close}>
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
            ...(open || ends ? [['end', 'End it now'] as ['end', string]] : []),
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
          <>
            <p>
              Until {time(now() + hours * 3_600_000)}&nbsp;UTC, <Name>{server}</Name> gets no new reads, cannot become
              the primary, and Remora does not repair it.
              {server === cluster.primary && <b> It is the primary: if it fails, no failover starts.</b>}
            </p>
            <p>A downtime makes no checks, and ends by itself. Before you stop a server, drain it instead.</p>
          </>
        )}
      </div>
    </Dialog>
  );
}

export function ForgetDialog({ cluster, status, subject: server, close }: ActionProps): JSX.Element {
  const run = async ({ plan }: Run): Promise<string> => {
    await remove('/v1/clusters/{cluster}/servers/{server}', { path: { cluster: cluster.name, server }, plan });
    return `Removed ${server} from ${cluster.name}.`;
  };
  return (
    <Dialog
      title={`Forget ${server}`}
      label={`Remove ${server} from ${cluster.name}`}
      command={command('remora', 'server', 'forget', cluster.name, server)}
      preview={status}
      run={run}
      close={close}>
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

/** What happens to the transactions that only this server has. */
const ways = {
  plain: { text: 'There are none', order: {}, flags: [] },
  discard: { text: 'Revert them', order: { discard: true }, flags: ['--discard'] },
  clone: { text: 'Replace all data on the server', order: { clone: true }, flags: ['--clone'] },
  force: {
    text: 'Replace all data, and lose what cannot be saved',
    order: { clone: true, allow_data_loss: true },
    flags: ['--clone', '--allow-data-loss'],
  },
};
type Way = keyof typeof ways;

export function RejoinDialog({ cluster, subject: server, option, close }: ActionProps): JSX.Element {
  // If the server has transactions of its own, the user has to decide what happens to them.
  const diverged = cluster.findings?.find(
    (finding) =>
      ['OldPrimaryDiverged', 'ErrantGTIDStructureWarning'].includes(finding.code) && finding.server === server,
  );
  const [first] = useState((option || (diverged ? '' : 'plain')) as Way | '');
  const [way, setWay] = useState(first);
  const offered = (Object.keys(ways) as Way[]).filter((x) => x === first || x === 'discard' || x === 'clone');
  return (
    <OperationDialog
      cluster={cluster.name}
      kind="rejoin"
      order={way ? { server, ...ways[way].order } : undefined}
      words={['server', 'rejoin', cluster.name, server, ...(way ? ways[way].flags : [])]}
      title={`Rejoin ${server}`}
      label={`Make ${server} a replica again`}
      done={`${server} is a replica again.`}
      close={close}
      choices={
        <div>
          {diverged && <p class="st warn">{prose(diverged.message)}</p>}
          <Choice
            legend="Transactions that the primary does not have"
            name="way"
            value={way}
            set={setWay}
            options={offered.map((x) => [x, ways[x].text])}
          />
          {!way && <p>Choose what happens to these transactions.</p>}
        </div>
      }
    />
  );
}

export function ManageDialog({ cluster: { name }, close }: ActionProps): JSX.Element {
  const route = '/v1/clusters/{cluster}/manage';
  const path = { cluster: name };
  const dry = useDryRun((signal) => preview('post', route, { path, body: { by, dry_run: true }, signal }), [], 60_000);
  const planned = replyOf(dry);
  const refusals = planned?.refusals ?? [];
  const changes = planned?.changes ?? [];
  const run = async ({ plan }: Run): Promise<string> => {
    await post(route, { path, body: { by }, plan });
    return `Remora manages ${name}.`;
  };
  return (
    <Dialog
      title={`Manage ${name}`}
      label={`Let Remora control ${name}`}
      command={command('remora', 'cluster', 'manage', name)}
      isTall
      preview={dry}
      run={refusals.length === 0 ? run : undefined}
      close={close}>
      {planned && (
        <div aria-live="polite">
          <Verdict tone={refusals.length ? 'bad' : 'ok'}>
            this is {refusals.length ? 'not possible' : 'possible'}
          </Verdict>
          <Refusals list={refusals} />
          <Warnings list={planned.warnings} />
          <Facts
            of={[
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
        </div>
      )}
    </Dialog>
  );
}

/** Writes the route of a cluster to its KV stores again. */
export function PublishDialog({ cluster: { name }, close }: ActionProps): JSX.Element {
  const route = '/v1/clusters/{cluster}/kv';
  const path = { cluster: name };
  const compared = useDryRun((signal) => preview('get', route, { path, signal }), []);
  const run = async ({ plan }: Run): Promise<string> => {
    const { stores } = await post(route, { path, plan });
    const failures = (stores ?? []).flatMap(({ store, error }) => (error ? [`${store}: ${error}`] : []));
    if (failures.length > 0) throw new Error(failures.join('; '));
    return `Wrote the route of ${name}.`;
  };
  return (
    <Dialog
      title={`Write the route of ${name}`}
      label={`Write the route of ${name}`}
      command={command('remora', 'kv', 'submit', name)}
      preview={compared}
      run={run}
      close={close}>
      <div>
        <h3>What changes</h3>
        <ul class="steps">
          {replyOf(compared)?.stores?.map(({ store, error, changes = [] }) => (
            <li key={store}>
              <Name>{store}</Name>:{' '}
              {error ? (
                <Status tone="unknown">Not known. {prose(error)}</Status>
              ) : (
                changes.length === 0 && 'No key changes.'
              )}
              {changes.map(({ key, expected }) => (
                <p key={key}>
                  <code>{key}</code> {expected ? <code>= {expected}</code> : 'is removed'}
                </p>
              ))}
            </li>
          ))}
        </ul>
      </div>
    </Dialog>
  );
}
