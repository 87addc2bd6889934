// The dialogs that begin an operation: drain, undrain, the replication threads, and a standby site.
import type { ComponentChildren, JSX } from 'preact';
import { useState } from 'preact/hooks';
import { by, get, isTransient, newID, post, preview } from './api';
import { type ActionProps, Dialog, Field, type Run } from './dialog';
import { command, flag, plural, sentence } from './format';
import { sleep } from './load';
import { PlanSteps, Verdict, Warnings, replyOf, useDryRun } from './preview';
import type { Operation, OperationRequest } from './types';
import { prose } from './ui';

type Kind = 'drain' | 'undrain' | 'move' | 'rejoin' | 'site_takeover' | 'site_rejoin' | 'site_rebuild';

interface Props {
  cluster: string;
  kind: Kind;
  order: OperationRequest | undefined; // undefined until the person has chosen
  words: string[]; // of the command
  title: string;
  label: string;
  done: string;
  choices?: ComponentChildren;
  children?: ComponentChildren; // the effect
  close: () => void;
}

export function OperationDialog({ cluster, kind, order, words, done, choices, children, ...rest }: Props): JSX.Element {
  const [reason, setReason] = useState('');
  const route = `/v1/clusters/{cluster}/operations/${kind}` as const;
  const path = { cluster };
  const dry = useDryRun(
    async (signal) => order && preview('post', route, { path, body: { ...order, by, dry_run: true }, signal }),
    [JSON.stringify(order)],
    kind === 'rejoin' ? Infinity : undefined, // its dry run reads binary logs and rows
  );
  const planned = replyOf(dry);
  const run = async (running: Run): Promise<JSX.Element> => {
    const begun = await post(route, { path, body: { ...order, by, reason, id: newID() }, plan: running.plan });
    const { warnings = [], remedy = '' } = await awaitEnd(begun, running);
    return (
      <>
        {done} {remedy && prose(remedy)}
        <Warnings list={warnings.filter((text) => !planned?.warnings?.includes(text) && !remedy.includes(text))} />
      </>
    );
  };
  return (
    <Dialog
      {...rest}
      isTall
      preview={dry}
      run={planned && run}
      command={command('remora', ...words, ...flag('--reason', reason))}>
      {choices}
      {planned && (
        <div aria-live="polite">
          <Verdict tone={planned.warnings?.length ? 'warn' : 'ok'}>this is possible</Verdict>
          <PlanSteps steps={planned.plan ?? []} />
          {!!planned.rows_to_revert && <p>{plural(planned.rows_to_revert, 'row change')} will be reverted.</p>}
          {children}
          <Warnings list={planned.warnings} />
        </div>
      )}
      <div>
        <Field label="Reason" hint="for the audit log" value={reason} set={setReason} />
      </div>
    </Dialog>
  );
}

/** Reports the progress of an operation. It fails unless the operation succeeds. */
async function awaitEnd(begun: Operation, { signal, report }: Run): Promise<Operation> {
  let operation = begun;
  while (['running', 'scheduled'].includes(operation.state)) {
    const activity = operation.progress?.activity;
    report(<>{activity && prose(activity)} Remora continues if you close this dialog.</>, 'close');
    await sleep(300);
    try {
      const list = await get('/v1/clusters/{cluster}/operations', { path: { cluster: begun.cluster }, signal });
      const removed = { ...operation, state: 'unknown', message: 'its record was removed' };
      operation = list.find(({ id }) => id === begun.id) ?? removed;
    } catch (error) {
      if (!isTransient(error)) throw error; // the next leader continues the operation
    }
  }
  if (operation.state === 'succeeded') return operation;
  const { id = '', state, message, remedy } = operation;
  const texts = [`The state of operation ${id} is "${state}"`, message, remedy];
  throw new Error(texts.flatMap((text) => (text ? [sentence(text)] : [])).join(' '));
}

export function DrainDialog({ cluster, subject: server, close }: ActionProps): JSX.Element {
  const isPrimary = server === cluster.primary;
  const to = isPrimary ? cluster.readiness.target : undefined;
  return (
    <OperationDialog
      cluster={cluster.name}
      kind="drain"
      order={{ server, to }}
      words={['server', 'drain', cluster.name, server, ...flag('--to', to)]}
      title={`Drain ${server}`}
      label={to ? `Promote ${to}, and drain ${server}` : `Drain ${server}`}
      done={`${server} is drained.`}
      close={close}>
      <p>
        Remora sends no new reads to {server}, and waits for its reads and for other running work. Until you undrain it,
        it cannot become the primary, and Remora does not repair it.
      </p>
    </OperationDialog>
  );
}

export const UndrainDialog = ({ cluster, subject: server, close }: ActionProps): JSX.Element => (
  <OperationDialog
    cluster={cluster.name}
    kind="undrain"
    order={{ server }}
    words={['server', 'undrain', cluster.name, server]}
    title={`Undrain ${server}`}
    label={`Return ${server} to service`}
    done={`${server} is in service again.`}
    close={close}>
    <p>Remora waits until {server} has caught up. Then it serves reads, and can become the primary again.</p>
  </OperationDialog>
);

const threadChanges = {
  stop: ['Stop replication on', 'Stopped replication on', 'Remora does not start it again by itself.'],
  start: ['Start replication on', 'Started replication on', 'The replica keeps its source.'],
  attach: ['Attach', 'Attached', 'The replica gets its old source if possible, and otherwise the primary.'],
} as const;

export function ReplicationDialog({ kind, cluster, subject: server, close }: ActionProps): JSX.Element {
  const action = kind as keyof typeof threadChanges;
  const [verb, done, effect] = threadChanges[action];
  return (
    <OperationDialog
      cluster={cluster.name}
      kind="move"
      order={{ moves: [{ server, action }] }}
      words={['replica', action, server]}
      title={`${verb} ${server}`}
      label={`${verb} ${server}`}
      done={`${done} ${server}.`}
      close={close}>
      <p>{effect}</p>
    </OperationDialog>
  );
}

const siteChanges = {
  site_takeover: ['takeover', 'Make this site active', 'This site is active.'],
  site_rejoin: ['rejoin', 'Revert the transactions of this site', 'Reverted the transactions.'],
  site_rebuild: ['rebuild', 'Replace all data of this site', 'Replaced the data of this site.'],
} as const;

const siteEffects = {
  site_takeover: 'This site stops following the other one, and accepts writes.',
  site_rejoin: 'Remora reverts the transactions that the upstream lacks, on all servers of this site.',
  site_rebuild: 'Remora replaces the data of all servers of this site with a copy of the upstream.',
};

export function SiteDialog({ kind, cluster: { name }, option, close }: ActionProps): JSX.Element {
  const change = kind as keyof typeof siteChanges;
  const [word, label, done] = siteChanges[change];
  const isForced = option === 'force';
  return (
    <OperationDialog
      cluster={name}
      kind={change}
      order={{ allow_data_loss: isForced }}
      words={['site', word, name, ...(isForced ? ['--allow-data-loss'] : [])]}
      title={`Site ${word} of ${name}`}
      label={isForced ? `${label}, and accept a loss` : label}
      done={done}
      close={close}>
      <p>{siteEffects[change]}</p>
    </OperationDialog>
  );
}
