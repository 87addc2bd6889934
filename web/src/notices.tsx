// Whether Remora would fail over: the result of the preflight, a pause, and the observe mode.
import type { JSX } from 'preact';
import { capital, time } from './format';
import type { ClusterStatus as Cluster, Paused as Pause } from './types';
import { Name, Status, type Tone, marked, prose } from './ui';

const tones: Record<string, Tone> = { ready: 'ok', ready_with_loss: 'info', not_ready: 'warn', off: 'paused' };

/** The result of the last preflight of a failover. */
export function Readiness({ cluster: { readiness } }: { cluster: Cluster }): JSX.Element | null {
  if (!readiness?.level) return null;
  const [, level, reason] = /^([^:]*):? ?(.*)$/s.exec(readiness.message)!;
  return (
    <p id="readiness">
      <Status tone={tones[readiness.level] ?? 'unknown'}>Failover: {level}</Status> {reason && prose(reason)}
      {readiness.outage && <> {prose(readiness.outage.message)}</>}
    </p>
  );
}

/** The durability of the policy, and the replicas that acknowledge commits now. */
export function Durability({ cluster: { durability, servers } }: { cluster: Cluster }): JSX.Element {
  const names = (servers ?? []).filter((i) => i.acknowledges).map((i) => i.addr);
  const isSemiSync = durability === 'semi_sync';
  return (
    <p id="durability">
      <Status tone={!isSemiSync ? 'info' : names.length > 0 ? 'ok' : 'warn'}>Durability: {durability}</Status>{' '}
      {names.length > 0 ? (
        <>
          Commits are acknowledged by <Name>{names.join(', ')}</Name>.
        </>
      ) : (
        'No replica acknowledges commits.'
      )}
    </p>
  );
}

/** The pauses that apply to a cluster: its own and that of the fleet. */
export const pausesOf = (pause: Pause | null | undefined): Pause[] => (pause ? [pause, ...pausesOf(pause.other)] : []);

export function Notices({ cluster }: { cluster: Cluster }): JSX.Element | null {
  const { paused, observed, suppressed = [] } = cluster;
  if (!paused && !observed) return null;
  return (
    <div class="notice">
      {pausesOf(paused).map((pause) => (
        <p key={String(pause.fleet)}>
          <Status tone="paused">{pause.fleet ? 'All clusters are paused' : 'Paused'}</Status>
          {pause.by && (
            <>
              {' '}
              by <Name>{pause.by}</Name>
            </>
          )}
          {pause.until ? <> until {time(pause.until)}&nbsp;UTC</> : ' until somebody resumes it'}
          {pause.reason && (
            <>
              : <Name>{pause.reason}</Name>
            </>
          )}
          . Remora starts no failover.
        </p>
      ))}
      {observed && (
        <p>
          <Status tone="paused">Observed only</Status> Remora reports what it would do, and changes nothing.
        </p>
      )}
      {suppressed.length > 0 && (
        <>
          <h3>What Remora would do now</h3>
          <ul>
            {suppressed.map((action) => (
              <li key={action}>{marked(capital(action))}</li>
            ))}
          </ul>
        </>
      )}
    </div>
  );
}
