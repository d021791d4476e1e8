// Line charts, by uPlot.
import uPlot from './uplot.js';
import {dateTime} from './format.js';
import {useLayoutEffect, useMemo, useRef, useState} from './hooks.js';
import {html} from './ui.js';

// These colours suit both themes.
const COLORS = ['#3b82f6', '#f59e0b', '#10b981', '#a855f7', '#ef4444', '#8492a6'];
const AXIS = {stroke: '#7d8799', font: '11px Inter, system-ui, sans-serif', ticks: {show: false}, grid: {stroke: '#8492a626', width: 1}};
const TIMES = [[365 * 86400e3, '{YYYY}'], [28 * 86400e3, '{MMM} {YYYY}'], [86400e3, '{MMM} {D}'], [60e3, '{HH}:{mm}'], [1, '{HH}:{mm}:{ss}']];
const BYTE_STEPS = Array.from({length: 50}, (_, power) => 2 ** power);
const WHOLE_STEPS = Array.from({length: 19}, (_, power) => [1, 2, 5].map(digit => digit * 10 ** power)).flat();

export const SERIES_MAX = COLORS.length;

/** uPlot draws only one of several points at the very end of an axis. */
const widened = (_, low, high) => [low - (high - low) / 1e6, high + (high - low) / 1e6];

/** Each series on top of those before it. The highest comes first, so that the others cover it. */
function stacked(series) {
  let sums = [];
  return series.map(({values}) => (sums = values.map((value, at) => value + (sums[at] ?? 0)))).reverse();
}

/**
 * x is in milliseconds unless there is a formatX. A series has a name and values: null is a gap in its line, and undefined is skipped.
 * The y axis includes 0, unless it isFitted.
 */
export function Chart({x, series, format, formatX, top, isFitted, isBytes, isStacked, isDiscrete, hasPoints = isDiscrete, height = 190}) {
  const box = useRef();
  const plot = useRef();
  const [pointed, setPointed] = useState(null);
  const data = useMemo(() => [x, ...(isStacked ? stacked(series) : series.map(({values}) => values))], [x, series]);
  const names = JSON.stringify(series.map(({name}) => name));
  useLayoutEffect(() => {
    const lines = series.map((_, at) => ({
      stroke: COLORS[at % COLORS.length],
      fill: isStacked ? COLORS[at] : series.length === 1 ? COLORS[0] + '1f' : undefined,
      width: isStacked ? 0 : 1.5,
      points: {show: !!hasPoints, size: 7},
    }));
    const range = (_, low, high) => [Math.min(0, low * 1.1), top ?? (high > 0 ? high * 1.1 : low < 0 ? 0 : isBytes ? 4 : 1)];
    const ticksX = isDiscrete ? {splits: x} : formatX && x.every(Number.isInteger) && {incrs: WHOLE_STEPS};
    plot.current = new uPlot({
      width: box.current.clientWidth,
      height,
      ms: 1,
      padding: [10, 20, 0, 0],
      legend: {show: false},
      cursor: {y: false, drag: {x: false}, ...(isStacked && {points: {show: false}})},
      scales: {x: {time: !formatX, range: widened}, y: isFitted ? {} : {range}},
      series: [{}, ...(isStacked ? lines.reverse() : lines)],
      axes: [
        {...AXIS, size: 28, space: 80, grid: {show: false}, values: formatX ? (_, ticks) => ticks.map(formatX) : TIMES, ...ticksX},
        {...AXIS, size: 56, ...(isBytes && {incrs: BYTE_STEPS}), values: (_, ticks) => ticks.map(format)},
      ],
      hooks: {setCursor: [({cursor}) => setPointed(cursor.idx)]},
    }, data, box.current);
    const observer = new ResizeObserver(([{contentRect}]) => plot.current.setSize({width: contentRect.width, height}));
    observer.observe(box.current);
    return () => {
      observer.disconnect();
      plot.current.destroy();
    };
  }, [names]);
  useLayoutEffect(() => plot.current.setData(data), [data]);
  const shown = pointed ?? (formatX ? null : x.length - 1);
  const valueShown = values => values.find((value, at) => value !== undefined && x[at] === x[shown]);
  return html`
    <div class="chart">
      <div ref=${box} role="img" aria-label=${series.map(({name}) => name).join(', ')} />
      <div class="legend">
        ${series.map(({name, values}, at) => html`
          <span><i style=${{background: COLORS[at % COLORS.length]}} />${name} ${shown !== null && html`<b>${format(valueShown(values))}</b>`}</span>`)}
        ${pointed != null && html`<span>at ${(formatX ?? dateTime)(x[pointed])}</span>`}
      </div>
    </div>`;
}
