// The map of a cluster: each proxy with the server to which it sends writes, and the replication tree.
import type { JSX } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { useAction } from './acting';
import { drawLines, type Line, place } from './map_layout';
import { plural } from './format';
import { lagOf, serverState, ServerCard, versionOf } from './server';
import type { ClusterStatus as Cluster, ServerStatus as Server, TopologyProxy as Proxy } from './types';
import { Name, Status, type Tone } from './ui';

export function ClusterMap({ cluster }: { cluster: Cluster }): JSX.Element {
  const map = useRef<HTMLDivElement>(null);
  const [lines, setLines] = useState<Line[]>([]);
  const [dragging, setDragging] = useState(false);
  const mayMove = !!useAction('move') && !cluster.observed && !cluster.availability.has_no_leader;
  const draw = (): void => {
    const next = drawLines(map.current!);
    setLines((old) => (JSON.stringify(old) === JSON.stringify(next) ? old : next));
  };
  useLayoutEffect(draw);
  useLayoutEffect(() => {
    const observer = new ResizeObserver(draw);
    observer.observe(map.current!);
    return () => observer.disconnect();
  }, []);
  const places = place(cluster.servers ?? [], cluster.primary);
  const columns = Math.max(2, ...places.map(({ column }) => column));
  return (
    <div
      class={`map ${dragging ? 'is-dragging' : ''}`}
      ref={map}
      style={{ '--columns': columns }}
      onDragStart={() => setDragging(true)}
      onDragEnd={() => setDragging(false)}>
      <svg class="lines" aria-hidden="true">
        {lines.map(({ path, arrow, bad }, i) => (
          <g key={i} class={bad ? 'is-bad' : ''}>
            <path d={path} />
            <path class="arrow" d={arrow} />
          </g>
        ))}
      </svg>
      <div class="proxies">
        <h3 id="h-proxies">Proxies</h3>
        <Proxies cluster={cluster} />
      </div>
      <div class="servers">
        <h3 id="h-servers">Servers {mayMove && <small>(drag a replica onto its new source)</small>}</h3>
        <ul aria-labelledby="h-servers">
          {places.map(({ server, column, row }) => (
            <Server key={server.addr} server={server} cluster={cluster} column={column} row={row} />
          ))}
        </ul>
      </div>
    </div>
  );
}

const current = 'Up to date';
const writerDown = 'Its writer is down';
const hasRoute = (word: string): boolean => word === current || word === writerDown;

/**
 * What a proxy does with writes. A value that is not current is marked as the last known one. The
 * words for faults are those of the API, see Fault in failover/model/topology/snapshot.go.
 */
export function proxyState(proxy: Proxy, cluster: Cluster): [Tone, string, string] {
  const epoch = Math.max(proxy.epoch, proxy.last_read_epoch ?? 0);
  const writer = proxy.writer || 'no server';
  const last = proxy.writer ? `last known: writes to ${writer}` : 'its writer is not known';
  if (proxy.remove_after && !proxy.outlasts_lease) return ['unknown', 'Silent', 'Remora will remove it'];
  if (proxy.is_starting && !proxy.lease_expired) return ['info', 'Starting', 'it has no route yet'];
  if (proxy.is_leaving && !proxy.hung && !proxy.lease_expired) return ['info', 'Leaving', 'it is being drained'];
  if (proxy.cutoff_method)
    return ['bad', 'Cut off', 'it is not responding, and its sidecar disconnected it from the servers'];
  if (proxy.process_ended) return ['bad', 'Not running', 'sends no writes'];
  if (proxy.hung) return ['bad', 'Not responding', last];
  if (proxy.lease_expired || proxy.silent || !proxy.seen) return ['bad', 'Sidecar not reporting', last];
  if (cluster.observed) return ['unknown', 'Not managed', `writes to ${writer}`];
  if (proxy.conflict) return ['bad', 'Conflict', 'managed by another tool'];
  if (epoch < cluster.epoch) {
    const isLate = cluster.findings?.some(({ code, node }) => code === 'ProxyBehind' && node === proxy.node);
    return isLate ? ['bad', 'Behind', `an old route, with writes to ${writer}`] : ['info', 'Updating', last];
  }
  if (proxy.mode === 'paused') return ['warn', 'Writes paused', `for ${writer}`];
  if (proxy.mode === 'fenced' || !proxy.writer) return ['warn', 'Sends no writes', 'it is fenced'];
  const down = cluster.servers?.some(({ addr, reach }) => addr === writer && reach === 'down');
  const text = isStandby(cluster) ? 'sends no writes to this site' : `writes to ${writer}`;
  if (down) return ['warn', writerDown, text];
  if (proxy.client_limit) return ['warn', 'At a limit', proxy.client_limit];
  if (proxy.failures?.some((failure) => failure.writer)) return ['warn', 'Connections fail', text];
  return proxy.error ? ['warn', 'Has an error', text] : ['ok', current, text];
}

