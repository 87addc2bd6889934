// What an operator can do: the next step, and the ones after it.
import type { JSX } from 'preact';
import { AdviceButtons } from './advice';
import type { AdviceAction as Action } from './types';
import { Command, marked } from './ui';

/** The next step, unless the operator only has to wait. */
export const forOperator = (actions: Action[] = []): Action | undefined =>
  actions[0]?.kind === 'wait' ? undefined : actions[0];

export function Steps({ actions, cluster }: { actions: Action[]; cluster: string }): JSX.Element {
  const list = actions.filter((a, i) => actions.findIndex((o) => o.text === a.text && o.command === a.command) === i);
  return (
    <>
      {list.map(({ text, command, page, cost, progress }, i) => (
        <div key={text + command} class="step">
          <p>
            <span class="act">{i === 0 ? 'You:' : list[i - 1]!.kind === 'review_saved' ? 'Then:' : 'Otherwise:'}</span>{' '}
            {cost === 'can_lose_data' && <strong class="chip tone-bad">Can lose data</strong>}{' '}
            {marked(page ? `${text} See ${page}.` : text)}
          </p>
          {progress && <progress max={progress.total} value={progress.done} aria-label="Applied transactions" />}
          <div class="do">
            <AdviceButtons advice={list[i]!} cluster={cluster} />
            {command && <Command>{command}</Command>}
          </div>
        </div>
      ))}
    </>
  );
}
