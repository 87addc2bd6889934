// Pause and resume, of one cluster or of the whole fleet.
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { by, now, post } from './api';
import { type ActionProps, Choice, Dialog, Field, type Run } from './dialog';
import { command, time } from './format';
import { PauseLine, pausesOf } from './notices';
import { type Preview, useFleetPreview } from './preview';
import { recoveryLink } from './router';
import type { Paused as Pause } from './types';
import { Facts, Name } from './ui';

interface Props {
  cluster?: string; // absent: all clusters
  clusters: { name: string; state: string; paused?: Pause }[]; // those that the dialog describes
  preview: Preview<unknown>;
  close: () => void;
}

export const PauseDialog = ({ cluster, status, close }: ActionProps): JSX.Element => (
  <Pausing cluster={cluster.name} clusters={[cluster]} preview={status} close={close} />
);

export const ResumeDialog = ({ cluster, status, close }: ActionProps): JSX.Element => (
  <Resuming cluster={cluster.name} clusters={[cluster]} preview={status} close={close} />
);

export function PauseAllDialog({ close }: { close: () => void }): JSX.Element {
  const fleet = useFleetPreview();
  return <Pausing clusters={fleet.data?.reply.clusters ?? []} preview={fleet} close={close} />;
}

export function ResumeAllDialog({ close }: { close: () => void }): JSX.Element {
  const fleet = useFleetPreview();
  return <Resuming clusters={fleet.data?.reply.clusters ?? []} preview={fleet} close={close} />;
}

/** The pause that a request replaces or ends. */
const pauseIn = ({ cluster, clusters }: Props): Pause | undefined =>
  clusters.flatMap(({ paused }) => pausesOf(paused)).find(({ fleet }) => fleet === !cluster);

const hours = { '30m': 0.5, '1h': 1, '4h': 4, '24h': 24, '': 0 };
type For = keyof typeof hours;

function Pausing(props: Props): JSX.Element {
  const { cluster, preview, close } = props;
  const replaced = pauseIn(props);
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
  const target = cluster ?? 'all clusters';
  const run = async ({ plan }: Run): Promise<JSX.Element> => {
    const body = { for: length || undefined, reason: reason || 'maintenance', by };
    const { running } = await (cluster
      ? post('/v1/clusters/{cluster}/pause', { path: { cluster }, body, plan })
      : post('/v1/pause', { body, plan }));
    return (
      <>
        Paused {target}.
        {running?.map((id) => (
          <p key={id}>
            Remora still completes <a href={recoveryLink(id)}>{id}</a>, because it had already started.
          </p>
        ))}
      </>
    );
  };
  return (
    <Dialog
      title={`Pause failover of ${target}`}
      label={`Pause ${target} ${length ? `for ${length}` : 'until resumed'}`}
      command={command(...words)}
      preview={preview}
      run={run}
      close={close}>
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
            ['Replaces', replaced && <PauseLine pause={replaced} />],
            ['Continues', 'Routing, leases, fencing and manual switchovers. Remora records what it would have done.'],
            ['Risk', 'If a primary fails, its clients cannot write until you act.'],
          ]}
        />
      </div>
    </Dialog>
  );
}

function Resuming(props: Props): JSX.Element {
  const { cluster, clusters, preview, close } = props;
  const target = cluster ?? 'all clusters';
  const ended = pauseIn(props);
  const staying = clusters.filter(({ paused }) => paused?.other);
  const down = clusters.filter(({ state, paused }) => state === 'WriterDown' && !paused?.other);
  const run = async ({ plan }: Run): Promise<string> => {
    await (cluster
      ? post('/v1/clusters/{cluster}/resume', { path: { cluster }, body: { by }, plan })
      : post('/v1/resume', { body: { by }, plan }));
    return `Ended the pause of ${target}.`;
  };
  return (
    <Dialog
      title={`Resume ${target}`}
      label={`Resume failover of ${target}`}
      command={command('remora', 'resume', cluster ?? '--all')}
      preview={preview}
      run={ended && run}
      close={close}>
      {preview.data && !ended && <p>This pause has already ended.</p>}
      {ended && (
        <div>
          <h3>This pause ends</h3>
          <PauseLine pause={ended} />
          {staying.length < clusters.length && (
            <p>Remora resumes automatic failovers, rejoins and repairs of {target}.</p>
          )}
          {staying.map(({ name }) => (
            <p key={name} class="act">
              <Name>{name}</Name> stays paused, because {cluster ? 'all clusters are paused' : 'it has its own pause'}.
            </p>
          ))}
          {down.map(({ name }) => (
            <p key={name} class="act">
              The primary of <Name>{name}</Name> has failed. A failover can start immediately.
            </p>
          ))}
        </div>
      )}
    </Dialog>
  );
}
