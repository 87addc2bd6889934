// The dialog of an action: what will change, the command line, and a button that names the result.
// It sends the ID of the plan that it shows, and does not change while the action runs.
import type { ComponentChildren, JSX } from 'preact';
import { useContext, useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { Acting, type Action } from './acting';
import { ApiError } from './api';
import { changes } from './live';
import type { Preview } from './preview';
import { Command, Status, prose } from './ui';
import type { ClusterStatus as Cluster, Refusal } from './types';

/** What each dialog about a cluster gets. */
export interface ActionProps extends Required<Omit<Action, 'cluster'>> {
  cluster: Cluster;
  status: Preview<Cluster>; // the preview of an action that has no dry run
  close: () => void;
}

/** What the second button does while an action runs. A single request cannot be taken back. */
type Exit = 'none' | 'stop' | 'close';

export interface Run {
  plan: string; // to send with the request
  signal: AbortSignal; // the person no longer waits
  report: (progress: ComponentChildren, exit: Exit) => void;
}

interface Props {
  title: string;
  label: string; // of the button
  command?: string;
  isTall?: boolean;
  caution?: ComponentChildren; // stays visible beside the button
  preview: Preview<unknown>;
  run?: (run: Run) => Promise<ComponentChildren>; // returns the result; absent: the action is not possible
  close: () => void;
  children?: ComponentChildren;
}

type Phase =
  | { is: 'open' }
  | { is: 'running'; progress?: ComponentChildren; exit: Exit }
  | { is: 'done'; result: ComponentChildren }
  | { is: 'failed'; error: unknown };

export function Dialog(props: Props): JSX.Element {
  const { preview, run, close } = props;
  const { isCurrent } = useContext(Acting);
  const [phase, setPhase] = useState<Phase>({ is: 'open' });
  const isLocked = phase.is === 'running' || phase.is === 'done';
  const shown = useRef(props);
  if (!isLocked) shown.current = props;
  const change = usePlanChange(shown.current.preview);
  const control = useRef<AbortController>(undefined);
  useEffect(() => () => control.current?.abort(), []);
  const hasPlan = !!preview.data && !preview.loading && !preview.error;
  const isReady = !!run && hasPlan && isCurrent && !isLocked && !change.isRecent;
  const exit = phase.is === 'running' && isCurrent ? phase.exit : 'close';
  const element = useModal();
  const second = useRef<HTMLButtonElement>(null);
  useEffect(() => {
    if (phase.is === 'done' || phase.is === 'failed') second.current?.focus();
  }, [phase.is]);

  const submit = async (event: Event): Promise<void> => {
    event.preventDefault();
    if (!isReady) return;
    const { signal } = (control.current = new AbortController());
    const report: Run['report'] = (progress, exit) => setPhase({ is: 'running', progress, exit });
    report(undefined, 'none');
    preview.hold(true);
    change.accept();
    try {
      setPhase({ is: 'done', result: await run({ plan: preview.data!.plan, signal, report }) });
    } catch (error) {
      setPhase({ is: 'failed', error });
      preview.hold(false);
    }
    changes.dispatchEvent(new Event('change')); // also for what no stream reports, such as a fix
  };
  const leave = (): void => {
    if (exit === 'stop') control.current?.abort();
    if (exit === 'close') close();
  };
  useBack(leave);
  const choose = (): void => {
    change.forget();
    setPhase({ is: 'open' });
  };
  // The browser sends "close" later. By then this dialog may be gone, and close() would end the next one.
  const closed = (): void => {
    if (!element.current?.isConnected) return;
    if (exit === 'close') close();
    else element.current.showModal(); // a page cannot refuse the second Escape
  };
  const {
    title,
    label,
    command,
    isTall,
    caution,
    children,
    preview: { loading, error },
  } = shown.current;
  const hasNoVerdict = !isCurrent || (phase.is === 'failed' && !change.hasChanged);
  return (
    <dialog
      ref={element}
      class={`${isTall ? 'is-tall' : ''} ${hasNoVerdict ? 'has-no-verdict' : ''}`}
      aria-labelledby="h-dialog"
      onCancel={(event) => {
        event.preventDefault();
        leave();
      }}
      onClose={closed}>
      <form method="dialog" onSubmit={submit}>
        <h2 id="h-dialog">{title}</h2>
        <div class="content">
          <fieldset disabled={isLocked} onChange={(event) => isChoice(event.target) && choose()}>
            {children}
          </fieldset>
          {command && (
            <div>
              <p class="muted">Equivalent command:</p>
              <Command>{command}</Command>
            </div>
          )}
        </div>
        <div class="outcome" role="status" tabIndex={0}>
          {!isCurrent && phase.is !== 'done' && (
            <p>
              <Status tone="unknown">This page has no current data.</Status>{' '}
              {phase.is === 'running' ? 'The change may have started.' : 'This plan may be old.'}
            </p>
          )}
          {phase.is === 'open' && caution}
          <Outcome key={phase.is} phase={phase} />
          {change.hasChanged && (
            <p>
              <Status tone="warn">The plan has changed.</Status> This dialog shows the new one.
            </p>
          )}
          {loading ? (
            <p class="muted">Checking…</p>
          ) : (
            error && !isSame(error, phase) && <Failure error={error} isDryRun />
          )}
        </div>
        <div class="end" onClickCapture={ignoreSecondClick}>
          <button type="button" ref={second} disabled={exit === 'none'} onClick={leave}>
            {exit === 'stop' ? 'Stop waiting' : phase.is === 'open' ? 'Cancel' : 'Close'}
          </button>
          <button type="submit" class="main" disabled={!isReady}>
            {label}
          </button>
        </div>
      </form>
    </dialog>
  );
}

const isChoice = (target: EventTarget | null): boolean => (target as HTMLInputElement).type !== 'text';

const isSame = (error: Error, phase: Phase): boolean =>
  phase.is === 'failed' && phase.error instanceof Error && phase.error.message === error.message;

/** The first click of a double click may have opened the dialog, or changed it. */
function ignoreSecondClick(event: MouseEvent): void {
  if (event.detail < 2) return;
  event.preventDefault();
  event.stopPropagation();
}

function useModal(): { current: HTMLDialogElement | null } {
  const element = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => {
    const dialog = element.current!;
    const before = document.activeElement as HTMLElement | null;
    dialog.showModal();
    return () => {
      if (dialog.open) dialog.close();
      (before?.isConnected ? before : document.getElementById('main'))?.focus({ preventScroll: !before?.isConnected });
    };
  }, []);
  return element;
}

