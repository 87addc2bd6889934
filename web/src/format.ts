// Times, durations and shell words as text.
import { now } from './api';

const units: [string, number][] = [
  ['h', 3600],
  ['m', 60],
  ['s', 1],
  ['ms', 1e-3],
  ['µs', 1e-6],
  ['us', 1e-6],
  ['ns', 1e-9],
];

/** Seconds of a duration of the API, such as "1m30.5s". */
export function seconds(text: string | null | undefined): number | undefined {
  if (!text) return undefined;
  let sum = 0;
  for (const [, number, unit] of text.matchAll(/([\d.]+)([a-zµ]+)/g)) {
    sum += Number(number) * (units.find(([name]) => name === unit)?.[1] ?? 0);
  }
  return sum;
}

/** A duration with one unit: "0.9 s", "6 min", "2 h", "3 days". */
export function duration(s: number): string {
  if (s < 0.0995) return `${Math.round(s * 1000)}\u00a0ms`;
  if (s < 9.95) return `${Number(s.toFixed(1))}\u00a0s`;
  if (s < 120) return `${Math.round(s)}\u00a0s`;
  if (s < 7200) return `${Math.round(s / 60)}\u00a0min`;
  if (s < 172_800) return `${Math.round(s / 3600)}\u00a0h`;
  return `${Math.round(s / 86_400)}\u00a0days`;
}

const zero = '0001-01-01T00:00:00Z'; // how Go writes a missing time
export const isTime = (text: string | undefined): text is string => !!text && text !== zero;

const part = (options: Intl.DateTimeFormatOptions): Intl.DateTimeFormat =>
  new Intl.DateTimeFormat('en-GB', { timeZone: 'UTC', ...options });
const day = part({ day: 'numeric', month: 'short' });
const dayAndYear = part({ day: 'numeric', month: 'short', year: 'numeric' });
const clock = part({ hour: '2-digit', minute: '2-digit', second: '2-digit' });
const short = part({ hour: '2-digit', minute: '2-digit' });

/** The time of day, with the date if that is not today: "03:08:15" or "8 Jan, 03:08". */
export function time(at: string | number): string {
  const date = new Date(at);
  if (day.format(date) === day.format(now()) && Math.abs(now() - date.getTime()) < 86_400_000)
    return clock.format(date);
  return `${dateOf(date)}, ${short.format(date)}`;
}

/** "21 Dec", with the year if that is not this one. */
export function dateOf(date: Date): string {
  const old = date.getUTCFullYear() !== new Date(now()).getUTCFullYear();
  return (old ? dayAndYear : day).format(date);
}

export const minute = (at: string): string => `${dayAndYear.format(new Date(at))}, ${short.format(new Date(at))}`;

/** The time of day with milliseconds. */
export function exact(at: string): string {
  const date = new Date(at);
  return `${clock.format(date)}.${String(date.getUTCMilliseconds()).padStart(3, '0')}`;
}

export const plural = (n: number, one: string, many = `${one}s`): string =>
  `${n.toLocaleString('en')}\u00a0${n === 1 ? one : many}`;

/** Upper case for the first letter, unless a name is there: "db1:3306 is down". */
export function capital(text: string): string {
  const isName = /[^a-z']/.test(text.split(/[ ,;]/, 1)[0] ?? '');
  return isName ? text : text.charAt(0).toUpperCase() + text.slice(1);
}

export const sentence = (text: string): string => capital(text) + (/[.!?]$/.test(text) ? '' : '.');

/** A command line whose words a shell reads as they are. */
export const command = (...words: string[]): string =>
  words.map((word) => (/^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`)).join(' ');

/** A flag with its value, or nothing without a value. */
export const flag = (name: string, value: string | undefined): string[] => (value ? [name, value] : []);
