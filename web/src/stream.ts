// Server-sent events over fetch. EventSource hides the comment lines that show that the connection
// still works, and the reason why it failed.
import { ApiError, fail, readClock } from './api';

export interface StreamEvent {
  event: string;
  data: string;
  id: string;
}

/** Splits text into events. Returns the rest, which is not complete yet. */
export function parseEvents(text: string, emit: (event: StreamEvent) => void): string {
  const blocks = text.replaceAll('\r\n', '\n').split('\n\n');
  const rest = blocks.pop() ?? '';
  for (const block of blocks) {
    const event = { event: 'message', data: '', id: '' };
    const data: string[] = [];
    for (const line of block.split('\n')) {
      const colon = line.indexOf(':');
      if (colon <= 0) continue; // a comment
      const value = line.slice(colon + 1).replace(/^ /, '');
      const name = line.slice(0, colon);
      if (name === 'data') data.push(value);
      else if (name === 'event' || name === 'id') event[name] = value;
    }
    event.data = data.join('\n');
    if (event.data) emit(event);
  }
  return rest;
}

const silence = 1800; // the server sends a comment every second
const connectTime = 10_000;
const retry = 1000;

interface Handlers {
  event(event: StreamEvent): void;
  /** The events until now were current at this time of the browser's clock. */
  alive?(at: number): void;
  lost?(error: ApiError): void;
}

/** Reads a stream until stop() is called. It connects again after a failure and after silence. */
export function openStream(path: () => string, on: Handlers): { stop(): void } {
  let control = new AbortController();
  let stopped = false;
  let timer = 0;
  const watch = (limit: number): void => {
    clearTimeout(timer);
    timer = window.setTimeout(() => control.abort('silence'), limit);
  };

  async function read(): Promise<void> {
    control = new AbortController();
    watch(connectTime);
    const asked = Date.now();
    const response = await fetch(path(), { headers: { Accept: 'text/event-stream' }, signal: control.signal });
    readClock(response, asked);
    if (!response.ok || !response.body) await fail(response);
    const reader = response.body!.pipeThrough(new TextDecoderStream()).getReader();
    let answered = false;
    for (let rest = ''; ;) {
      // A stream ends after one event if there is no leader, and breaks if the leader changes or
      // fails. Only the next request shows whether this node still answers.
      const { done, value } = await reader.read().catch(() => ({ done: true, value: '' }));
      if (done) return;
      watch(silence);
      // A node that was frozen can answer with what it knew before, so the first event is as old as the request.
      const at = answered ? Date.now() : asked;
      rest = parseEvents(rest + value, (event) => {
        answered = true;
        on.event(event);
      });
      if (answered && !rest) on.alive?.(at);
    }
  }

  async function run(): Promise<void> {
    while (!stopped) {
      const began = performance.now();
      try {
        await read();
      } catch (error) {
        if (stopped) return;
        const known = error instanceof ApiError ? error : new ApiError(0, `No connection to ${location.host}`);
        if (control.signal.reason !== 'silence') on.lost?.(known); // the age of the data shows a silence
      }
      await new Promise((resolve) => setTimeout(resolve, began + retry - performance.now()));
    }
  }

  const abort = (): void => control.abort(); // the browser knows that it has no network
  window.addEventListener('offline', abort);
  void run();
  return {
    stop() {
      stopped = true;
      clearTimeout(timer);
      window.removeEventListener('offline', abort);
      control.abort();
    },
  };
}
