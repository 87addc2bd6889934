// The table of clusters. Of a long list, only the visible rows are in the document.
import type { JSX } from 'preact';
import { useContext, useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { Acting } from './acting';
import { toneOf } from './answer';
import { capital, time } from './format';
import { clusterLink, recoveryLink } from './router';
import { levelOf } from './tiles';
import type { ClusterRow as Row } from './types';
import { Ago, Name, Status } from './ui';

const long = 100; // from this number of rows on, all rows have the same height
const margin = 10; // rows above and below the visible part

interface Part {
  from: number;
  to: number;
  height: number;
}

/** Which rows are visible, and how high one is. */
function useVisible(count: number): [Part, { current: HTMLTableSectionElement | null }] {
  const body = useRef<HTMLTableSectionElement>(null);
  const [part, setPart] = useState<Part>({ from: 0, to: 60, height: 37 });
  const update = (): void => {
    if (!body.current || count < long) return;
    const row = body.current.querySelector('tr[data-row]');
    const height = row?.getBoundingClientRect().height || part.height;
    const top = -body.current.getBoundingClientRect().top;
    const from = Math.max(0, Math.min(count - 1, Math.floor(top / height)) - margin);
    const to = Math.min(count, Math.ceil((top + window.innerHeight) / height) + margin);
    setPart((old) => (old.from === from && old.to === to && old.height === height ? old : { from, to, height }));
  };
  useLayoutEffect(update, [count]);
  useEffect(() => {
    if (count < long) return;
    const options = { passive: true };
    window.addEventListener('scroll', update, options);
    window.addEventListener('resize', update, options);
    return () => {
      window.removeEventListener('scroll', update);
      window.removeEventListener('resize', update);
    };
  }, [count]);
  return [count < long ? { from: 0, to: count, height: 0 } : part, body];
}

const Space = ({ rows, height }: { rows: number; height: number }): JSX.Element | null =>
  rows > 0 && height > 0 ? (
    <tr class="space" aria-hidden="true">
      <td colSpan={8} style={{ height: `${rows * height}px` }} />
    </tr>
  ) : null;

export function ClusterTable({ rows }: { rows: Row[] }): JSX.Element {
  const [{ from, to, height }, body] = useVisible(rows.length);
  return (
    <table class={`clusters ${rows.length < long ? '' : 'is-long'}`} aria-rowcount={rows.length + 1}>
      <thead>
        <tr>
          <th>Cluster</th>
          <th>Can clients write?</th>
          <th>Automatic failover</th>
          <th>State</th>
          <th>Primary</th>
          <th class="num">Replicas</th>
          <th class="num">Proxies</th>
          <th>Primary changed</th>
        </tr>
      </thead>
      <tbody ref={body}>
        <Space rows={from} height={height} />
        {rows.slice(from, to).map((row, i) => (
          <ClusterRow key={row.name} row={row} index={from + i + 2} />
        ))}
        <Space rows={rows.length - to} height={height} />
      </tbody>
    </table>
  );
}

const words: Record<string, string> = {
  yes: 'Yes',
  standby: 'Standby',
  partly: 'Not all',
  no: 'No',
  unknown: 'Not known',
};

function ClusterRow({ row, index }: { row: Row; index: number }): JSX.Element {
  const tone = row.availability.has_no_reader ? 'bad' : toneOf(row.availability);
  const [level, readiness] = levelOf(row, useContext(Acting).hasLeader);
  const quiet = row.state === 'Healthy' && !row.paused && !row.observed && !row.activity;
  return (
    <tr data-row aria-rowindex={index}>
      <td class="name">
        <a href={clusterLink(row.name)}>
          <Name>{row.name}</Name>
        </a>
      </td>
      <td class="writes">
        <span class="narrow muted">Writes: </span>
        <Status tone={tone}>
          {words[row.availability.possible] ?? 'Not known'}
          {row.availability.has_no_reader && ', no reads'}
        </Status>
      </td>
      <td class="ready" title={row.readiness.message}>
        <span class="narrow muted">Failover: </span>
        <Status tone={level}>{readiness}</Status>
        {row.alone_since && ` · alone since ${time(row.alone_since)}\u00a0UTC`}
      </td>
      <td class={`state ${quiet ? 'muted' : ''}`}>
        <div>
          <State row={row} />
        </div>
      </td>
      <td class="primary">
        <div>
          {row.primary ? <Name>{row.primary}</Name> : <span class="muted">none</span>}
          {row.data_center && <small class="muted">{row.data_center}</small>}
        </div>
      </td>
      <td class="num reps">
        <Of count={row.replicas} />
      </td>
      <td class="num prox">
        <Of count={row.proxies} />
      </td>
      <td class="last">
        <Last row={row} />
      </td>
    </tr>
  );
}

function Of({ count }: { count: { total: number; running?: number; current?: number } | undefined }): JSX.Element {
  if (!count?.total) return <span class="muted">–</span>;
  const good = count.running ?? count.current ?? 0;
  const text = `${good} of ${count.total}`;
  return good < count.total ? <b>{text}</b> : <>{text}</>;
}

const states: Record<string, string> = {
  Healthy: 'Healthy',
  NotReady: 'A failover would not work',
  Degraded: 'Degraded',
  Maintenance: 'Planned work',
  SwitchingOver: 'Switching over',
  FailingOver: 'Failing over',
  WriterDown: 'The primary has failed',
  WritesBlocked: 'Writes are blocked',
  Unadopted: 'Remora has not found the primary yet',
  Unknown: 'Not known',
};

function State({ row }: { row: Row }): JSX.Element {
  const summary = row.activity || row.summary || row.availability.cause || row.state;
  const text = states[summary] ?? summary; // a summary can be the name of the state
  const { paused } = row;
  return (
    <>
      {paused && (
        <>
          <Status tone="paused">Paused</Status>
          {paused.by && (
            <>
              {' '}
              by <Name>{paused.by}</Name>
            </>
          )}
          {paused.until && <> until {time(paused.until)}&nbsp;UTC</>}
          {paused.reason && (
            <>
              : <Name>{paused.reason}</Name>
            </>
          )}{' '}
        </>
      )}
      {row.observed && !paused && (
        <>
          <Status tone="paused">Observed only</Status>{' '}
        </>
      )}
      {((!paused && !row.observed) || row.state !== 'Healthy') && (
        <>
          {paused && '· '}
          {capital(text.replace(/\.$/, ''))}
        </>
      )}
    </>
  );
}

function Last({ row }: { row: Row }): JSX.Element {
  if (!row.last) return <span class="muted">no change yet</span>;
  const kind = capital(row.last.kind);
  return (
    <a class="quiet" href={recoveryLink(row.last.id)}>
      {kind}, <Ago at={row.last.at} />
      {row.last.kind === 'failover' && row.last.lost && (
        <small class={row.last.has_loss ? 'st bad' : ''}>Lost: {row.last.lost.replace(/ \(.*/, '')}</small>
      )}
    </a>
  );
}
