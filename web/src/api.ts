// Requests to the API of the node that served this page.
import type { Refusal } from './types';

export class ApiError extends Error {
  constructor(
    readonly status: number, // 0: no answer
    message: string,
    readonly refusals: Refusal[] = [],
  ) {
    super(message);
  }
}

let offset = 0; // the clock of the server minus that of the browser, in ms

/** The present time on the clock of the server. */
export const now = (): number => Date.now() + offset;

/** Corrects now(). The header has whole seconds, so smaller differences are ignored. */
export function readClock(response: Response): void {
  const date = Date.parse(response.headers.get('Date') ?? '');
  const difference = date - Date.now();
  offset = Math.abs(difference) < 2000 || Number.isNaN(difference) ? 0 : difference;
}

export async function fail(response: Response): Promise<never> {
  let message = `The server answered ${response.status} ${response.statusText}`;
  let refusals: Refusal[] = [];
  try {
    const body = await response.json();
    message = body.error ?? message;
    refusals = body.refusals ?? [];
  } catch {
    // not from the API, for example from a proxy
  }
  throw new ApiError(response.status, message, refusals);
}

async function request<T>(method: string, path: string, body?: unknown, signal?: AbortSignal): Promise<T> {
  let response: Response;
  const init: RequestInit = { method, headers: { Accept: 'application/json' }, credentials: 'same-origin' };
  if (signal) init.signal = signal;
  if (body !== undefined) {
    init.body = JSON.stringify(body);
    init.headers = { Accept: 'application/json', 'Content-Type': 'application/json' };
  }
  try {
    response = await fetch(path, init);
  } catch (error) {
    if (signal?.aborted) throw error;
    throw new ApiError(0, `No connection to ${location.host}`);
  }
  readClock(response);
  if (!response.ok) return fail(response);
  return response.status === 204 ? (undefined as T) : ((await response.json()) as T);
}

export const get = <T>(path: string, signal?: AbortSignal): Promise<T> => request<T>('GET', path, undefined, signal);
export const post = <T>(path: string, body: unknown, signal?: AbortSignal): Promise<T> =>
  request<T>('POST', path, body, signal);
export const remove = <T>(path: string): Promise<T> => request<T>('DELETE', path);

/** The path of a route of a cluster: clusterPath('orders', 'pause'). */
export const clusterPath = (cluster: string, ...rest: string[]): string =>
  ['/v1/clusters', encodeURIComponent(cluster), ...rest.map(encodeURIComponent)].join('/');

/** An ID for a request. A repeated request with the same ID starts only one recovery. */
export function newID(): string {
  return [...crypto.getRandomValues(new Uint8Array(12))].map((b) => b.toString(16).padStart(2, '0')).join('');
}
