// The dialog of an action: what will change, the command line, and a button that names the result.
import type { ComponentChildren, JSX } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { ApiError } from './api';
import { Command, Status, prose } from './ui';
import type { Refusal } from './types';

interface Props {
  title: ComponentChildren;
  close(): void;
  command?: string;
  label: ComponentChildren; // of the button
  ready?: boolean; // false: the action is not possible
  run(): Promise<ComponentChildren | void>; // a returned text is shown instead of closing the dialog
  children: ComponentChildren;
}

export function Dialog({ title, close, command, label, ready = true, run, children }: Props): JSX.Element {
  const element = useRef<HTMLDialogElement>(null);
  const [state, setState] = useState<{ busy?: boolean; error?: unknown; done?: ComponentChildren }>({});
  useEffect(() => {
    const dialog = element.current!;
    const before = document.activeElement as HTMLElement | null;
    dialog.showModal();
    return () => {
      if (dialog.open) dialog.close();
      before?.focus?.();
    };
  }, []);
  const submit = async (event: Event): Promise<void> => {
    event.preventDefault();
    if (!ready || state.busy) return;
    setState({ busy: true });
    try {
      const done = await run();
      if (done) setState({ done });
      else close();
    } catch (error) {
      setState({ error });
    }
  };
  // The browser sends "close" later. By then this dialog may be gone, and close() would end the next one.
  const closed = (event: Event): void => {
    if ((event.target as Element).isConnected) close();
  };
  return (
    <dialog ref={element} aria-labelledby="h-dialog" onCancel={close} onClose={closed}>
      <form method="dialog" onSubmit={submit}>
        <h2 id="h-dialog">{title}</h2>
        {state.done ? <div role="status">{state.done}</div> : children}
        {!state.done && command && (
          <div>
            <p class="muted">Equivalent command:</p>
            <Command>{command}</Command>
          </div>
        )}
        {state.error !== undefined && (
          <div role="alert">
            <Failure error={state.error} />
          </div>
        )}
        <div class="end">
          <button type="button" onClick={close}>
            {state.done ? 'Close' : 'Cancel'}
          </button>
          {!state.done && (
            <button type="submit" class="main" disabled={!ready || state.busy}>
              {state.busy ? 'Running…' : label}
            </button>
          )}
        </div>
      </form>
    </dialog>
  );
}

export function Failure({ error }: { error: unknown }): JSX.Element {
  const message = error instanceof Error ? error.message : String(error);
  const refusals = error instanceof ApiError ? error.refusals : [];
  const unsure = error instanceof ApiError && (error.status === 0 || error.status === 500);
  return (
    <>
      <Status tone="bad">
        {error instanceof ApiError && error.status === 409 ? 'Refused. Nothing was changed.' : 'Failed.'}
      </Status>{' '}
      {refusals.length > 0 ? <Refusals list={refusals} /> : prose(message)}
      {unsure && <p>The change may have started. Check the cluster before you try again.</p>}
    </>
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
