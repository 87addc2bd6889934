// Lag and commit time of the last hour, with the recoveries marked.
import type { JSX } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import uPlot from 'uplot';
import 'uplot/dist/uPlot.min.css';
import { get, now } from './api';
import { duration } from './format';
import { useLoad } from './load';
import type { RecoveryRecord as Recovery } from './types';
import { Missing, Section } from './ui';

const hour = 3600;

export function TrendSection({ name, recoveries }: { name: string; recoveries: Recovery[] }): JSX.Element {
  const trend = useLoad((signal) => get('/v1/clusters/{cluster}/trend', { path: { cluster: name }, signal }), [], {
    every: 15_000,
  });
  const lags = Object.entries(trend.data?.lags ?? {}).sort();
  const marks = recoveries
    .filter(({ intent }) => intent.kind !== 'suppressed')
    .map(({ intent }) => Date.parse(intent.at) / 1000)
    .filter((at) => at > now() / 1000 - hour);
  const note = `Measured by the current leader${marks.length > 0 ? '. ▼ marks a failover, a switchover or an outage.' : ''}`;
  return (
    <Section id="trend" title="Last hour" head={<span class="muted">{note}</span>}>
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

interface ChartProps {
  title: string;
  times: number[];
  lines: Line[];
  marks: number[]; // the times of the recoveries
  least: number; // the lowest end of the axis, in seconds
}

const inWords = (seconds: number | null): string =>
  seconds === null ? '–' : seconds > 0 && seconds < 1 ? `${+(seconds * 1000).toPrecision(2)} ms` : duration(seconds);

function useDarkMode(): boolean {
  const [isDark, setDark] = useState(false);
  useLayoutEffect(() => {
    const mode = matchMedia('(prefers-color-scheme: dark)');
    mode.onchange = () => setDark(mode.matches);
    setDark(mode.matches);
    return () => (mode.onchange = null);
  }, []);
  return isDark;
}

function Chart({ title, times, lines, marks, least }: ChartProps): JSX.Element {
  const box = useRef<HTMLDivElement>(null);
  const isDark = useDarkMode(); // a canvas does not follow the style sheet
  useLayoutEffect(() => {
    const style = getComputedStyle(box.current!);
    const color = (name: string): string => style.getPropertyValue(`--${name}`);
    const axis = { stroke: color('text-2'), grid: { stroke: color('line'), width: 1 }, ticks: { show: false } };
    const end = now() / 1000;
    const size = (): { width: number; height: number } => ({ width: box.current!.clientWidth, height: 150 });
    const plot = new uPlot(
      {
        ...size(),
        tzDate: (at) => uPlot.tzDate(new Date(at * 1000), 'Etc/UTC'),
        padding: [14, 18, 0, 0],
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
  }, [times, marks.join(), isDark]);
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

/** Draws a triangle for each time above the plot, so that it hides no data. */
function drawMarks(u: uPlot, marks: number[], color: string): void {
  const { ctx, bbox } = u;
  const size = 4 * devicePixelRatio;
  ctx.save();
  ctx.fillStyle = color;
  for (const at of marks) {
    const x = u.valToPos(at, 'x', true);
    ctx.beginPath();
    ctx.moveTo(x, bbox.top - size / 2);
    ctx.lineTo(x - size, bbox.top - 2.5 * size);
    ctx.lineTo(x + size, bbox.top - 2.5 * size);
    ctx.fill();
  }
  ctx.restore();
}
