// The actions of the UI, who may start them, and the buttons that open their dialogs.
import { createContext, type ComponentChildren, type JSX, type TargetedMouseEvent } from 'preact';
import { useContext } from 'preact/hooks';
import type { Route } from './api';

/** The least role for each request, such as "post /v1/pause". build.mjs takes it from the API. */
declare const ROLES: Record<string, string>;

type Request = `get ${Route<'get'>}` | `post ${Route<'post'>}` | `delete ${Route<'delete'>}`;

/** The request that each action sends. */
const requests = {
  switchover: 'post /v1/clusters/{cluster}/switchover',
  failover: 'post /v1/clusters/{cluster}/failover',
  cancel: 'post /v1/clusters/{cluster}/cancel',
  acknowledge: 'post /v1/clusters/{cluster}/acknowledge',
  pause: 'post /v1/clusters/{cluster}/pause',
  resume: 'post /v1/clusters/{cluster}/resume',
  pause_all: 'post /v1/pause',
  resume_all: 'post /v1/resume',
  manage: 'post /v1/clusters/{cluster}/manage',
  set_writable: 'post /v1/clusters/{cluster}/set-writable',
  publish: 'post /v1/clusters/{cluster}/kv',
  drain: 'post /v1/clusters/{cluster}/operations/drain',
  undrain: 'post /v1/clusters/{cluster}/operations/undrain',
  stop: 'post /v1/clusters/{cluster}/operations/move',
  start: 'post /v1/clusters/{cluster}/operations/move',
  attach: 'post /v1/clusters/{cluster}/operations/move',
  move: 'post /v1/clusters/{cluster}/operations/move',
  rejoin: 'post /v1/clusters/{cluster}/operations/rejoin',
  site_takeover: 'post /v1/clusters/{cluster}/operations/site_takeover',
  site_rejoin: 'post /v1/clusters/{cluster}/operations/site_rejoin',
  site_rebuild: 'post /v1/clusters/{cluster}/operations/site_rebuild',
  control: 'post /v1/clusters/{cluster}/operations/{id}/control',
  downtime: 'post /v1/clusters/{cluster}/downtime',
  confirm_data: 'post /v1/clusters/{cluster}/confirm-data',
  forget: 'delete /v1/clusters/{cluster}/servers/{server}',
  confirm_fenced: 'post /v1/nodes/{node}/confirm-fenced',
  fix: 'post /v1/doctor/fix',
} satisfies Record<string, Request>;

export interface Action {
  kind: keyof typeof requests;
  cluster?: string; // absent: the fleet
  subject?: string; // a server, a node, a recovery or an operation
  option?: string; // what the dialog has chosen when it opens
}

/** What a page offers to its buttons and dialogs. */
interface Acting {
  role: string; // empty until it is known
  isCurrent: boolean; // the node answers
  hasLeader: boolean; // without one, no action is possible
  open: (action: Action) => void;
}

export const Acting = createContext<Acting>({ role: '', isCurrent: false, hasLeader: false, open: () => undefined });

const ranks = ['read', 'operate', 'admin', 'sidecar']; // the last one is that of an API without login

/** Returns a function that tells whether the role of the user permits a request. */
export function usePermits(): (request: string) => boolean {
  const { role } = useContext(Acting);
  return (request) => ranks.indexOf(role) >= ranks.indexOf(ROLES[request] ?? 'admin');
}

/** Returns a function that opens the dialog of an action, if the role permits it. */
export function useAction(kind: Action['kind']): ((details: Omit<Action, 'kind'>) => void) | undefined {
  const { open } = useContext(Acting);
  return usePermits()(requests[kind]) ? (details) => open({ kind, ...details }) : undefined;
}

/** Opens the dialog of an action. A user whose role does not permit it gets no button. */
export function ActionButton({
  kind,
  children,
  ...details
}: Action & { children: ComponentChildren }): JSX.Element | undefined {
  const { isCurrent, hasLeader } = useContext(Acting);
  const open = useAction(kind);
  const click = (event: TargetedMouseEvent<HTMLButtonElement>): void => {
    event.currentTarget.closest<HTMLElement>('[popover]')?.hidePopover();
    open?.(details);
  };
  return (
    open && (
      <button type="button" disabled={!isCurrent || !hasLeader} onClick={click}>
        {children}…
      </button>
    )
  );
}
