// The long operations of a cluster: their servers, their progress, and buttons to pause, resume and cancel them.
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { clusterPath, post } from './api';
import { Dialog } from './dialog';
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

const effects: Record<Action, string> = {
  pause: 'Remora starts nothing new. A copy runs to its end, and a stopped server returns to service first.',
  resume: 'Remora continues. After a failed copy it copies again, but it does not repeat a restart command.',
  cancel: 'A copy ends at once. A rolling restart returns a stopped server to service first.',
};

function OperationCard({ operation }: { operation: Operation }): JSX.Element {
  const { id = '', cluster, state, message, remedy, progress, start_at } = operation;
  const [action, setAction] = useState<Action>();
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
          {actions.map((x) => (
            <button key={x} type="button" onClick={() => setAction(x)}>
              {capital(x)}…
            </button>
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
      {action && (
        <Dialog
          title={`${capital(action)} ${id}`}
          label={`${capital(action)} the operation`}
          command={command('remora', 'operation', action, id)}
          close={() => setAction(undefined)}
          run={async () =>
            void (await post(clusterPath(cluster, 'operations', id, 'control'), { action, by: 'web UI' }))
          }>
          <p>{effects[action]}</p>
        </Dialog>
      )}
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
