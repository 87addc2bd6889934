// The frame of every page: navigation, banner, content, and the dialog of an action.
import type { ComponentChildren, JSX } from 'preact';
import { useState } from 'preact/hooks';
import { Acting, type Action } from './acting';
import { ActionHost } from './action_host';
import { Banner, Connection } from './answer';
import { remove } from './api';
import { type Live, type Overview, clustersOf, forgetData, useFleet } from './live';
import { pausesOf } from './notices';
import { navigate } from './router';
import type { Session } from './types';
import { useSession } from './session';
import { Quotes, Status } from './ui';

const links: [string, string][] = [
  ['/ui/', 'Clusters'],
  ['/ui/history', 'History'],
  ['/ui/audit', 'Audit log'],
  ['/ui/stores', 'Stores'],
  ['/ui/doctor', 'Doctor'],
];

interface Props {
  nav: string; // the link of the navigation to which this page belongs
  live: Live<Overview>;
  path?: ComponentChildren; // where this page is
  children: ComponentChildren;
}

export function Page({ nav, live, path, children }: Props): JSX.Element {
  const session = useSession();
  const [action, open] = useState<Action>();
  const hasLeader = !live.data?.availability.has_no_leader;
  return (
    <Acting.Provider value={{ role: session?.role ?? '', isCurrent: live.isCurrent, hasLeader, open }}>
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
        <Quotes.Provider value={reasonsIn(live.data)}>
          <Banner live={live} path={path} />
          <div class={`page ${live.isCurrent ? '' : 'is-old'}`}>{children}</div>
          {action && <ActionHost key={action} action={action} close={() => open(undefined)} />}
        </Quotes.Provider>
      </main>
    </Acting.Provider>
  );
}

/** The reasons that people have given. Findings and refusals quote them. */
function reasonsIn(data: Overview | undefined): string[] {
  const pauses = clustersOf(data).flatMap(({ paused }) => pausesOf(paused));
  const work = data && 'name' in data ? [...(data.downtimes ?? []), ...(data.operations ?? [])] : [];
  return [...pauses, ...work].map(({ reason = '' }) => reason).filter((reason) => reason.includes('`'));
}

function Logout({ session }: { session: Session }): JSX.Element {
  const [hasFailed, setFailed] = useState(false);
  const run = async (): Promise<void> => {
    try {
      await remove('/v1/session', {});
    } catch {
      return setFailed(true);
    }
    forgetData();
    navigate('/ui/login');
  };
  return (
    <>
      {hasFailed && (
        <span role="alert">
          <Status tone="bad">You are still logged in, because the node did not answer.</Status>
        </span>
      )}
      <button type="button" class="plain" onClick={run}>
        Log out <bdi>{session.name}</bdi>
      </button>
    </>
  );
}

export const Path = ({ title }: { title: ComponentChildren }): JSX.Element => (
  <>
    <a href="/ui/">Clusters</a> / <b>{title}</b>
  </>
);

/** A page about the whole fleet that does not need the list of clusters. */
export const FleetPage = ({ nav, title, children }: Omit<Props, 'live'> & { title: string }): JSX.Element => (
  <Page nav={nav} live={useFleet()} path={<Path title={title} />}>
    {children}
  </Page>
);
