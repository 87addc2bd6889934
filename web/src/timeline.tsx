// The steps of a recovery on one time scale.
import type { JSX } from 'preact';
import { capital, exact, isTime, seconds } from './format';
import type { RecoveryRecord as Recovery, Step, StepResult } from './types';
import { Name, Section, prose } from './ui';

const acts: Record<string, string> = {
  fence_proxies: 'Stop writes on the proxies',
  hold_writes: 'Pause writes',
  set_read_only: 'Set TARGET read-only',
  stop_receiving: 'Stop replication on TARGET',
  set_semi_sync: 'Set semi-sync on TARGET',
  release_commits: 'Release commits on TARGET',
  catch_up: 'Apply the last transactions on TARGET',
  apply_relay_log: 'Apply all received transactions on TARGET',
  locate: 'Find the position of TARGET',
  retarget: 'Choose TARGET instead',
  promote: 'Promote TARGET',
  commit_route: 'Save the new route to TARGET',
  repoint: 'Replicate TARGET from SOURCE',
  set_writable: 'Make TARGET writable',
  start_replica: 'Start replication on TARGET',
  save_errant: 'Save the transactions of TARGET as SQL',
  discard: 'Revert transactions of TARGET',
  clone: 'Clone TARGET from SOURCE',
  disable_events: 'Disable events on TARGET',
  enable_events: 'Enable events on TARGET',
  inject: 'Commit empty transactions on TARGET',
  detach: 'Remove the source of TARGET',
  revoke_routes: 'Revoke the old route through TARGET',
  roll_back: 'Roll back to TARGET',
  conclude: 'Finish',
};

/** The reason of these steps describes the state before them. It matters only if they took long. */
const routine = ['fence_proxies', 'hold_writes', 'commit_route', 'repoint', 'conclude'];

/** What a step does: "Promote db2:3306". */
export const stepName = (step: Step): string =>
  (acts[step.kind] ?? capital(step.kind.replaceAll('_', ' ')) + (step.target ? ' TARGET' : ''))
    .replace('TARGET', step.target || 'the server')
    .replace('SOURCE', step.source || 'the primary');

interface Entry {
  at: number; // ms after the first failed write
  took: number;
  name: string;
  why: string;
  error?: string;
  end?: boolean; // clients can write again
}

interface Scale {
  begin: number;
  length: number;
  stop: number;
  resume: number;
}

function entriesOf(recovery: Recovery): { entries: Entry[]; scale: Scale } {
  const { intent, writes } = recovery;
  const steps = [...(recovery.steps ?? [])].sort((a, b) => Date.parse(a.started) - Date.parse(b.started));
  const decided = Date.parse(intent.at);
  const dead = isTime(intent.last_writable) ? Date.parse(intent.last_writable) : decided;
  const begin = Math.min(dead, decided, ...steps.map((step) => Date.parse(step.started)));
  const entry = ({ step, started, took, error }: StepResult): Entry => ({
    at: Date.parse(started) - begin,
    took: (seconds(took) ?? 0) * 1000,
    name: stepName(step),
    why: routine.includes(step.kind) && (seconds(took) ?? 0) < 1 ? '' : step.reason,
    ...(error && { error }),
  });
  // A step that was repeated at once appears once, from its first start to its last end.
  const entries: Entry[] = [];
  for (const next of steps.map(entry)) {
    const last = entries.at(-1);
    if (last?.name === next.name && !last.error && !next.error) {
      last.took = next.at + next.took - last.at;
    } else {
      entries.push(next);
    }
  }
  if (decided > dead) {
    entries.unshift({
      at: dead - begin,
      took: decided - dead,
      name: intent.by || intent.request ? 'Wait for an operator' : `Detect that ${intent.from} is dead`,
      why: '',
    });
  }
  const ends = entries.map(({ at, took }) => at + took);
  const resume = writes ? Date.parse(writes.to) - begin : 0;
  const stop = writes ? Date.parse(writes.from) - begin : dead - begin;
  if (writes && recovery.outcome !== 'aborted') {
    entries.push({ at: resume, took: 0, name: 'Clients can write again', why: '', end: true });
    entries.sort((a, b) => a.at - b.at || Number(!!b.end) - Number(!!a.end));
  }
  return { entries, scale: { begin, length: Math.max(1, resume, ...ends) * 1.02, stop, resume } };
}

function What({ entry: { name, why, error, end } }: { entry: Entry }): JSX.Element {
  return (
    <span class="what">
      {end ? <span class="st ok">{name}</span> : `${name}.`}{' '}
      {error ? <span class="st bad">{prose(error)}</span> : why && <span class="muted">{prose(why)}</span>}
    </span>
  );
}

export function Timeline({
  recovery,
  next,
  doing,
}: {
  recovery: Recovery;
  next: Step[][];
  doing: string | undefined;
}): JSX.Element {
  const { entries, scale } = entriesOf(recovery);
  const { length, stop, resume } = scale;
  const running = recovery.outcome === 'in progress';
  const x = (ms: number): string => `${Math.max(0, Math.min(100, (100 * ms) / length)).toFixed(2)}%`;
  const end = resume || (running ? length : 0);
  const band = end > stop && <rect class="stop" x={x(stop)} width={x(end - stop)} height="100%" />;
  const nodes = [...new Set((recovery.steps ?? []).map((step) => step.node))];
  return (
    <Section
      id="steps"
      title="Steps"
      head={
        <span class="muted">
          {nodes.length > 0 && (
            <>
              Run by <Name>{nodes.join(', ')}</Name>.{' '}
            </>
          )}
          Start: {exact(new Date(scale.begin).toISOString())}&nbsp;UTC
        </span>
      }>
      <ol class="timeline">
        <li class="axis" aria-hidden="true">
          <span class="at">Start (ms)</span>
          <span class="what">Step</span>
          <span class="scale">
            {running ? 'Writes are stopped' : recovery.writes && `Writes stopped for ${recovery.writes.text}`}
          </span>
          <span class="took">Duration (ms)</span>
        </li>
        {entries.map((entry, i) => (
          <li key={i}>
            <span class="at">{Math.round(entry.at)}</span>
            <What entry={entry} />
            <svg class="bar" aria-hidden="true">
              {band}
              {entry.end ? (
                <rect class="end-line" x={x(entry.at)} width="2" height="100%" />
              ) : (
                <rect class={entry.error ? 'run failed' : 'run'} x={x(entry.at)} width={x(entry.took)} />
              )}
            </svg>
            <span class="took">
              {!entry.end && Math.round(entry.took)}
              {!entry.end && <span class="sr"> ms</span>}
            </span>
          </li>
        ))}
        {running && doing && next.length === 0 && (
          <li>
            <span class="at" />
            <span class="what">
              <b>{prose(doing)}</b>
            </span>
            <span class="bar" />
            <span class="took">running</span>
          </li>
        )}
        {next.map((stage, i) =>
          stage.map((step, j) => (
            <li key={`${i} ${j}`} class={i > 0 ? 'muted' : ''}>
              <span class="at" />
              <span class="what">{i > 0 ? stepName(step) : <b>{stepName(step)}</b>}</span>
              <span class="bar" />
              <span class="took">{i > 0 ? 'next' : 'running'}</span>
            </li>
          )),
        )}
        {entries.length + next.length === 0 && !doing && <li class="none">No step was recorded.</li>}
      </ol>
    </Section>
  );
}
