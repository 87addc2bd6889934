// Lag and commit time of the last hour, with the recoveries marked.
import type { JSX } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import uPlot from 'uplot';
import 'uplot/dist/uPlot.min.css';
import { clusterPath, get, now } from './api';
import { capital, duration } from './format';
import type { RecoveryRecord as Recovery, Trend } from './types';
import { Missing, Section, useLoad } from './ui';

const hour = 3600;

export function TrendSection({ name, recoveries }: { name: string; recoveries: Recovery[] }): JSX.Element {
  const trend = useLoad((signal) => get<Trend>(clusterPath(name, 'trend'), signal), []);
  useEffect(() => {
    const timer = setInterval(() => !document.hidden && trend.reload(), 15_000);
    return () => clearInterval(timer);
  }, []);
  const lags = Object.entries(trend.data?.lags ?? {}).sort();
  const marks = recoveries
    .filter(({ intent }) => intent.kind !== 'suppressed')
    .map(({ intent }): Mark => [Date.parse(intent.at) / 1000, capital(intent.kind)]);
  return (
    <Section id="trend" title="Last hour" head={<span class="muted">Measured by the current leader</span>}>
      <Missing from={trend} what="The measurements" />
      {trend.data && (
        <div class="two">
          <Chart title="Replica lag" times={trend.data.times ?? []} lines={lags as Line[]} marks={marks} least={1} />
          <Chart
            title="Commit time"
            times={trend.data.times ?? []}
            lines={[['Heartbeat on the primary', trend.data.commit] as Line]}
            marks={marks}
            least={0.01}
          />
        </div>
      )}
    </Section>
  );
}

type Line = [label: string, seconds: (number | null)[]];
type Mark = [at: number, label: string];

interface ChartProps {
  title: string;
  times: number[];
  lines: Line[];
  marks: Mark[];
  least: number; // the lowest end of the axis, in seconds
}

const inWords = (seconds: number | null): string =>
  seconds === null ? '–' : seconds > 0 && seconds < 1 ? `${+(seconds * 1000).toPrecision(2)} ms` : duration(seconds);

function Chart({ title, times, lines, marks, least }: ChartProps): JSX.Element {
  const box = useRef<HTMLDivElement>(null);
  useEffect(() => {
    const style = getComputedStyle(box.current!);
    const color = (name: string): string => style.getPropertyValue(`--${name}`);
    const axis = { stroke: color('text-2'), grid: { stroke: color('line'), width: 1 }, ticks: { show: false } };
    const end = now() / 1000;
    const size = (): { width: number; height: number } => ({ width: box.current!.clientWidth, height: 150 });
    const plot = new uPlot(
      {
        ...size(),
        tzDate: (at) => uPlot.tzDate(new Date(at * 1000), 'Etc/UTC'),
        cursor: { drag: { x: false, y: false } },
        scales: { x: { range: [end - hour, end] }, y: { range: (_, __, max) => [0, Math.max(least, max * 1.1)] } },
        axes: [
          { ...axis, values: '{HH}:{mm}', size: 28, space: 70 },
          { ...axis, values: (_, ticks) => ticks.map(inWords), size: 64, space: 32 },
        ],
        series: [
          { label: 'UTC', value: '{HH}:{mm}:{ss}' },
          ...lines.map(([label], i): uPlot.Series => {
            const stroke = color(['accent', 'ok', 'warn', 'text-2'][i % 4]!);
            return { label, stroke, width: 2, dash: i % 2 ? [6, 4] : [], value: (_, value) => inWords(value) };
          }),
        ],
        hooks: { draw: [(u) => drawMarks(u, marks, color('bad'))] },
      },
      [times, ...lines.map(([, values]) => values)],
      box.current!,
    );
    const observer = new ResizeObserver(() => plot.setSize(size()));
    observer.observe(box.current!);
    return () => {
      observer.disconnect();
      plot.destroy();
    };
  }, [times, marks.join()]);
  const values = lines.flatMap(([, list]) => list.filter((value) => value !== null));
  return (
    <figure class="chart">
      <figcaption>
        <b>{title}</b>{' '}
        <span class="muted">{values.length ? `at most ${inWords(Math.max(...values))}` : 'not measured'}</span>
      </figcaption>
      <div ref={box} />
    </figure>
  );
}

function drawMarks(u: uPlot, marks: Mark[], color: string): void {
  const { ctx, bbox } = u;
  ctx.save();
  ctx.fillStyle = color;
  ctx.textAlign = 'right';
  ctx.textBaseline = 'top';
  const gap = 4 * devicePixelRatio;
  const freeUpTo = [Infinity, Infinity, Infinity]; // in each row of labels, which fills from the right
  for (const [at, label] of [...marks].sort(([a], [b]) => b - a)) {
    const x = u.valToPos(at, 'x', true);
    if (x < bbox.left) break;
    ctx.fillRect(x, bbox.top, devicePixelRatio, bbox.height);
    const left = x - gap - ctx.measureText(label).width;
    const row = freeUpTo.findIndex((end) => x <= end);
    if (row < 0 || left < bbox.left) continue; // the line stays without a label
    ctx.fillText(label, x - gap, bbox.top + row * 14 * devicePixelRatio);
    freeUpTo[row] = left - gap;
  }
  ctx.restore();
}
