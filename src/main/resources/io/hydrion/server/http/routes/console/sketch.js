// A filter or a sketch: its parameters, what it can list, and a field to ask it about an item.
import {call} from './api.js';
import {preview, utf8} from './bytes.js';
import {rounder} from './format.js';
import {useLoad, useState} from './hooks.js';
import {Facts, html, Loaded, Table, VERBATIM} from './ui.js';

const QUANTILES = [0, 0.01, 0.25, 0.5, 0.75, 0.9, 0.99, 0.999, 1];

const pairs = items => items.flatMap((item, at) => (at % 2 ? [] : [[item, items[at + 1]]]));

/** By the reply of TYPE: the prefix of the commands, the one that asks, and its reply in words. */
export const SKETCHES = {
  'MBbloom--': {label: 'bloom', family: 'BF', ask: 'EXISTS', answer: is => (is ? 'Probably added' : 'Never added')},
  'MBbloomCF': {label: 'cuckoo', family: 'CF', ask: 'COUNT', answer: n => (n ? `Count: at most ${n}` : 'Not in the filter')},
  'CMSk-TYPE': {label: 'cms', family: 'CMS', ask: 'QUERY', answer: ([n]) => `Count: at most ${n}`},
  'TopK-TYPE': {
    label: 'top-k', family: 'TOPK', ask: 'COUNT', answer: ([n]) => `Count: about ${n}`,
    columns: ['Item', 'Count'], list: key => ['TOPK.LIST', key, 'WITHCOUNT'], rows: pairs,
  },
  'TDIS-TYPE': {
    label: 't-digest', family: 'TDIGEST', subject: 'a number', ask: 'CDF', answer: ([fraction]) => `Fraction below it: ${Number(Number(fraction).toFixed(4))}`,
    columns: ['Quantile', 'Value'], list: key => ['TDIGEST.QUANTILE', key, ...QUANTILES],
    rows: values => values.map((value, at) => [QUANTILES[at], rounder(values)(value)]),
  },
};

export function SketchValue({store, name, type}) {
  const {family, subject = 'an item', ask, answer, columns, list, rows} = SKETCHES[type];
  const [item, setItem] = useState('');
  const content = useLoad(async ({signal}) => ({
    info: pairs(await call([`${family}.INFO`, name], {store, signal})),
    listed: list && rows(await call(list(name), {store, signal})),
  }), []);
  const reply = useLoad(async ({signal}) => ({
    text: item && answer(await call([`${family}.${ask}`, name, utf8(item)], {store, signal})),
  }), [item]);
  const column = (title, at) => ({title, kind: 'mono', cell: row => preview(String(row[at]), 500)});
  return html`<${Loaded} from=${content} needs="+@read">${({info, listed}) => html`
    <${Facts} facts=${Object.fromEntries(info.map(([fact, value]) => [fact, String(value ?? 'none')]))} />
    <div class="toolbar">
      <input type="search" aria-label="Ask about" ...${VERBATIM} placeholder="Ask about ${subject}" onInput=${({target}) => setItem(target.value)} />
      <span class="wide" role="status">${reply.error?.message ?? reply.data?.text}</span>
    </div>
    ${listed && html`<${Table} rows=${listed} columns=${columns.map(column)} />`}`}
  <//>`;
}
