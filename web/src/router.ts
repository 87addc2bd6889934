// The address of the page selects what it shows. Links work without a reload.
import { useEffect, useState } from 'preact/hooks';
import { newPlace } from './place';

const changed = new EventTarget();

export function navigate(to: string, replace = false): void {
  if (to === location.pathname + location.search) return;
  const isOtherPage = new URL(to, location.origin).pathname !== location.pathname;
  if (replace) history.replaceState(history.state, '', to);
  else history.pushState(newPlace(), '', to);
  changed.dispatchEvent(new Event('change'));
  if (isOtherPage) window.scrollTo(0, 0);
}

export function useLocation(): { path: string; query: URLSearchParams } {
  const [url, setUrl] = useState(location.pathname + location.search);
  useEffect(() => {
    const update = (): void => setUrl(location.pathname + location.search);
    changed.addEventListener('change', update);
    window.addEventListener('popstate', update);
    return () => {
      changed.removeEventListener('change', update);
      window.removeEventListener('popstate', update);
    };
  }, []);
  const at = new URL(url, location.origin);
  return { path: at.pathname, query: at.searchParams };
}

const maxValue = 200; // characters; a node refuses a long address, which would break a reload

/** Changes parameters of the address. An empty value removes the parameter. */
export function withQuery(values: Record<string, string>): string {
  const query = new URLSearchParams(location.search);
  for (const [name, value] of Object.entries(values)) {
    if (value) query.set(name, value.slice(0, maxValue));
    else query.delete(name);
  }
  const text = query.toString();
  return location.pathname + (text && `?${text}`);
}

export const clusterLink = (name: string): string => `/ui/clusters/${encodeURIComponent(name)}`;
export const recoveryLink = (id: string): string => `/ui/recoveries/${encodeURIComponent(id)}`;

/** Follows clicks on links to pages of the UI. */
export function followLinks(): void {
  document.addEventListener('click', (event) => {
    const link = (event.target as Element).closest?.('a');
    const other = event.button !== 0 || event.metaKey || event.ctrlKey || event.shiftKey || event.altKey;
    if (!link || other || link.target || link.origin !== location.origin || !link.pathname.startsWith('/ui')) return;
    if (link.hash) return;
    event.preventDefault();
    navigate(link.pathname + link.search);
  });
}
