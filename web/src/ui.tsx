// Small components that all pages use.
import { createContext, type ComponentChildren, type JSX } from 'preact';
import { useContext, useEffect, useRef, useState } from 'preact/hooks';
import { dateOf, duration, isTime, sentence, time } from './format';
import { now, onServer } from './api';
import type { Loaded } from './load';

export type Tone = 'ok' | 'warn' | 'bad' | 'paused' | 'unknown' | 'info';

/** A status has a shape, a word and a colour. */
export const Status = ({ tone, children }: { tone: Tone; children: ComponentChildren }): JSX.Element => (
  <span class={`st ${tone}`}>{children}</span>
);

/** A name from outside. Its direction of writing does not affect the text around it. */
export const Name = ({ children }: { children: ComponentChildren }): JSX.Element => <bdi>{children}</bdi>;

const repository = 'https://github.com/remora-ha/remora/blob/main/';

/** Text in which pages of the documentation are links. */
const linked = (text: string): ComponentChildren =>
  text.split(/\b(docs\/[a-z-]+\/[a-z-]+\.md(?:#[\w-]+)?)/).map((part, i) =>
    i % 2 ? (
      <a key={i} href={repository + part} target="_blank" rel="noreferrer">
        {part}
      </a>
    ) : (
      part
    ),
  );

/** Texts of people that the API quotes. Their backticks mark no commands. */
export const Quotes = createContext<string[]>([]);

function Marked({ text }: { text: string }): JSX.Element {
  const hide = (all: string, quote: string): string => all.replaceAll(quote, () => quote.replaceAll('`', '\0'));
  const parts = useContext(Quotes)
    .reduce(hide, text)
    .split('`')
    .map((part) => part.replaceAll('\0', '`'));
  return <>{parts.map((part, i) => (i % 2 ? <code key={i}>{part}</code> : linked(part)))}</>;
}

/** Text of the API, in which `commands` stand between backticks. */
export const marked = (text: string): ComponentChildren => <Marked text={text} />;

/** A sentence of the API. */
export const prose = (text: string): ComponentChildren => marked(sentence(text));

/** A sentence of the API as a title: only the first clause is bold. `Commands` are not divided. */
export function Title({ children }: { children: string }): JSX.Element {
  const text = sentence(children);
  const [, clause, rest] = /^((?:`[^`]*`|[^`])*?[.:;!?])\s+(.+)$/s.exec(text) ?? ['', text, ''];
  return (
    <>
      {marked(clause!)}
      {rest && <span class="rest"> {marked(rest)}</span>}
    </>
  );
}

/** A time of the API, or a number from the browser's clock, whose correction can change. */
type Moment = string | number;

const serverTime = (at: Moment): number => (typeof at === 'string' ? Date.parse(at) : onServer(at));

/** Returns the age of a time in seconds. It draws the component again when that age is out of date. */
function useAge(at: Moment): number {
  const [, setCount] = useState(0);
  const age = Math.max(0, now() - serverTime(at));
  useEffect(() => {
    const redraw = (): void => setCount((n) => n + 1);
    const step = age < 120_000 ? 1000 : 30_000; // minutes are rounded
    const timer = setTimeout(redraw, step - (age % step || 0));
    document.addEventListener('visibilitychange', redraw); // a browser delays the timers of a hidden page
    return () => {
      clearTimeout(timer);
      document.removeEventListener('visibilitychange', redraw);
    };
  });
  return age < 1000 ? age / 1000 : Math.floor(age / 1000);
}

/** "6 min ago", or the date of an old time. */
export function Ago({ at }: { at: string }): JSX.Element {
  const age = useAge(at);
  return (
    <time dateTime={at} title={`${time(at)} UTC`}>
      {age < 86_400 ? `${duration(age)} ago` : dateOf(new Date(at))}
    </time>
  );
}

/** "03:08:15 UTC (6 min)" */
export const Since = ({ at }: { at: Moment }): JSX.Element => (
  <span>
    {time(serverTime(at))}&nbsp;UTC ({duration(useAge(at))})
  </span>
);

export const Time = ({ at }: { at: string | undefined }): JSX.Element =>
  isTime(at) ? <time dateTime={at}>{time(at)}</time> : <span class="muted">not known</span>;

/** Copies text also where the page has no secure connection. */
async function copy(element: HTMLElement): Promise<void> {
  if (navigator.clipboard) return navigator.clipboard.writeText(element.textContent ?? '');
  getSelection()?.selectAllChildren(element);
  document.execCommand('copy');
}

export function Command({ children }: { children: string }): JSX.Element {
  const code = useRef<HTMLElement>(null);
  const [copied, setCopied] = useState(false);
  const run = async (): Promise<void> => {
    await copy(code.current!);
    setCopied(true);
    setTimeout(() => setCopied(false), 1500);
  };
  return (
    <div class="cmd">
      <code ref={code}>
        {children.split(/(--[a-z-]+)/).map((part, i) => (i % 2 ? <span key={i}>{part}</span> : part))}
      </code>
      <button type="button" onClick={run} aria-label={`Copy the command ${children}`}>
        <span role="status">{copied ? 'Copied' : 'Copy'}</span>
      </button>
    </div>
  );
}

export const Section = ({
  id,
  title,
  head,
  children,
}: {
  id: string;
  title: ComponentChildren;
  head?: ComponentChildren;
  children?: ComponentChildren;
}): JSX.Element => (
  <section aria-labelledby={`h-${id}`}>
    <div class="head">
      <h2 id={`h-${id}`}>{title}</h2>
      {head}
    </div>
    {children}
  </section>
);

/** Label and value pairs. Pairs without a value are left out. */
export const Facts = ({ of }: { of: [string, ComponentChildren][] }): JSX.Element => (
  <dl class="facts">
    {of
      .filter(([, value]) => value !== undefined && value !== '' && value !== null && value !== false)
      .map(([label, value]) => [<dt key={label}>{label}</dt>, <dd key={`${label}=`}>{value}</dd>])}
  </dl>
);

/** What stands in the place of data that are not there. */
export const Missing = ({ from, what }: { from: Loaded<unknown>; what: string }): JSX.Element | null => {
  if (from.error) {
    return (
      <p role="alert" class="not-loaded">
        <Status tone="unknown">{what} could not be loaded.</Status> {prose(from.error.message)}{' '}
        <button type="button" onClick={from.reload}>
          Try again
        </button>
      </p>
    );
  }
  return from.data === undefined ? (
    <p class="muted" role="status">
      Loading…
    </p>
  ) : null;
};

/** A code, as a link to its section in the reference. */
export function Reference(props: { prefix: string; code: string; children: ComponentChildren }): JSX.Element {
  const section = encodeURIComponent(props.prefix + props.code.toLowerCase());
  return (
    <a class="code" href={`${repository}docs/reference/messages.md#${section}`} target="_blank" rel="noreferrer">
      {props.children}
    </a>
  );
}
