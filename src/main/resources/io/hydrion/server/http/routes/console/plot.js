// The chart for the result of a query: lines over time or numbers, and otherwise bars.
import {preview} from './bytes.js';
import {Chart, SERIES_MAX} from './chart.js';
import {compact, counted} from './format.js';
import {gridColumns, isNumber, valueOf} from './results.js';
import {Empty, html, Table} from './ui.js';

const BARS_MAX = 50;
const DAY_MILLIS = 86400e3;

const number = cell => (cell === null || !Number.isFinite(Number(cell)) ? null : Number(cell));
const labelOf = (row, columns, types) => columns.map(at => (row[at] === null ? 'NULL' : preview(valueOf(row[at], types[at]), Infinity))).join(', ');

/** How a column of this type becomes the x axis; undefined if it cannot. */
function axisOf(type) {
  if (type === 'DATE') {
    return {parse: date => Date.parse(date) / DAY_MILLIS, format: days => new Date(days * DAY_MILLIS).toJSON()?.slice(0, 10)};
  } else if (type.startsWith('TIMESTAMP')) {
    return {parse: time => Date.parse(time.replace(/[+-]\d\d$/, '$&:00'))};
  }
  return isNumber(type) ? {parse: Number, format: x => x.toLocaleString('en', {useGrouping: 'min2', maximumSignificantDigits: 15})} : undefined;
}

const xOf = ([cell], axis) => (cell === null ? NaN : axis.parse(cell));

/**
 * Splits the columns into keys, which say what a row is about, and measures, which are drawn. The keys are the first column and those
 * without numbers. While they do not tell the rows apart, so are the next whole numbers, such as the month in (year, month, total).
 */
function rolesOf(types, rows) {
  const columns = [...types.keys()];
  const measures = columns.filter(at => at > 0 && isNumber(types[at]));
  const keys = () => columns.filter(at => !measures.includes(at));
  const areDistinct = some => new Set(rows.map(row => labelOf(row, some, types))).size === rows.length;
  while (measures.length > 1 && !areDistinct(keys()) && rows.every(row => Number.isInteger(Number(row[measures[0]])))) {
    measures.shift();
  }
  return {keys: keys(), measures};
}

/** Bars start at zero, and negative ones point to the left. */
function Bars({names, types, rows, keys, measures}) {
  const grid = gridColumns(names, types, rows);
  const bars = at => {
    const values = rows.slice(0, BARS_MAX).map(row => number(row[at]));
    const [low, high] = [Math.min(0, ...values), Math.max(0, ...values)];
    const share = length => `${(100 * length) / (high - low || 1)}%`;
    const bar = value => html`<div class=${value < 0 ? 'negative' : ''} style=${{marginLeft: share(Math.min(0, value) - low), width: share(Math.abs(value))}} />`;
    return [{title: preview(names[at]), kind: 'number tight', cell: grid[at].cell}, {kind: 'bar', cell: row => bar(number(row[at]))}];
  };
  return html`<${Table} rows=${rows} max=${BARS_MAX} columns=${[...keys.map(at => ({...grid[at], title: preview(names[at])})), ...measures.flatMap(bars)]} />`;
}

/** A line for each measure in each group. The groups are the values of the keys after the first. */
function Lines({names, types, rows, keys, measures, groups, axis}) {
  const points = rows.map(row => ({row, x: xOf(row, axis), group: labelOf(row, keys.slice(1), types)}))
    .filter(({x}) => Number.isFinite(x)).sort((a, b) => a.x - b.x);
  const series = groups.flatMap(group => measures.map(at => ({
    name: [preview(names[at]), group].filter(Boolean).join(': '),
    values: points.map(point => (point.group === group ? number(point.row[at]) : undefined)),
  })));
  return html`
    <${Chart} height=${300} x=${points.map(({x}) => x)} series=${series} format=${compact} formatX=${axis.format} hasPoints=${points.length <= BARS_MAX} />
    ${points.length < rows.length && html`<footer>Not drawn: ${counted(rows.length - points.length, 'row')} without ${preview(names[0])}.</footer>`}`;
}

export function Plot({names, types, rows}) {
  const {keys, measures} = rolesOf(types, rows);
  if (measures.length === 0) {
    return html`<${Empty} title="Nothing to draw">A chart takes its labels from the first column, and needs another with numbers.<//>`;
  }
  const axis = axisOf(types[0]);
  const groups = [...new Set(rows.map(row => labelOf(row, keys.slice(1), types)))];
  const places = new Set(axis && rows.map(row => xOf(row, axis)).filter(Number.isFinite));
  const View = places.size > 1 && groups.length * measures.length <= SERIES_MAX ? Lines : Bars;
  return html`<${View} ...${{names, types, rows, keys, measures, groups, axis}} />`;
}