/** The writer in the route of a standby is its top server, which gets no writes. */
const isStandby = ({ site }: Cluster): boolean => site?.state === 'standby';

/** The server at which the line of a proxy ends; empty for no line. */
function targetOf(proxy: Proxy, cluster: Cluster): string {
  const isClosed = proxy.process_ended || proxy.cutoff_method || proxy.mode === 'fenced';
  return isClosed || isStandby(cluster) ? '' : (proxy.writer ?? '');
}

const many = 8; // with more proxies, those that are up to date share one box

function Proxies({ cluster }: { cluster: Cluster }): JSX.Element {
  const states = (cluster.proxies ?? []).map((proxy) => ({ proxy, state: proxyState(proxy, cluster) }));
  const good = states.filter(({ state }) => hasRoute(state[1]));
  const grouped = states.length > many && good.length > 1;
  const shown = grouped ? states.filter(({ state }) => !hasRoute(state[1])) : states;
  return (
    <ul aria-labelledby="h-proxies">
      {grouped && (
        <li class={`box tone-${good[0]!.state[0]}`} data-writer={targetOf(good[0]!.proxy, cluster)}>
          <b>{plural(good.length, 'proxy', 'proxies')}</b> <Status tone={good[0]!.state[0]}>{good[0]!.state[1]}</Status>
          <small>each {good[0]!.state[2]}</small>
          <details>
            <summary>Names</summary>
            {good.map(({ proxy }) => proxy.node).join(', ')}
          </details>
        </li>
      )}
      {shown.map(({ proxy, state: [tone, word, text] }) => (
        <li
          key={proxy.node}
          class={`box tone-${tone}`}
          data-writer={targetOf(proxy, cluster)}
          data-bad={tone === 'bad'}>
          <b>
            <Name>{proxy.node}</Name>
          </b>{' '}
          <Status tone={tone}>{word}</Status>
          <small>{text}</small>
          {tone !== 'ok' && proxy.error && <small>{proxy.error}</small>}
        </li>
      ))}
      {states.length === 0 && (
        <li class="muted">
          {cluster.availability.has_no_leader
            ? 'Only a leader gets the reports of the proxies.'
            : 'No proxy has reported.'}
        </li>
      )}
    </ul>
  );
}

function Server({
  server,
  cluster,
  column,
  row,
}: {
  server: Server;
  cluster: Cluster;
  column: number;
  row: number;
}): JSX.Element {
  const [over, setOver] = useState(false);
  const move = useAction('move');
  const { addr } = server;
  const { tone, word, text } = serverState(server, cluster);
  const primary = addr === cluster.primary;
  const dropped = (event: DragEvent): void => {
    event.preventDefault();
    setOver(false);
    const other = event.dataTransfer?.getData('text/plain');
    if (cluster.servers?.some((server) => server.addr === other) && other !== addr)
      move?.({ cluster: cluster.name, subject: other, option: addr });
  };
  const drop = {
    onDragOver: (event: DragEvent) => {
      event.preventDefault();
      setOver(true);
    },
    onDragLeave: () => setOver(false),
    onDrop: dropped,
  };
  const drag = move &&
    !cluster.availability.has_no_leader &&
    !primary &&
    server.role === 'replica' && {
      draggable: true,
      onDragStart: (event: DragEvent) => event.dataTransfer?.setData('text/plain', addr),
    };
  const look = `${primary ? 'primary' : ''} tone-${tone} ${over ? 'drop' : ''}`;
  return (
    <li
      class={`box ${look}`}
      data-server={addr}
      data-source={primary ? '' : (server.source ?? '')}
      data-bad={tone === 'bad' || (server.io === 'no' && tone !== 'paused')}
      style={{ '--column': column, '--row': row }}
      {...drop}
      {...drag}>
      <span class="icon" aria-hidden="true" />
      <ServerCard server={server} cluster={cluster} />
      <Status tone={tone}>{word}</Status>
      <Chips server={server} cluster={cluster} />
      <small>{[text, server.data_center, versionOf(server)].filter(Boolean).join(' · ')}</small>
    </li>
  );
}

/** What a server does for the cluster. The values of an unreachable one would be old. */
function Chips({ server, cluster }: { server: Server; cluster: Cluster }): JSX.Element | null {
  if (server.reach !== 'up' && server.reach !== 'partial') return null;
  const lags = cluster.findings?.some((x) => x.code === 'ReplicaLagging' && x.server === server.addr && !x.is_planned);
  return (
    <span class="chips">
      {server.role === 'replica' && <span class={`chip ${lags ? 'tone-warn' : 'tone-unknown'}`}>{lagOf(server)}</span>}
      {server.acknowledges && <span class="chip tone-ok">acknowledges</span>}
      {server.serves_reads && <span class="chip tone-unknown">serves reads</span>}
      {cluster.readiness?.target === server.addr && <span class="chip tone-info">best candidate</span>}
    </span>
  );
}
