// Live data of the fleet or of one cluster. Each page uses one stream, because a browser opens at
// most six connections to a server without TLS.
import { useEffect, useState } from 'preact/hooks';
import { ApiError, clusterPath, now } from './api';
import { navigate } from './router';
import { openStream, type StreamEvent } from './stream';
import type { Availability as Answer, ClusterStatus as Cluster, Fleet, FleetChange, ClusterRow as Row } from './types';

export interface Live<T> {
  data?: T;
  at?: number; // when the data were received
  connected: boolean;
  lost?: { since: number; error: ApiError };
}

const cache = new Map<string, { data: unknown; at: number }>(); // shown until a new stream answers

function useLive<T>(path: string, apply: (old: T | undefined, event: StreamEvent) => T | undefined): Live<T> {
  const [live, setLive] = useState<Live<T>>({ connected: false });
  useEffect(() => {
    let state: Live<T> = { connected: false };
    const kept = cache.get(path) as { data: T; at: number } | undefined;
    if (kept) state = { ...state, ...kept };
    let frame = 0;
    const show = (next: Live<T>): void => {
      state = next;
      frame ||= window.setTimeout(() => {
        // several changes are drawn at once
        frame = 0;
        setLive(state);
      }, 0);
    };
    show(state);
    // Values from an earlier visit must not look current if the node does not answer.
    const opened = now();
    const slow = window.setTimeout(() => {
      if (!state.connected && !state.lost) {
        show({
          ...state,
          lost: { since: state.at ?? opened, error: new ApiError(0, `No answer from ${location.host}`) },
        });
      }
    }, 2000);
    const stream = openStream(() => path, {
      event(event) {
        const data = apply(state.data, event);
        if (data === undefined) return;
        const at = now();
        cache.set(path, { data, at });
        show({ data, at, connected: true });
      },
      lost(error) {
        if (error.status === 401) navigate(`/ui/login?to=${encodeURIComponent(location.pathname + location.search)}`);
        show({ ...state, connected: false, lost: { since: state.lost?.since ?? now(), error } });
      },
    });
    return () => {
      stream.stop();
      clearTimeout(frame);
      clearTimeout(slow);
    };
  }, [path]);
  return live;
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

export const useFleet = (): Live<Fleet> =>
  useLive<Fleet>('/v1/fleet', (old, { event, data }) => {
    if (event === 'fleet') {
      const fleet = JSON.parse(data) as Fleet;
      return { ...fleet, nodes: fleet.nodes ?? [], clusters: (fleet.clusters ?? []).sort(compareRows) };
    }
    return event === 'change' && old ? mergeFleet(old, JSON.parse(data)) : undefined;
  });

/** What pages show if the API answers 404 for a cluster. */
export const noCluster: Answer = { possible: 'unknown', headline: 'This cluster does not exist' };

/** The status of a cluster, and when this page received it. */
export type Received = Cluster & { received?: number };

export const useCluster = (name: string): Live<Cluster> =>
  useLive<Received>(clusterPath(name), (_, { event, data }) =>
    event === 'cluster' ? { ...(JSON.parse(data) as Cluster), received: now() } : undefined,
  );
