// Requests to the API of the node that served this page. The route selects their types from the
// generated ones.
import type { ErrorReply, Refusal, paths } from './types';

export class ApiError extends Error {
  constructor(
    readonly status: number, // 0: no answer
    message: string,
    readonly refusals: Refusal[] = [],
  ) {
    super(message);
  }
}

/** Whether the same request can succeed in a moment. */
export const isTransient = (error: unknown): boolean =>
  error instanceof ApiError && [0, 502, 503, 504].includes(error.status);

let offset = 0; // the clock of the server minus that of the browser, in ms

/** Converts a time of the browser's clock to that of the server. */
export const onServer = (at: number): number => at + offset;

/** The present time on the clock of the server. */
export const now = (): number => onServer(Date.now());

/** Corrects now(). The header has whole seconds, and was written at any time since the request. */
export function readClock(response: Response, asked: number): void {
  const date = Date.parse(response.headers.get('Date') ?? '');
  if (Number.isNaN(date)) return;
  const [least, most] = [date - Date.now(), date + 1000 - asked];
  const fits = (known: number): boolean => known > least - 1000 && known < most + 1000;
  offset = [offset, 0].find(fits) ?? (least + most) / 2;
}

export async function fail(response: Response): Promise<never> {
  let message = `The server answered ${response.status} ${response.statusText}`;
  let refusals: Refusal[] = [];
  try {
    const body = (await response.json()) as Partial<ErrorReply>;
    message = body.error ?? message;
    refusals = body.refusals ?? [];
  } catch {
    // not from the API, for example from a proxy
  }
  throw new ApiError(response.status, message, refusals);
}

type Method = 'get' | 'post' | 'delete';
type JSONOf<T> = { content: { 'application/json': T } };

/** The paths that have a method. */
export type Route<M extends Method> = { [P in keyof paths]: paths[P][M] extends object ? P : never }[keyof paths];

type Endpoint<M extends Method, P extends Route<M>> = paths[P][M];

type Reply<M extends Method, P extends Route<M>> =
  Endpoint<M, P> extends { responses: { 200: JSONOf<infer T> } } ? T : undefined;

type Body<E> = E extends { requestBody?: never }
  ? unknown
  : E extends { requestBody?: JSONOf<infer T> }
    ? { body: T }
    : never;

type Parameters<E> = E extends { parameters: infer T } ? T : never;

interface Control {
  signal?: AbortSignal;
  plan?: string; // the request is refused unless its plan still has this ID
}

type Options<M extends Method, P extends Route<M>> = Parameters<Endpoint<M, P>> & Body<Endpoint<M, P>> & Control;

type Values = Record<string, string | undefined>;

/** A reply that shows what a request would do, and the ID of that plan. */
export interface Planned<T> {
  reply: T;
  plan: string; // empty if the route has no plans
}

const planHeader = 'Remora-Plan';
const readTime = 30_000;

/** Fills in the parameters of a route. */
export function urlOf(route: keyof paths, { path = {}, query = {} }: { path?: Values; query?: Values } = {}): string {
  const given = Object.entries(query).filter((entry): entry is [string, string] => !!entry[1]);
  const search = new URLSearchParams(given).toString();
  return (
    route.replace(/\{(\w+)\}/g, (_, name: string) => encodeURIComponent(path[name] ?? '')) + (search && `?${search}`)
  );
}

/** Sends a request, and returns its reply with the ID of the plan that it shows. */
export async function preview<M extends Method, P extends Route<M>>(
  method: M,
  route: P,
  options: NoInfer<Options<M, P>>,
): Promise<Planned<Reply<M, P>>> {
  const { body, signal, plan, ...parameters } = options as Control & { body?: unknown; path?: Values; query?: Values };
  const headers = new Headers({ Accept: 'application/json' });
  if (body !== undefined) headers.set('Content-Type', 'application/json');
  if (plan) headers.set(planHeader, plan);
  const signals = [signal ?? [], method === 'get' ? AbortSignal.timeout(readTime) : []].flat();
  const init = { method: method.toUpperCase(), headers, body: JSON.stringify(body), signal: AbortSignal.any(signals) };
  try {
    const asked = Date.now();
    const response = await fetch(urlOf(route, parameters), init);
    readClock(response, asked);
    if (!response.ok) await fail(response);
    const reply = response.status === 204 ? undefined : await response.json();
    return { reply, plan: response.headers.get(planHeader) ?? '' };
  } catch (error) {
    if (error instanceof ApiError || signal?.aborted) throw error;
    throw new ApiError(0, `No answer from ${location.host}`);
  }
}

const requester =
  <M extends Method>(method: M) =>
  async <P extends Route<M>>(route: P, options: NoInfer<Options<M, P>>): Promise<Reply<M, P>> =>
    (await preview(method, route, options)).reply;

export const get = requester('get');
export const post = requester('post');
export const remove = requester('delete');

/** Who asks, for the audit log. The server adds the name of the token. */
export const by = 'web UI';

/** An ID for a request. A repeated request with the same ID starts only one recovery. */
export function newID(): string {
  return [...crypto.getRandomValues(new Uint8Array(12))].map((b) => b.toString(16).padStart(2, '0')).join('');
}
