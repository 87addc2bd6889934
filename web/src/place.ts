// The scroll position of each entry in the browser's history. The browser cannot restore it,
// because the content of a page arrives later.
import { newID } from './api';

const storage = 'remora-places';
const patience = 5000; // how long a page may grow until it has its old place
const inputs = ['wheel', 'touchstart', 'pointerdown', 'keydown'];

let places = new Map<string, number>();
let entry = '';
let restoring = new AbortController();
restoring.abort();

/** Notes the position, unless the page is still on its way to it. */
export function notePlace(): void {
  if (restoring.signal.aborted) places.set(entry, scrollY);
}

/** Returns the state for a new entry of the history. */
export function newPlace(): string {
  notePlace();
  restoring.abort();
  entry = newID();
  return entry;
}

function restorePlace(): void {
  restoring.abort();
  if (typeof history.state !== 'string') {
    history.replaceState(newPlace(), '');
    return;
  }
  entry = history.state;
  const top = places.get(entry) ?? 0;
  scrollTo(0, top);
  if (top === 0) return;
  const control = (restoring = new AbortController());
  const end = (): void => control.abort();
  const observer = new ResizeObserver(() => scrollTo(0, top));
  observer.observe(document.body);
  control.signal.addEventListener('abort', () => observer.disconnect());
  for (const input of inputs) addEventListener(input, end, { signal: control.signal, passive: true });
  setTimeout(end, patience);
}

function save(): void {
  notePlace();
  try {
    sessionStorage.setItem(storage, JSON.stringify([...places].slice(-100)));
  } catch {
    // without storage, a reload begins at the top
  }
}

/** Restores the position after Back, Forward and a reload. */
export function keepPlaces(): void {
  try {
    places = new Map(JSON.parse(sessionStorage.getItem(storage) ?? '[]') as [string, number][]);
  } catch {
    // see save()
  }
  history.scrollRestoration = 'manual';
  addEventListener('pagehide', save);
  addEventListener('popstate', () => {
    notePlace();
    restorePlace();
  });
  restorePlace();
}
