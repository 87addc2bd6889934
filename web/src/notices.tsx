// What a pause or the observe mode keeps Remora from doing.
import type { JSX } from 'preact';
import { capital, time } from './format';
import type { ClusterStatus as Cluster, Paused as Pause } from './types';
import { Name, Status, marked } from './ui';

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
