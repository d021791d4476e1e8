// Vector previews, and a vector set: its parameters, some of its elements, and the neighbours of one.
import {all, call, pairs, toMap} from './api.js';
import {preview, toArray} from './bytes.js';
import {count} from './format.js';
import {useLoad, useState} from './hooks.js';
import {Facts, html, Loaded, Table} from './ui.js';

const NUMBERS_SHOWN = 3;
const ELEMENTS = 20;

function float16(bits) {
  const [exponent, fraction] = [(bits >> 10) & 31, (bits & 1023) / 1024];
  return (bits >> 15 ? -1 : 1) * (exponent ? 2 ** (exponent - 15) * (1 + fraction) : 2 ** -14 * fraction);
}

/** The numbers in the little-endian bytes of a vector, by its TYPE in FT.CREATE. */
const DECODERS = {
  FLOAT64: buffer => new Float64Array(buffer),
  FLOAT32: buffer => new Float32Array(buffer),
  FLOAT16: buffer => Array.from(new Uint16Array(buffer), float16),
  BFLOAT16: buffer => new Float32Array(Uint32Array.from(new Uint16Array(buffer), bits => bits << 16).buffer),
  INT8: buffer => new Int8Array(buffer),
  UINT8: buffer => new Uint8Array(buffer),
};

function abbreviated(numbers) {
  const first = Array.from(numbers.slice(0, NUMBERS_SHOWN), number => +Number(number).toPrecision(3));
  return `[${first.join(', ')}${numbers.length > first.length ? `, … ${count(numbers.length - first.length)} more` : ''}]`;
}

/** A preview of an indexed vector. A hash has its bytes, and a JSON document an array. */
export const storedVector = (value, isJson, type) =>
  (isJson ? (/^\[[^[\]]*]$/.test(value) ? abbreviated(value.slice(1, -1).split(',')) : preview(value, 40)) : abbreviated(DECODERS[type](toArray(value).buffer)));

/** Random elements, or those nearest to one. */
async function readElements(key, near, options) {
  const found = near === null
    ? (await call(['VRANDMEMBER', key, ELEMENTS], options)).sort().map(element => [element])
    : pairs(await call(['VSIM', key, 'ELE', near, 'WITHSCORES', 'COUNT', ELEMENTS], options));
  const details = found.length ? await all(found.flatMap(([element]) => [['VEMB', key, element], ['VGETATTR', key, element]]), options) : [];
  return found.map(([element, score], at) => ({element, score, vector: details[2 * at] ?? [], attributes: details[2 * at + 1] ?? ''}));
}

export function VectorSetValue({store, name}) {
  const [near, setNear] = useState(null);
  const info = useLoad(async ({signal}) => toMap((await call(['VINFO', name], {store, signal})) ?? []), []);
  const elements = useLoad(({signal}) => readElements(name, near, {store, signal}), [near]);
  return html`<${Loaded} from=${info} needs="+vinfo">${facts => html`
    <${Facts} facts=${{
      Elements: count(facts.size), 'With attributes': count(facts['attributes-count']), Quantization: facts['quant-type'], 'Links (M)': count(facts['hnsw-m']),
      Dimensions: count(facts['vector-dim']) + (facts['projection-input-dim'] ? `, reduced from ${count(facts['projection-input-dim'])}` : ''),
    }} />
    <div class="toolbar">
      <span class="wide">${near === null ? `${facts.size > ELEMENTS ? 'A random sample. ' : ''}Choose an element to see its nearest neighbours.` : `Nearest to ${preview(near, 60)}`}</span>
      ${near !== null && html`<button onClick=${() => setNear(null)}>Back</button>`}
    </div>
    <${Loaded} from=${elements} needs="+vrandmember +vsim +vemb +vgetattr">${rows => html`
      <${Table} rows=${rows} columns=${[
        {title: 'Element', kind: 'mono tight', cell: ({element}) => html`<button class="link" onClick=${() => setNear(element)}>${preview(element, 40)}</button>`},
        ...(near === null ? [] : [{title: 'Similarity', kind: 'number tight', cell: ({score}) => Number(score).toFixed(3)}]),
        {title: 'Vector', kind: 'tight', cell: ({vector}) => abbreviated(vector)},
        {title: 'Attributes', kind: 'mono fill', cell: ({attributes}) => html`<div><span title=${preview(attributes, 1000)}>${preview(attributes)}</span></div>`},
      ]} />`}
    <//>`}
  <//>`;
}
