// Where the servers of a cluster stand in the map, and the lines between the boxes.
import { stratify } from 'd3-hierarchy';
import type { ServerStatus as Server } from './types';

export interface Place {
  server: Server;
  column: number; // 1: the primary and servers without a source
  row: number;
}

/** A replica stands to the right of its source, and the first one in the same row. */
export function place(servers: Server[], primary: string | undefined): Place[] {
  const known = new Map(servers.map((server) => [server.addr, server]));
  const parents = new Map<string, string>();
  for (const { addr } of servers) {
    let source = addr === primary ? '' : (known.get(addr)?.source ?? '');
    if (!known.has(source)) source = '';
    for (let above = source; above; above = parents.get(above) ?? '') {
      if (above === addr) source = ''; // a ring: it must begin somewhere
    }
    parents.set(addr, source);
  }
  const root = stratify<{ id: string; server?: Server }>()
    .id((node) => node.id)
    .parentId((node) => (node.id === 'root' ? '' : parents.get(node.id) || 'root'))([
    { id: 'root' },
    ...servers.map((server) => ({ id: server.addr, server })),
  ]);
  const last = (id: string | undefined): number => Number(id !== primary);
  root.sort((a, b) => last(a.id) - last(b.id) || b.height - a.height || ((a.id ?? '') < (b.id ?? '') ? -1 : 1));
  const rows = new Map<string, number>([['root', 1]]);
  const places: Place[] = [];
  let lowest = 1;
  root.eachBefore((node) => {
    if (!node.parent) return;
    const row = node.parent.children?.[0] === node ? rows.get(node.parent.id!)! : ++lowest;
    rows.set(node.id!, row);
    places.push({ server: node.data.server!, column: node.depth, row });
  });
  return places;
}

export interface Line {
  path: string;
  arrow: string;
  bad: boolean;
}

interface Box {
  left: number;
  right: number;
  bottom: number;
  middle: number;
}

/** The lines from each proxy to its writer, and from each server to its replicas. */
export function drawLines(map: HTMLElement): Line[] {
  const origin = map.getBoundingClientRect();
  const boxOf = (element: HTMLElement): Box => {
    const r = element.getBoundingClientRect();
    const x = (value: number): number => Math.round(value - origin.left);
    const y = (value: number): number => Math.round(value - origin.top);
    return { left: x(r.left), right: x(r.right), bottom: y(r.bottom), middle: y(r.top + Math.min(r.height, 56) / 2) };
  };
  const elements = [...map.querySelectorAll<HTMLElement>('[data-server], [data-writer]')];
  const servers = new Map(elements.map((element) => [element.dataset['server'], element]));
  const lines: Line[] = [];
  for (const element of elements) {
    const { writer, source, bad } = element.dataset;
    const [from, to] = writer ? [element, servers.get(writer)] : [source && servers.get(source), element];
    if (!from || !to || from === to) continue;
    const a = boxOf(from);
    const b = boxOf(to);
    let path = `M${a.right} ${a.middle}H${b.left - 24}V${b.middle}H${b.left}`;
    if (b.left <= a.right) {
      // narrow screen: replicas are indented below their source
      if (writer) continue; // the text in the box of the proxy names its writer
      path = `M${a.left + 12} ${a.bottom}V${b.middle}H${b.left}`;
    }
    lines.push({ path, arrow: `M${b.left - 7} ${b.middle - 4}l7 4l-7 4z`, bad: bad === 'true' });
  }
  return lines;
}
