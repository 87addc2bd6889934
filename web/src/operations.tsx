// The long operations of a cluster: their servers, their progress, and buttons to pause, resume and cancel them.
import type { JSX } from 'preact';
import { ActionButton, usePermits } from './acting';
import { by, post } from './api';
import { type ActionProps, Dialog, type Run } from './dialog';
import { capital, command, duration, isTime, seconds, time } from './format';
import type { Operation, Task } from './types';
import { Name, Section, Status, type Tone, prose } from './ui';

const tones: Record<string, Tone> = { running: 'info', scheduled: 'info', paused: 'paused' };

function title({ kind, server, series }: Operation): string {
  if (kind === 'rolling_restart') return series ? `Rolling upgrade to ${series}` : 'Rolling restart';
  if (kind === 'move') return 'Change of replication';
  if (kind === 'switchover') return 'Scheduled switchover';
  if (kind?.startsWith('site_')) return capital(kind.replace('_', ' '));
  return `${kind === 'add' ? 'Addition' : capital(kind ?? '')} of ${server}`;
}

const size = (bytes = 0): string => (bytes < 1e9 ? `${(bytes / 1e6).toFixed(1)} MB` : `${(bytes / 1e9).toFixed(1)} GB`);

export const Operations = ({ list }: { list: Operation[] | null | undefined }): JSX.Element | null =>
  list?.length ? (
    <Section id="operations" title="Planned work">
      {list.map((operation) => (
        <OperationCard key={operation.id} operation={operation} />
      ))}
    </Section>
  ) : null;

type Action = 'pause' | 'resume' | 'cancel';

/** What an action does to an operation in its present state. */
function effectOf(action: Action, { kind, state, started_at }: Operation): string {
  const copies = ['add', 'rejoin', 'site_rebuild'].includes(kind ?? '');
  const restarts = kind === 'rolling_restart';
  if (action === 'resume') {
    if (restarts) return 'Remora continues. It does not repeat a restart command.';
    return copies ? 'Remora continues. After a failed copy it copies again.' : 'Remora continues.';
  }
  if (state === 'expired') return 'Remora no longer reports this operation.';
  if (!isTime(started_at))
    return action === 'pause'
      ? 'It does not start until somebody resumes it.'
      : 'It will not start. Nothing else changes.';
  const texts = [
    action === 'pause' ? 'Remora starts no further step until somebody resumes it.' : 'Remora starts no further step.',
    copies && (action === 'pause' ? 'A copy runs to its end.' : 'A copy ends at once.'),
    restarts && 'A stopped server returns to service first.',
    (restarts || kind === 'drain') && 'A server whose drain has not ended gets reads again.',
  ];
  return texts.filter(Boolean).join(' ');
}

export function ControlDialog({ cluster, status, subject: id, option, close }: ActionProps): JSX.Element {
  const action = option as Action;
  const operation = cluster.operations?.find((x) => x.id === id);
  const run = async ({ plan }: Run): Promise<string> => {
    const path = { cluster: cluster.name, id };
    const changed = await post('/v1/clusters/{cluster}/operations/{id}/control', { path, body: { action, by }, plan });
    return `Operation ${id} is ${changed.is_cancelling ? 'being cancelled' : changed.state}.`;
  };
  return (
    <Dialog
      title={`${capital(action)} ${id}`}
      label={`${capital(action)} the operation`}
      command={command('remora', 'operation', action, id)}
      preview={status}
      run={operation && run}
      close={close}>
      <div>
        {operation && <h3>{title(operation)}</h3>}
        <p>{operation ? effectOf(action, operation) : 'This operation has ended.'}</p>
      </div>
    </Dialog>
  );
}

function OperationCard({ operation }: { operation: Operation }): JSX.Element {
  const { id = '', cluster, state, message, remedy, progress, start_at } = operation;
  const mayResume = usePermits()(`post /v1/clusters/{cluster}/operations/${operation.kind}`); // as for its start
  const actions: Action[] =
    state === 'expired' || operation.kind === 'move' || operation.kind?.startsWith('site_')
      ? ['cancel']
      : [state === 'paused' || state === 'failed' ? 'resume' : 'pause', 'cancel'];
  const tasks = operation.tasks ?? [];
  const done = tasks.filter(({ phase }) => phase === 'done').length;
  const left = seconds(progress?.remaining);
  return (
    <div class="operation">
      <div class="head">
        <h3>
          <Name>{title(operation)}</Name>
        </h3>
        <Status tone={tones[state] ?? 'bad'}>{operation.is_cancelling ? 'Cancelling' : capital(state)}</Status>
        <span class="muted">
          {tasks.length > 1 && `${done} of ${tasks.length} done · `}
          {id}
          {!isTime(operation.started_at) && isTime(start_at) && `, starts at ${time(start_at)}\u00a0UTC`}
        </span>
        <div class="buttons right">
          {actions
            .filter((x) => x !== 'resume' || mayResume)
            .map((x) => (
              <ActionButton key={x} kind="control" cluster={cluster} subject={id} option={x}>
                {capital(x)}
              </ActionButton>
            ))}
        </div>
      </div>
      {[message, progress?.activity, remedy].map((text) => text && <p key={text}>{prose(text)}</p>)}
      {!!progress?.total && (
        <p>
          <progress max={progress.total} value={progress.copied ?? 0} aria-label="Copied bytes" />{' '}
          {size(progress.copied)} of {size(progress.total)}
          {!!left && `, about ${duration(left)} left`}
        </p>
      )}
      <ol>
        {tasks.map((task, index) => (
          <TaskItem key={index} task={task} current={tones[state] ?? 'bad'} />
        ))}
      </ol>
    </div>
  );
}

const phaseTones: Record<string, Tone> = { done: 'ok', waiting: 'unknown' };

const TaskItem = ({ task: { server, phase }, current }: { task: Task; current: Tone }): JSX.Element => (
  <li class={`tone-${phaseTones[phase] ?? current}`}>
    <Name>{server}</Name>{' '}
    <Status tone={phaseTones[phase] ?? current}>
      {capital(phase === 'command' ? 'running the command' : phase.replace('_', ' '))}
    </Status>
  </li>
);
