// Pause and resume, of one cluster or of the whole fleet.
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { clusterPath, now, post } from './api';
import { Choice, Dialog, Field } from './dialog';
import { command, time } from './format';
import { recoveryLink } from './router';
import { Facts, Name } from './ui';

interface Props {
  cluster?: string; // absent: all clusters
  close(): void;
}

const path = (cluster: string | undefined, action: string): string =>
  cluster ? clusterPath(cluster, action) : `/v1/${action}`;

const hours = { '30m': 0.5, '1h': 1, '4h': 4, '24h': 24, '': 0 };
type For = keyof typeof hours;

export function PauseDialog({ cluster, close }: Props): JSX.Element {
  const [length, setLength] = useState<For>('1h');
  const [reason, setReason] = useState('');
  const until = length && time(now() + hours[length] * 3_600_000);
  const words = [
    'remora',
    'pause',
    cluster ?? '--all',
    ...(length ? ['--for', length] : []),
    '--reason',
    reason || 'maintenance',
  ];
  const run = async (): Promise<JSX.Element | void> => {
    const reply = await post<{ running?: string[] | null }>(path(cluster, 'pause'), {
      for: length || undefined,
      reason: reason || 'maintenance',
      by: 'web UI',
    });
    const running = reply?.running ?? [];
    if (running.length > 0) {
      return (
        <>
          Paused. Remora still completes{' '}
          {running.map((id, i) => (
            <span key={id}>
              {i > 0 && ', '}
              <a href={recoveryLink(id)}>{id}</a>
            </span>
          ))}
          , because it had already started.
        </>
      );
    }
  };
  const target = cluster ? <Name>{cluster}</Name> : 'all clusters';
  return (
    <Dialog
      title={<>Pause failover of {target}</>}
      close={close}
      run={run}
      command={command(...words)}
      label={
        <>
          Pause {target} {length ? `for ${length}` : 'until resumed'}
        </>
      }>
      <div>
        <Choice
          legend="How long"
          name="for"
          value={length}
          set={setLength}
          options={[
            ['30m', '30 min'],
            ['1h', '1 hour'],
            ['4h', '4 hours'],
            ['24h', '1 day'],
            ['', 'Until resumed'],
          ]}
        />
        <Field label="Reason" hint="shown to everyone who sees the pause" value={reason} set={setReason} />
      </div>
      <div>
        <h3>What changes</h3>
        <Facts
          of={[
            [
              'Stops',
              <>
                Automatic failovers, rejoins and repairs of {target}
                {until ? <>, until {until}&nbsp;UTC</> : ', until somebody resumes them'}.
                {!cluster && ' Clusters that were paused individually stay paused when this pause ends.'}
              </>,
            ],
            ['Continues', 'Routing, leases, fencing and manual switchovers. Remora records what it would have done.'],
            ['Risk', 'If a primary fails, its clients cannot write until you act.'],
          ]}
        />
      </div>
    </Dialog>
  );
}

interface ResumeProps extends Props {
  paused?: string | undefined; // a cluster that another pause keeps paused
  dead?: boolean; // the primary is down
}

export function ResumeDialog({ cluster, close, paused, dead }: ResumeProps): JSX.Element {
  const target = cluster ? <Name>{cluster}</Name> : 'all clusters';
  const run = async (): Promise<void> => {
    await post(path(cluster, 'resume'), { by: 'web UI' });
  };
  return (
    <Dialog
      title={<>Resume {target}</>}
      close={close}
      run={run}
      command={command('remora', 'resume', cluster ?? '--all')}
      label={<>Resume failover of {target}</>}>
      <div>
        <h3>What changes</h3>
        {!(cluster && paused) && <p>Remora resumes automatic failovers, rejoins and repairs of {target}.</p>}
        {!cluster && <p>Clusters that were paused individually stay paused.</p>}
        {paused && (
          <p class="act">
            <Name>{paused}</Name> stays paused, because {cluster ? 'all clusters are paused' : 'it has its own pause'}.
            Remora starts no failover there until that pause has ended, too.
          </p>
        )}
        {dead && !paused && <p class="act">The primary is down. A failover can start immediately.</p>}
      </div>
    </Dialog>
  );
}
