// The state of a server in words, and its details with the actions on it.
import type { JSX } from 'preact';
import type { Received as Cluster } from './live';
import { useId, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { ActionButton } from './acting';
import { now } from './api';
import { duration, plural, seconds, time } from './format';
import type { ServerStatus as Server } from './types';
import { Ago, Facts, Name, type Tone } from './ui';

export const versionOf = (server: Server): string => (server.version ?? '').replace(/-.*/, '');

export const lagOf = (server: Server): string => {
  const lag = seconds(server.lag);
  return lag === undefined ? 'lag not known' : lag === 0 ? 'lag 0\u00a0s' : `lag ${duration(lag)}`;
};

function threads({ io, sql }: Server): string {
  if (io === 'yes' && sql === 'yes') return 'replicating';
  const words: Record<string, string> = { yes: 'running', no: 'stopped', connecting: 'connecting' };
  return `IO ${words[io ?? ''] ?? 'not known'}, SQL ${words[sql ?? ''] ?? 'not known'}`;
}

export const drainWord = ({ servers }: Cluster, server: string): string =>
  servers?.some(({ addr, is_draining }) => addr === server && is_draining) ? 'Draining' : 'Drained';

export function serverState(server: Server, cluster: Cluster): { tone: Tone; word: string; text: string } {
  const { reach, role } = server;
  const isPrimary = server.addr === cluster.primary;
  const was = isPrimary ? 'primary' : '';
  const downtime = cluster.downtimes?.find((entry) => entry.server === server.addr);
  const isPlanned = !!downtime || cluster.findings?.some((x) => x.server === server.addr && x.is_planned);
  if (isPlanned && !isPrimary && (reach === 'down' || reach === 'stuck'))
    return { tone: 'paused', word: 'In maintenance', text: 'not available' };
  if (reach === 'down') return { tone: 'bad', word: 'Down', text: was };
  if (reach === 'stuck') return { tone: 'bad', word: 'Answers with errors', text: was };
  if (reach !== 'up' && reach !== 'partial') return { tone: 'unknown', word: 'Not known', text: was };
  const partly = reach === 'partial' ? 'some sidecars cannot reach it' : '';
  if (isPrimary) {
    const isStandby = cluster.site?.state === 'standby';
    const text = partly || (server.read_only ? 'read-only' : 'accepts writes');
    return {
      tone: partly || !!server.read_only !== isStandby ? 'warn' : 'ok',
      word: isStandby ? 'Top server' : 'Primary',
      text,
    };
  }
  const text = role === 'replica' ? threads(server) : server.read_only ? 'read-only' : 'accepts writes';
  if (downtime && !downtime.until) return { tone: 'paused', word: drainWord(cluster, server.addr), text };
  if (downtime?.until)
    return { tone: 'paused', word: 'Downtime', text: `until ${time(downtime.until)}\u00a0UTC · ${text}` };
  if (role !== 'replica') return { tone: 'warn', word: 'Not replicating', text };
  if (partly) return { tone: 'warn', word: 'Replica', text: partly };
  const isSourceDown = cluster.servers?.some(({ addr, reach }) => addr === server.source && reach === 'down');
  if (isSourceDown && server.sql === 'yes') return { tone: 'info', word: 'Source is down', text };
  if (server.io === 'connecting' && server.sql === 'yes') return { tone: 'warn', word: 'Not connected', text };
  if (server.silence) return { tone: 'warn', word: 'Receives nothing', text: 'its source is silent' };
  const runs = server.io === 'yes' && server.sql === 'yes';
  return { tone: runs ? 'ok' : 'warn', word: runs ? 'Replica' : 'Replication stopped', text };
}

/** Moves the details below the box of the server, to where they hide the fewest names. */
function placeCard(card: HTMLElement, server: Element): void {
  const box = server.getBoundingClientRect();
  const { width, height } = card.getBoundingClientRect();
  const names = [...document.querySelectorAll('button.server')].map((name) => name.getBoundingClientRect());
  const top = box.bottom + 4;
  const places = [box.left, box.right - width, box.right + 4].map((x) => {
    const left = Math.max(8, Math.min(x, document.documentElement.clientWidth - width - 8));
    const hides = (name: DOMRect): boolean =>
      name.left < left + width && name.right > left && name.top < top + height && name.bottom > top;
    return { left, hidden: names.filter(hides).length };
  });
  const { left } = places.reduce((best, place) => (place.hidden < best.hidden ? place : best));
  Object.assign(card.style, { left: `${left + scrollX}px`, top: `${top + scrollY}px` });
}

/** The name of a server. It opens the details. */
export function ServerCard({ server, cluster }: { server: Server; cluster: Cluster }): JSX.Element {
  const id = useId();
  const button = useRef<HTMLButtonElement>(null);
  const card = useRef<HTMLDivElement>(null);
  const [open, setOpen] = useState(false);
  const toggle = (event: ToggleEvent): void => {
    setOpen(event.newState === 'open');
  };
  useLayoutEffect(() => {
    if (open) placeCard(card.current!, button.current!.closest('.box')!); // the page above it may have grown
  });
  useLayoutEffect(() => {
    if (open) requestAnimationFrame(() => card.current?.scrollIntoView({ block: 'nearest' })); // when it has its size
  }, [open]);
  return (
    <>
      <button type="button" class="server" ref={button} popovertarget={id}>
        <Name>{server.addr}</Name>
      </button>
      <div
        popover="auto"
        id={id}
        ref={card}
        class="card"
        role="dialog"
        aria-label={`Details of ${server.addr}`}
        onBeforeToggle={toggle}>
        {open && <Details server={server} cluster={cluster} />}
      </div>
    </>
  );
}

function Details({ server, cluster }: { server: Server; cluster: Cluster }): JSX.Element {
  const { addr, observers: watchers, reading_age: read } = server;
  const seen = (watchers ?? []).filter((watcher) => watcher.reach === 'answered');
  const isPrimary = addr === cluster.primary;
  const replicates = server.role === 'replica';
  const isReplica = replicates && !isPrimary;
  const on = { cluster: cluster.name, subject: addr };
  const tags = Object.entries(server.tags ?? {}).map(([name, value]) => (value ? `${name}=${value}` : name));
  const age = seconds(read); // when the page received it
  const received = cluster.received ?? now();
  return (
    <>
      <h3>
        <Name>{addr}</Name>
      </h3>
      <Facts
        of={[
          ['Seen by', `${seen.length} of ${plural(watchers?.length ?? 0, 'sidecar')}`],
          ['Last seen', age === undefined ? 'never' : <Ago at={new Date(received - age * 1000).toISOString()} />],
          ['Source', replicates && <Name>{server.source}</Name>],
          ['Position', server.executed ? <Name>{server.executed}</Name> : 'not known'],
          ['Route epoch', isPrimary && cluster.epoch],
          ['Reads', server.serves_reads ? 'Yes, ProxySQL sends reads to it' : 'No'],
          ['Version', server.version ?? 'not known'],
          ['Data center', server.data_center && <Name>{server.data_center}</Name>],
          ['Alias', server.alias && <Name>{server.alias}</Name>],
          ['Promotion', server.promotion],
          ['Tags', tags.length > 0 && <Name>{tags.join(', ')}</Name>],
        ]}
      />
      <div class="buttons">
        {isPrimary && (
          <ActionButton kind="switchover" cluster={cluster.name}>
            Switch over
          </ActionButton>
        )}
        {isReplica && (
          <ActionButton kind="switchover" {...on}>
            Promote
          </ActionButton>
        )}
        {isReplica && (
          <ActionButton kind="move" {...on}>
            Move
          </ActionButton>
        )}
        <ServiceButtons cluster={cluster} server={addr} />
        {isReplica && (server.io !== 'no' || server.sql !== 'no') && (
          <ActionButton kind="stop" {...on}>
            Stop replication
          </ActionButton>
        )}
        {isReplica && (server.io === 'no' || server.sql === 'no') && (
          <ActionButton kind="start" {...on}>
            Start replication
          </ActionButton>
        )}
        {!isPrimary && (
          <ActionButton kind="rejoin" {...on}>
            Rejoin
          </ActionButton>
        )}
        {!isPrimary && server.reach !== 'up' && (
          <ActionButton kind="forget" {...on}>
            Forget
          </ActionButton>
        )}
      </div>
    </>
  );
}

/** Takes a server out of service, or returns it. */
export function ServiceButtons({ cluster, server }: { cluster: Cluster; server: string }): JSX.Element {
  const downtime = cluster.downtimes?.find((entry) => entry.server === server);
  const on = { cluster: cluster.name, subject: server };
  if (downtime && !downtime.until)
    return (
      <ActionButton kind="undrain" {...on}>
        Undrain
      </ActionButton>
    );
  return (
    <>
      <ActionButton kind="drain" {...on}>
        Drain
      </ActionButton>
      <ActionButton kind="downtime" {...on}>
        {downtime ? 'Change downtime' : 'Start downtime'}
      </ActionButton>
    </>
  );
}
