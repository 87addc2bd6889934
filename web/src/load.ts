// Data that no stream has. They are read again when they may have changed.
import { useEffect, useMemo, useRef, useState } from 'preact/hooks';
import { isTransient } from './api';
import { changes } from './live';

export interface Loaded<T> {
  data?: T;
  error?: Error;
  /** True until the present keys have an answer. It stays false while the data are refreshed. */
  loading: boolean;
  reload: () => void;
  /** Stops reading. After the hold, the data are loaded again. */
  hold: (isHeld: boolean) => void;
}

/** When to read again. Each load is also repeated after a lost connection. */
export interface Refresh {
  every?: number; // ms
  on?: unknown; // when this value changes
  followsStream?: boolean; // when the stream of the page reports a change
}

const tick = 400;
const retry = 1000;

export const sleep = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

/** Loads data when the page opens and when a key changes. Old data stay until new ones arrive. */
export function useLoad<T>(
  load: (signal: AbortSignal) => Promise<T>,
  keys: unknown[],
  { every = Infinity, on, followsStream }: Refresh = {},
): Loaded<T> {
  const [state, setState] = useState<{ data?: T; error?: Error; request?: object }>({});
  const [count, setCount] = useState(0);
  const [isHeld, hold] = useState(false);
  const reload = (): void => setCount((n) => n + 1);
  // Effects run after the page is drawn. Until then, an old answer must not look current.
  const request = useMemo(() => ({}), [...keys, count, isHeld]);
  const isDue = useRef(false);
  const markDue = (): void => void (isDue.current = true);
  useEffect(markDue, [on]);

  /** Returns the time until the next load. */
  async function loadOnce(signal: AbortSignal): Promise<number> {
    isDue.current = false;
    try {
      const data = await load(signal);
      if (!signal.aborted) setState({ data, request });
      return every;
    } catch (error) {
      if (!signal.aborted) setState((old) => ({ ...old, error: error as Error, request }));
      return isTransient(error) ? retry : every;
    }
  }

  async function repeat(signal: AbortSignal): Promise<void> {
    const isWanted = (next: number): boolean => !document.hidden && (isDue.current || Date.now() >= next);
    while (!signal.aborted) {
      const began = Date.now();
      const interval = await loadOnce(signal);
      const next = Date.now() + interval;
      let pause = Math.max(tick, Math.min(4 * (Date.now() - began), interval)); // a slow load runs less often
      do {
        await sleep(pause);
        pause = tick;
      } while (!isWanted(next) && !signal.aborted);
    }
  }

  useEffect(() => {
    if (isHeld) return;
    const control = new AbortController();
    const { signal } = control;
    changes.addEventListener('return', reload, { signal });
    if (followsStream) changes.addEventListener('change', markDue, { signal });
    void repeat(signal);
    return () => control.abort();
  }, [request]);
  return { data: state.data, error: state.error, loading: state.request !== request, reload, hold };
}
