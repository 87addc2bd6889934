// The row of tiles at the top of a page: one colour and a few words for each question.
import type { ComponentChildren, JSX } from 'preact';
import { duration, seconds, time } from './format';
import { proxyState } from './map';
import { serverState } from './server';
import type { ClusterStatus as Cluster } from './types';
import { Name, Status, type Tone, prose } from './ui';

interface TileProps {
  label: string;
  tone: Tone;
  value: string;
  children?: ComponentChildren;
}

export const Tile = ({ label, tone, value, children }: TileProps): JSX.Element => (
  <li class={`tile tone-${tone}`}>
    <small>{label}</small>
    <Status tone={tone}>{value}</Status>
    {children && <p>{children}</p>}
  </li>
);

export const ClusterTiles = ({ cluster }: { cluster: Cluster }): JSX.Element => (
  <ul class="tiles" aria-label="Summary">
    <Readiness cluster={cluster} />
    <FailoverTime cluster={cluster} />
    <Durability cluster={cluster} />
    <Count label="Healthy servers" tones={(cluster.servers ?? []).map((server) => serverState(server, cluster).tone)} />
    {!cluster.observed && (
      <Count label="Healthy proxies" tones={(cluster.proxies ?? []).map((proxy) => proxyState(proxy, cluster)[0])} />
    )}
  </ul>
);

const worstFirst: Tone[] = ['bad', 'warn', 'unknown', 'paused', 'info'];

/** How many things are well. The tile has the colour of the worst one. */
export function Count({ label, tones }: { label: string; tones: Tone[] }): JSX.Element | null {
  if (tones.length === 0) return null;
  const well = tones.filter((tone) => tone === 'ok' || tone === 'info').length;
  return (
    <Tile
      label={label}
      tone={worstFirst.find((tone) => tones.includes(tone)) ?? 'ok'}
      value={tones.every((tone) => tone === 'unknown') ? 'Not known' : `${well} of ${tones.length}`}>
      {tones.length <= 24 && (
        <span class="segments" aria-hidden="true">
          {tones.map((tone, i) => (
            <span key={i} class={`tone-${tone}`} />
          ))}
        </span>
      )}
    </Tile>
  );
}

const levels: Record<string, [Tone, string]> = {
  ready: ['ok', 'Ready'],
  ready_with_loss: ['info', 'Ready, can lose data'],
  not_ready: ['warn', 'Not ready'],
  off: ['paused', 'Off'],
};

/** The level of the readiness, in words. */
export const levelOf = ({ readiness }: { readiness?: { level: string } }, hasLeader: boolean): [Tone, string] =>
  !hasLeader ? ['bad', 'No leader'] : (levels[readiness?.level ?? ''] ?? ['unknown', 'Not known']);

function Readiness({ cluster }: { cluster: Cluster }): JSX.Element {
  const { readiness, recovery, paused, observed } = cluster;
  const label = 'Automatic failover';
  if (recovery?.intent.kind === 'failover') return <Tile label={label} tone="info" value="In progress" />;
  if (paused || observed) return <Tile label={label} tone="paused" value={observed ? 'Off' : 'Paused'} />;
  const [tone, value] = levelOf(cluster, !cluster.availability.has_no_leader);
  if (cluster.availability.has_no_leader) return <Tile label={label} tone={tone} value={value} />;
  const reason = /:\s(.*)$/s.exec(readiness?.message ?? '')?.[1];
  return (
    <Tile label={label} tone={tone} value={value}>
      {reason
        ? prose(reason)
        : readiness?.target && (
            <>
              <Name>{readiness.target}</Name> would be promoted.
            </>
          )}
    </Tile>
  );
}

function FailoverTime({ cluster: { readiness, findings } }: { cluster: Cluster }): JSX.Element | null {
  const label = 'A failover would take';
  const outage = readiness?.outage;
  if (!outage) return null;
  if (!outage.is_known) {
    return (
      <Tile label={label} tone="unknown" value="Not known">
        {prose(outage.message)}
      </Tile>
    );
  }
  const [least, expected, most] = [outage.least, outage.expected, outage.most].map((bound) =>
    duration(seconds(bound) ?? 0),
  );
  const isSlow = findings?.some(({ code }) => code === 'FailoverWouldBeSlow');
  return (
    <Tile label={label} tone={isSlow ? 'warn' : 'ok'} value={`About ${expected}`}>
      Writes would stop for {least} to {most}.
    </Tile>
  );
}

function Durability({ cluster }: { cluster: Cluster }): JSX.Element {
  const { durability, servers, readiness } = cluster;
  if (cluster.alone_since) {
    return (
      <Tile label="Durability" tone="warn" value="Alone">
        Commits since {time(cluster.alone_since)}&nbsp;UTC may exist only on the primary.
      </Tile>
    );
  }
  const count = (servers ?? []).filter(({ acknowledges }) => acknowledges).length;
  const who =
    ['No replica is known to acknowledge', 'One replica acknowledges'][count] ?? `${count} replicas acknowledge`;
  if (durability !== 'semi_sync') {
    return (
      <Tile label="Durability" tone="info" value="Async">
        {who} commits.
      </Tile>
    );
  }
  // Only the readiness knows whether these replicas and the timeout are sufficient.
  const tone = readiness?.level === 'ready' ? 'ok' : 'info';
  return (
    <Tile label="Durability" tone={count > 0 ? tone : 'warn'} value={count > 0 ? 'Semi-sync' : 'Unconfirmed'}>
      {who} commits.
    </Tile>
  );
}
