// The frame of every page: navigation, answer, content.
import type { ComponentChildren, JSX } from 'preact';
import { remove } from './api';
import { AnswerBand, Connection } from './answer';
import { type Live, useFleet } from './live';
import { navigate } from './router';
import type { Availability as Answer, Session } from './types';
import { plural } from './format';
import { useSession } from './session';

const links: [string, string][] = [
  ['/ui/', 'Clusters'],
  ['/ui/history', 'History'],
  ['/ui/audit', 'Audit log'],
  ['/ui/stores', 'Stores'],
  ['/ui/doctor', 'Doctor'],
];

interface Props {
  nav: string; // the link of the navigation to which this page belongs
  live: Live<unknown>;
  answer: Answer | undefined;
  path?: ComponentChildren;
  advice?: ComponentChildren;
  button?: ComponentChildren;
  cluster?: string;
  nodes?: { name: string; api: string }[];
  brief?: boolean;
  children: ComponentChildren;
}

export function Page({ nav, live, children, ...answer }: Props): JSX.Element {
  const session = useSession();
  return (
    <>
      <a class="skip" href="#main">
        Go to the content
      </a>
      <header class="top">
        <div class="page">
          <a class="brand" href="/ui/">
            <svg viewBox="0 0 32 20" aria-hidden="true">
              <path
                fill-rule="evenodd"
                d="M1 3l7 5c6-7 18-7 23 2-5 9-17 9-23 2l-7 5 2-7zm23 4a1.5 1.5 0 100 3 1.5 1.5 0 000-3z"
              />
            </svg>
            Remora
          </a>
          <nav aria-label="Main">
            {links.map(([href, name]) => (
              <a
                key={href}
                href={href}
                aria-current={href !== nav ? undefined : location.pathname === nav ? 'page' : 'true'}>
                {name}
              </a>
            ))}
          </nav>
          <Connection live={live} />
          {session?.needed && session.name && <Logout session={session} />}
        </div>
      </header>
      <main id="main" tabIndex={-1}>
        <AnswerBand live={live} {...answer} />
        <div class={`page ${live.lost ? 'is-old' : ''}`}>{children}</div>
      </main>
    </>
  );
}

function Logout({ session }: { session: Session }): JSX.Element {
  const run = async (): Promise<void> => {
    await remove('/v1/session');
    navigate('/ui/login');
  };
  return (
    <button type="button" class="plain" onClick={run}>
      Log out <bdi>{session.name}</bdi>
    </button>
  );
}

/** A page about the whole fleet, except for the list of clusters. */
export function FleetPage({
  nav,
  title,
  children,
}: {
  nav: string;
  title: string;
  children: ComponentChildren;
}): JSX.Element {
  const live = useFleet();
  const paused = live.data?.clusters?.filter((row) => row.paused).length ?? 0;
  return (
    <Page
      brief
      nav={nav}
      live={live}
      answer={live.data?.availability}
      nodes={live.data?.nodes ?? []}
      path={
        <>
          <a href="/ui/">Clusters</a> / <b>{title}</b>
        </>
      }
      advice={paused ? `${plural(paused, 'cluster is', 'clusters are')} paused.` : 'No cluster has an outage.'}>
      {children}
    </Page>
  );
}
