/** Lines of the history. The legend has the last values, or those under the pointer, which all plots share. */
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import uPlot from 'uplot';
import { time } from '../format.ts';
import { useShared } from '../state/shared.ts';
import { isDark } from '../state/theme.ts';
import { Card } from './layout.tsx';

/** Null leaves a gap in its line. */
type Sample<Name extends string> = Record<Name, number | null> & { timeMs: number };

export interface PlotSpec<Name extends string = string> {
  title: string;
  lines: [name: Name, label: string][];
  format: (value: number) => string;
  /** The axis reaches at least this, so that noise looks like noise. */
  topMin: number;
  isBytes?: boolean;
  isLarge?: boolean;
  /** The lines are averages over some samples. The legend has single ones. */
  isSmoothed?: boolean;
}

const spanSecondsMin = 60;
const smoothedSamples = 5;
const binarySteps = Array.from({ length: 50 }, (_, power) => 2 ** power);
const wholeSteps = Array.from({ length: 12 }, (_, power) =>
  [1, 2, 5].map((step) => step * 10 ** power),
).flat();

export function Plot<Name extends string>({
  spec,
  samples,
}: {
  spec: PlotSpec<Name>;
  samples: Sample<Name>[];
}) {
  const [pointed, setPointed] = useState<number | undefined>(undefined);
  const box = usePlot(spec, samples, setPointed);
  const shown = samples.at(pointed ?? -1);
  const textOf = (value: number | null = null) => (value === null ? '–' : spec.format(value));
  const legend = spec.lines.map(([name, label], i) => (
    <span key={name} class={label && `legend line-${i}`}>
      {label} <b>{textOf(shown?.[name])}</b>
    </span>
  ));
  const highest = Math.max(
    0,
    ...spec.lines.flatMap(([name]) => samples.map((sample) => sample[name] ?? 0)),
  );
  return (
    <div class={spec.isLarge ? 'plot large' : 'plot'}>
      <Card
        title={spec.title}
        tools={
          <>
            {pointed !== undefined && <small>{time(shown?.timeMs)}</small>}
            {legend}
          </>
        }
      >
        <div ref={box} role="img" aria-label={`${spec.title}: at most ${spec.format(highest)}`} />
      </Card>
    </div>
  );
}

function usePlot<Name extends string>(
  spec: PlotSpec<Name>,
  samples: Sample<Name>[],
  onPoint: (index: number | undefined) => void,
) {
  const box = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot>(null);
  const dark = useShared(isDark);
  useLayoutEffect(() => {
    const element = box.current!;
    const size = () => ({ width: element.clientWidth, height: element.clientHeight });
    const hooks = { setCursor: [({ cursor }: uPlot) => onPoint(cursor.idx ?? undefined)] };
    const made = new uPlot(
      { ...optionsOf(spec), ...size(), hooks },
      dataOf(spec, samples),
      element,
    );
    const observer = new ResizeObserver(() => made.setSize(size()));
    observer.observe(element);
    plot.current = made;
    return () => {
      observer.disconnect();
      made.destroy();
    };
  }, [dark]);
  useLayoutEffect(() => plot.current?.setData(dataOf(spec, samples)), [samples]);
  return box;
}

function dataOf<Name extends string>(
  { lines, isSmoothed }: PlotSpec<Name>,
  samples: Sample<Name>[],
): uPlot.AlignedData {
  const seconds = samples.map(({ timeMs }) => timeMs / 1000);
  const values = lines.map(([name]) => samples.map((sample): number | null => sample[name]));
  return [seconds, ...(isSmoothed ? values.map(smoothed) : values)];
}

function smoothed(values: (number | null)[]): number[] {
  return values.map((_, at) => {
    const some = values.slice(Math.max(0, at + 1 - smoothedSamples), at + 1);
    return some.reduce<number>((sum, value) => sum + (value ?? 0), 0) / some.length;
  });
}

const color = (name: string): string =>
  getComputedStyle(document.documentElement).getPropertyValue(`--${name}`).trim();

function optionsOf(spec: PlotSpec): Omit<uPlot.Options, 'width' | 'height'> {
  const strokes = spec.lines.map((_, i) => color(`line-${i}`));
  return {
    legend: { show: false },
    padding: [8, 26, 0, 0],
    cursor: { y: false, sync: { key: 'history' }, drag: { x: false, y: false } },
    scales: {
      x: { range: ({ data }) => timeRange(data[0]) },
      y: { range: (_plot, _min, max) => [0, Math.max(spec.topMin, max * 1.1)] },
    },
    axes: axesOf(spec),
    series: [
      {},
      ...strokes.map((stroke) => ({
        stroke,
        fill: `${stroke}1a`,
        width: 1.5,
        points: { show: false },
      })),
    ],
  };
}

function timeRange(seconds: ArrayLike<number>): uPlot.Range.MinMax {
  const last = seconds[seconds.length - 1] ?? Date.now() / 1000;
  return [Math.min(seconds[0] ?? last, last - spanSecondsMin), last];
}

function axesOf({ format, isBytes }: PlotSpec): uPlot.Axis[] {
  const axis = { stroke: color('muted'), font: `11px ${color('font')}`, ticks: { show: false } };
  const clock = (seconds: number, step: number) =>
    new Date(seconds * 1000).toTimeString().slice(0, step < 60 ? 8 : 5);
  return [
    {
      ...axis,
      size: 26,
      space: 75,
      grid: { show: false },
      values: (_plot, ticks, _axis, _space, step) => ticks.map((tick) => clock(tick, step)),
    },
    {
      ...axis,
      size: 62,
      space: 24,
      grid: { stroke: color('border'), width: 1 },
      incrs: isBytes ? binarySteps : wholeSteps,
      values: (_plot, ticks) => ticks.map(format),
    },
  ];
}
