// Results in a grid, and as files.
import {decode, escaped, preview, toArray, utf8} from './bytes.js';
import {decimal, denoised, float, rounder} from './format.js';
import {useAction} from './hooks.js';
import {html, Icon} from './ui.js';

const CELL_BYTES = 1000;

export const isNumber = type => /^(I\d|F\d|DECIMAL|NUMERIC)/.test(type);

const isFloat = type => /^F\d/.test(type);

/** The value of a cell that is not NULL. A NUMERIC may arrive as an integer or as a string. */
export const valueOf = (cell, type) => (type === 'BOOL' ? !!cell : isFloat(type) ? float(cell) : cell);

/** The columns of a Table for the reply to a query. A cell's tooltip has what is rounded or cut off. */
export const gridColumns = (names, types, rows) => names.map((name, at) => {
  const type = types[at];
  const whole = cell => preview(valueOf(cell, type), isNumber(type) ? Infinity : CELL_BYTES);
  const show = isFloat(type) ? rounder(rows.map(row => row[at])) : isNumber(type) ? cell => decimal(whole(cell)) : whole;
  return {
    title: html`${preview(name)} <small>${type}</small>`,
    kind: isNumber(type) ? 'number' : 'line',
    cell: ({[at]: cell}) => (cell === null ? html`<i>NULL</i>` : html`<span title=${whole(cell)}>${show(cell)}</span>`),
  };
});

/** Puts an apostrophe before a text that a spreadsheet would run as a formula. */
const inert = text => (/^\s*[=+\-@]/.test(text) && !/^[-+]((\d+\.?\d*|\.\d+)(e[-+]?\d+)?|inf|infinity)$/i.test(text) ? `'${text}` : text);

/** As in RFC 4180. Some spreadsheets also split at semicolons and tabs. */
const quoted = text => (/^$|[",;\t\r\n]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text);

/** NULL is an empty field, and an empty string is in quotes. */
const csvCell = cell => (cell === null ? '' : quoted(inert(String(cell))));
const csv = rows => rows.map(row => `${row.map(csvCell).join(',')}\r\n`).join('');

/** JSON has no bytes, so what is not UTF-8 gets the console's escapes. */
const json = value => (Array.isArray(value) ? `[${value.map(json).join(',')}]`
  : typeof value === 'string' ? utf8(JSON.stringify(decode(value) ?? escaped(value)))
  : value instanceof Error ? utf8(JSON.stringify({error: value.message})) : String(value));

/** The files for the reply to a query. CSV is for spreadsheets, so it drops the rounding errors of floats. */
export function tableFiles([names, types, rows]) {
  const typed = row => row.map((cell, at) => (cell === null ? null : valueOf(cell, types[at])));
  const keys = names.map((name, at) => json(names.indexOf(name) === at ? name : `${name}_${at + 1}`));
  const member = (cell, at) => `${keys[at]}:${isNumber(types[at]) && /^-?\d/.test(cell) ? cell : json(cell)}`; // inf and nan are strings
  return {
    csv: () => csv([names, ...rows.map(row => typed(row).map((cell, at) => (isFloat(types[at]) ? denoised(cell) : cell)))]),
    json: () => `[${rows.map(row => `\n{${typed(row).map(member).join(',')}}`).join(',')}\n]\n`,
  };
}

/** The files for the reply to any command. In CSV, each element of an array is a line. */
export const replyFiles = reply => ({
  csv: () => csv((Array.isArray(reply) ? reply : [reply]).map(row => [row].flat(Infinity).map(cell => (cell instanceof Error ? utf8(cell.message) : cell)))),
  json: () => `${json(reply)}\n`,
});

/** Buttons that save one of the files that load() returns. */
export function Save({load, onError}) {
  const {run, isBusy} = useAction(async (_, format) => {
    try {
      const href = URL.createObjectURL(new Blob([toArray((await load())[format]())], {type: 'application/octet-stream'}));
      Object.assign(document.createElement('a'), {href, download: `result.${format}`}).click();
      setTimeout(() => URL.revokeObjectURL(href), 60_000); // some browsers read it later
    } catch (error) {
      onError(error);
    }
  });
  return ['CSV', 'JSON'].map(format => html`
    <button aria-label="Save as ${format}" title="Save as ${format}" aria-disabled=${isBusy} onClick=${() => run(format.toLowerCase())}>
      <${Icon} name="download" />${format}
    </button>`);
}
