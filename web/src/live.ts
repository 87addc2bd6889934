// Live data of the fleet or of one cluster. Each page uses one stream, because a browser opens at
// most six connections to a server without TLS.
import { useEffect, useState } from 'preact/hooks';
import { ApiError, now, urlOf } from './api';
import { navigate } from './router';
import { openStream, type StreamEvent } from './stream';
import type { ClusterStatus as Cluster, Fleet, FleetChange, ClusterRow as Row } from './types';

/** Times on the clock of the browser. */
export interface LastAnswer {
  arrived: number;
  dataAt: number; // earlier if the answer was late
}

export interface Live<T> {
  data?: T; // absent while current: the API does not know the cluster
  last?: LastAnswer; // only while the data are not current
  isCurrent: boolean;
  lost?: ApiError; // neither current nor lost: the page connects
}

/** What the banner of a page is about. */
export type Overview = Fleet | Cluster;

export const clustersOf = (data: Overview | undefined): (Row | Cluster)[] =>
  !data ? [] : 'name' in data ? [data] : (data.clusters ?? []);

/** Sends "change" after each event of a stream, and "return" when a lost node answers again. */
export const changes = new EventTarget();

const maxAge = 2500; // of data that look current
const maxDelay = maxAge / 2; // after a later answer, the data would expire before the next one

/** The last data of a stream. The times are 0 before the first answer. */
interface Kept<T> extends LastAnswer {
  data?: T;
  expires: number;
}

const nothing = { arrived: 0, dataAt: 0, expires: 0 };

// A follower is also silent while it waits for the leader. The page cannot tell these apart.
const silence = (): ApiError =>
  new ApiError(0, `No current data from ${location.host}. That node, the leader or the network is slow or has failed.`);

// These outlast a page, so that the next one knows the age of what it shows.
const kept = new Map<string, Kept<unknown>>();
let failure: ApiError | undefined;

/** After the end of a session, no page may show what it had loaded. */
export const forgetData = (): void => kept.clear();

function stateOf<T>(path: string): Live<T> {
  const { data, dataAt, expires } = (kept.get(path) ?? nothing) as Kept<T>;
  const arrived = Math.max(0, ...[...kept.values()].map((page) => page.arrived)); // on whichever page
  if (!failure && Date.now() < expires) return { data, isCurrent: true };
  return { data, last: arrived ? { arrived, dataAt } : undefined, isCurrent: false, lost: failure };
}

type Apply<T> = (old: T | undefined, event: StreamEvent) => T | undefined;

/** Keeps the data of a stream and their age, until the returned function is called. */
function follow<T>(path: string, apply: Apply<T>, redraw: () => void): () => void {
  const last = (kept.get(path) ?? { ...nothing }) as Kept<T>;
  kept.set(path, last);
  const opened = Date.now();
  let timer = 0;
  let shown = stateOf<T>(path);
  const show = (): void => {
    const next = stateOf<T>(path);
    if (next.isCurrent && shown.isCurrent && next.data === shown.data) return;
    shown = next;
    redraw();
  };
  const checkAge = (): void => {
    clearTimeout(timer);
    const left = (shown.isCurrent ? last.expires : Math.max(last.dataAt, opened) + maxAge) - Date.now();
    if (left > 0) timer = window.setTimeout(checkAge, left);
    else failure ??= silence();
    show();
  };
  const confirm = (at: number): void => {
    // Another page must not return to an answer that is older than this one.
    for (const other of kept.values()) if (other !== last) other.expires = 0;
    last.arrived = Date.now();
    last.dataAt = Math.max(last.dataAt, at);
    if (last.arrived - at < maxDelay || stateOf(path).isCurrent) {
      last.expires = last.dataAt + maxAge;
      if (failure) changes.dispatchEvent(new Event('return'));
      failure = undefined;
    } else if (failure) {
      failure = silence(); // an earlier cause no longer applies
    }
    checkAge();
  };
  const stream = openStream(() => path, {
    event(event) {
      last.data = apply(last.data, event) ?? last.data;
      changes.dispatchEvent(new Event('change'));
    },
    alive: confirm,
    lost(error) {
      if (error.status === 401) {
        forgetData();
        navigate(`/ui/login?to=${encodeURIComponent(location.pathname + location.search)}`, true);
      } else if (error.status === 404) {
        last.data = undefined;
        confirm(Date.now());
      } else {
        failure = error;
        show();
      }
    },
  });
  checkAge();
  document.addEventListener('visibilitychange', checkAge); // a browser delays the timers of a hidden page
  return () => {
    stream.stop();
    clearTimeout(timer);
    document.removeEventListener('visibilitychange', checkAge);
  };
}

/** Follows nothing while the path is empty. */
function useLive<T>(path: string, apply: Apply<T>): Live<T> {
  const [, setCount] = useState(0);
  useEffect(() => (path ? follow(path, apply, () => setCount((n) => n + 1)) : undefined), [path]);
  return stateOf<T>(path);
}

const severity: Record<string, number> = { no: 0, partly: 1, unknown: 2, yes: 3, standby: 3 };

/** Most severe first, then by name: the order of the API, which sends only changed rows. */
export function compareRows(a: Row, b: Row): number {
  return (
    severity[a.availability.possible]! - severity[b.availability.possible]! ||
    (a.findings?.priority || 9) - (b.findings?.priority || 9) ||
    Number(!a.paused) - Number(!b.paused) ||
    (a.name < b.name ? -1 : 1)
  );
}

export function mergeFleet(old: Fleet, change: FleetChange): Fleet {
  const { clusters, ...rest } = change;
  let rows = old.clusters ?? [];
  if (clusters?.length) {
    const gone = new Set(clusters.map((row) => row.name));
    rows = [...rows.filter((row) => !gone.has(row.name)), ...clusters].sort(compareRows);
  }
  const { agents: _, ...withoutAgents } = old;
  return { ...(change.nodes ? withoutAgents : old), ...rest, nodes: change.nodes ?? old.nodes, clusters: rows };
}

export const useFleet = (isWanted = true): Live<Fleet> =>
  useLive<Fleet>(isWanted ? urlOf('/v1/fleet') : '', (old, { event, data }) => {
    if (event === 'fleet') {
      const fleet = JSON.parse(data) as Fleet;
      return { ...fleet, nodes: fleet.nodes ?? [], clusters: (fleet.clusters ?? []).sort(compareRows) };
    }
    return event === 'change' && old ? mergeFleet(old, JSON.parse(data)) : undefined;
  });

/** The status of a cluster, and when this page received it. */
export type Received = Cluster & { received?: number };

export const useCluster = (name: string): Live<Cluster> =>
  useLive<Received>(name && urlOf('/v1/clusters/{cluster}', { path: { cluster: name } }), (_, { event, data }) =>
    event === 'cluster' ? { ...(JSON.parse(data) as Cluster), received: now() } : undefined,
  );