/** Back leaves the dialog, and not the page behind it. */
function useBack(leave: () => void): void {
  useLayoutEffect(() => {
    const { navigation } = window as { navigation?: EventTarget }; // older browsers lack it
    const intercept = (event: Event & { navigationType?: string }): void => {
      if (event.navigationType !== 'traverse' || !event.cancelable) return;
      event.preventDefault();
      leave();
    };
    navigation?.addEventListener('navigate', intercept);
    return () => navigation?.removeEventListener('navigate', intercept);
  });
}

const readingTime = 1500; // a click in this time was meant for the old plan

/** Notices a plan that changes although the person has chosen nothing else. */
function usePlanChange({ data, error, loading }: Preview<unknown>): {
  hasChanged: boolean;
  isRecent: boolean;
  accept(): void; // the person has seen the present plan
  forget(): void; // the person has asked for another one
} {
  const seen = useRef<string>(undefined);
  const [count, setCount] = useState(0); // of the changes
  const [isRecent, setRecent] = useState(false);
  const plan = !error ? data?.plan : error instanceof ApiError && error.status === 409 ? 'refused' : undefined;
  useLayoutEffect(() => {
    if (loading || plan === undefined) return;
    if (seen.current !== undefined && seen.current !== plan) {
      setCount(count + 1);
      setRecent(true);
    }
    seen.current = plan;
  });
  useEffect(() => {
    const timer = setTimeout(() => setRecent(false), count && readingTime);
    return () => clearTimeout(timer);
  }, [count]);
  const accept = (): void => setCount(0);
  const forget = (): void => {
    seen.current = undefined;
    accept();
  };
  return { hasChanged: count > 0, isRecent, accept, forget };
}

function Outcome({ phase }: { phase: Phase }): JSX.Element | null {
  switch (phase.is) {
    case 'open':
      return null;
    case 'running':
      return (
        <div>
          <Status tone="info">Running…</Status> {phase.progress}
        </div>
      );
    case 'done':
      return <div class="act">{phase.result}</div>;
    case 'failed':
      return <Failure error={phase.error} />;
  }
}

function Failure({ error, isDryRun }: { error: unknown; isDryRun?: boolean }): JSX.Element {
  const message = error instanceof Error ? error.message : String(error);
  const { status, refusals = [] } = error instanceof ApiError ? error : {};
  const isRefused = !!status && status < 500;
  const isUnsure = status !== undefined && !isRefused && !isDryRun;
  const ofDryRun = isRefused ? 'This is not possible now.' : 'The plan could not be loaded.';
  return (
    <div>
      <Status tone="bad">{isDryRun ? ofDryRun : isRefused ? 'Refused. Nothing was changed.' : 'Failed.'}</Status>{' '}
      {refusals.length > 0 ? <Refusals list={refusals} /> : prose(message)}
      {isUnsure && <p>The change may have started. Check the cluster before you try again.</p>}
    </div>
  );
}

export const Refusals = ({ list }: { list: Refusal[] }): JSX.Element => (
  <ul class="refusals">
    {list.map((refusal, i) => (
      <li key={i}>
        {prose(refusal.message)} <span class="act">You:</span> {prose(refusal.remedy)}{' '}
        <span class="code">{refusal.rule}</span>
      </li>
    ))}
  </ul>
);

interface FieldProps {
  label: ComponentChildren;
  hint?: ComponentChildren;
  value: string;
  set(value: string): void;
}

export const Field = ({ label, hint, value, set }: FieldProps): JSX.Element => (
  <label class="field">
    <b>{label}</b> {hint && <span class="muted">{hint}</span>}
    <input type="text" autocomplete="off" value={value} onInput={(event) => set(event.currentTarget.value)} />
  </label>
);

export function Choice<T extends string>({
  legend,
  name,
  options,
  value,
  set,
}: {
  legend: string;
  name: string;
  value: T;
  set: (value: NoInfer<T>) => void;
  options: [NoInfer<T>, ComponentChildren][];
}): JSX.Element {
  return (
    <fieldset class="choices">
      <legend>{legend}</legend>
      {options.map(([option, label]) => (
        <label key={option}>
          <input
            type="radio"
            name={name}
            checked={option === value}
            autofocus={option === value}
            onChange={() => set(option)}
          />{' '}
          {label}
        </label>
      ))}
    </fieldset>
  );
}
