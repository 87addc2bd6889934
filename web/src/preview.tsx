// What a dialog shows before an action: a dry run, or the state on which the effect depends.
import { createContext, type ComponentChildren, type JSX } from 'preact';
import { useContext } from 'preact/hooks';
import { type Planned, preview } from './api';
import { type Loaded, useLoad } from './load';
import type { Fleet, Step } from './types';
import { type Tone, marked, prose } from './ui';

export type Preview<T> = Loaded<Planned<T> | undefined>;

/** Changes with everything about the cluster of a dialog that can change a plan. */
export const Situation = createContext('');

/** Keeps a dry run current. It reads the servers, so it does not follow each event of the stream. */
export function useDryRun<T>(
  load: (signal: AbortSignal) => Promise<Planned<T> | undefined>,
  choices: unknown[],
  every = 10_000,
): Preview<T> {
  return useLoad(load, choices, { every, on: useContext(Situation) });
}

export const useFleetPreview = (): Preview<Fleet> =>
  useLoad((signal) => preview('get', '/v1/fleet', { signal }), [], { every: 5000, followsStream: true });

/** The reply of a preview, unless it is old. */
export const replyOf = <T,>({ data, error, loading }: Preview<T>): T | undefined =>
  loading || error ? undefined : data?.reply;

export const Verdict = ({ tone, children }: { tone: Tone; children: ComponentChildren }): JSX.Element => (
  <h3 class={`verdict st ${tone}`}>Dry run: {children}</h3>
);

export const PlanSteps = ({ steps }: { steps: Step[] }): JSX.Element => (
  <ol class="steps">
    {steps.map((step, i) => (
      <li key={i}>{prose(step.reason)}</li>
    ))}
  </ol>
);

interface WarningsProps {
  list: string[] | null | undefined;
  isVerbatim?: boolean; // they begin with a name, whose case must stay
}

export const Warnings = ({ list, isVerbatim }: WarningsProps): JSX.Element => (
  <>
    {list?.map((text) => (
      <p key={text} class="warning">
        <span class="chip tone-warn">Warning</span> {isVerbatim ? marked(text) : prose(text)}
      </p>
    ))}
  </>
);
