// Pauses and the observe mode, and what they keep Remora from doing.
import type { JSX } from 'preact';
import { ActionButton } from './acting';
import { capital, plural, time } from './format';
import { clusterLink } from './router';
import type { ClusterStatus as Cluster, Paused as Pause } from './types';
import { Name, Status, marked } from './ui';

/** The pauses that apply to a cluster: its own and that of the fleet. */
export const pausesOf = (pause: Pause | null | undefined): Pause[] => (pause ? [pause, ...pausesOf(pause.other)] : []);

export function PauseLine({ pause, cluster }: { pause: Pause; cluster?: string }): JSX.Element {
  return (
    <p class="warning">
      {cluster && (
        <>
          <a href={clusterLink(cluster)}>
            <Name>{cluster}</Name>
          </a>
          :{' '}
        </>
      )}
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
  );
}

interface Props {
  clusters: { name: string; paused?: Pause; observed?: boolean }[];
  isFleet: boolean;
}

const pausesShown = 3;

/** The lines of the banner about clusters in which Remora starts no failover. */
export function Pauses({ clusters, isFleet }: Props): JSX.Element {
  const all = clusters.flatMap(({ name, paused }) => pausesOf(paused).map((pause) => ({ name, pause })));
  const ofFleet = all.find(({ pause }) => pause.fleet);
  const own = all.filter(({ pause }) => !pause.fleet);
  const observed = clusters.filter((cluster) => cluster.observed).length;
  return (
    <>
      {ofFleet && <PauseLine pause={ofFleet.pause} />}
      {own.slice(0, pausesShown).map(({ name, pause }) => (
        <PauseLine key={name} pause={pause} cluster={isFleet ? name : undefined} />
      ))}
      {own.length > pausesShown && (
        <p class="warning">
          <a href="/ui/?state=paused">
            {plural(own.length - pausesShown, 'more cluster is', 'more clusters are')} paused.
          </a>
        </p>
      )}
      {observed > 0 && (
        <p class="warning">
          <Status tone="paused">Observed only{isFleet && `: ${plural(observed, 'cluster')}`}.</Status> Remora reports
          what it would do, and changes nothing.
        </p>
      )}
    </>
  );
}

/** One button for each pause that applies to a cluster. */
export const ResumeButtons = ({ cluster: { name, paused } }: { cluster: Cluster }): JSX.Element => (
  <>
    {pausesOf(paused).map(({ fleet }) => (
      <ActionButton key={fleet} kind={fleet ? 'resume_all' : 'resume'} cluster={name}>
        {fleet ? 'Resume all clusters' : 'Resume failover'}
      </ActionButton>
    ))}
  </>
);

export function Suppressed({ cluster: { suppressed = [] } }: { cluster: Cluster }): JSX.Element | null {
  if (suppressed.length === 0) return null;
  return (
    <div class="notice">
      <h3>What Remora would do now</h3>
      <ul>
        {suppressed.map((action) => (
          <li key={action}>{marked(capital(action))}</li>
        ))}
      </ul>
    </div>
  );
}
