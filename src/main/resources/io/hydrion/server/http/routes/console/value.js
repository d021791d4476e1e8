// One key: its metadata, and its value in pages.
import {all, call, Failure, orElse, pipeline, toMap} from './api.js';
import {beginning, escaped, preview} from './bytes.js';
import {Content, Preview} from './content.js';
import {ask, ShowAll} from './dialog.js';
import {count, counted, float, size} from './format.js';
import {mayBeEncoded, WHOLE} from './formats.js';
import {ConsumerGroups} from './groups.js';
import {go, link, useLoad, useState} from './hooks.js';
import {JsonValue} from './json.js';
import {gridColumns} from './results.js';
import {readRows, searchRows} from './rows.js';
import {SeriesValue} from './series.js';
import {SKETCHES, SketchValue} from './sketch.js';
import {change, changeIf, conflict, JSON_TYPE, typeLabel, TYPES} from './types.js';
import {Badge, Card, Countdown, Empty, expiryOf, Facts, html, IconButton, Loaded, Reload, SearchField, Select, Table, usePages} from './ui.js';
import {VectorSetValue} from './vectors.js';

const DECODED_FIELDS_MAX = 20; // of one record in a stream
const ORDERS = [['highest', 'Highest score first'], ['lowest', 'Lowest score first']];
const SHORT_BYTES = 24; // fits in any cell
const PAGE_BYTES = 256 << 10; // also the largest value that can be edited

/** Asks for seconds, or for '' if the key or field shall not expire. */
const askTtl = (noun, expiresAt, action) => ask({
  title: 'Time to live', text: `Leave it empty for a ${noun} that never expires.`, confirm: 'Save',
  fields: [{label: 'Seconds', isOptional: true, value: expiresAt < Infinity ? Math.max(1, Math.ceil((expiresAt - Date.now()) / 1000)) : ''}],
  action: seconds => (/^([1-9]\d*)?$/.test(seconds) ? action(seconds) : Promise.reject(new Failure('ERR Give a whole number above 0.'))), // 0 would delete it
});

function StringValue({store, name}) {
  const page = usePages(async (from, {signal}) => {
    const [length, range] = await all([['STRLEN', name], ['GETRANGE', name, from, from + PAGE_BYTES]], {store, signal});
    const bytes = beginning(range, PAGE_BYTES);
    const needsMore = from === 0 && length > bytes.length && mayBeEncoded(bytes);
    const start = needsMore ? await call(['GETRANGE', name, 0, WHOLE.bytes + PAGE_BYTES], {store, signal}) : from === 0 ? bytes : '';
    return {from, length, bytes, start};
  });
  const edit = old => ask({
    title: 'Edit the value', confirm: 'Save', fields: [{label: 'Value', value: old, isLong: true}],
    action: async value => {
      const [document] = await pipeline([['CACHE.GET', name]], {store});
      await change(TYPES.string.replace(name, old, value, orElse(document, null)?.[1]), store);
    },
  });
  return html`<${Loaded} from=${page} needs="+strlen +getrange">${({from, length, bytes, start}) => html`
    <${Content} bytes=${start} length=${length} page=${bytes} tools=${length === bytes.length && html`<button onClick=${() => edit(bytes)}>Edit</button>`}
      footer=${page.pager(from + bytes.length < length ? from + bytes.length : null, `From byte ${count(from)}. Too large to edit here.`)} />`}
  <//>`;
}

/** Undefined for a user who may query the table, but not read its metadata. */
async function rowCount(name, options) {
  const [info] = await pipeline([['TABLE.INFO', name]], options);
  return toMap(orElse(info, [])).rows;
}

const Cell = ({title, bytes}) => html`
  <div>
    <span><${Preview} bytes=${bytes} /></span>${(bytes.length > SHORT_BYTES || mayBeEncoded(bytes)) && html`<${ShowAll} title=${title} load=${() => bytes} />`}
  </div>`;

const hasEncodedFields = ({fields}) => fields?.length <= DECODED_FIELDS_MAX && fields.some(([, value]) => mayBeEncoded(value));

const FieldsCell = ({fields}) => html`
  <div>
    <span>${fields.map(([field, value], at) => html`${at > 0 && ', '}${preview(field)}: <${Preview} bytes=${value} />`)}</span>
    <${ShowAll} title="Fields" load=${() => fields}
      view=${() => fields.map(([field, value]) => html`<div class="field">${preview(field)}<${Content} bytes=${value} /></div>`)} />
  </div>`;

function Collection(props) {
  const [filter, setFilter] = useState('');
  const [order, setOrder] = useState('highest');
  const noun = TYPES[props.type].noun;
  return html`
    ${noun && html`
      <div class="toolbar query">
        <${SearchField} label="Search in this key" placeholder="Search the ${noun}s for a text; * stands for anything" value=${filter} onChange=${setFilter} />
        ${props.type === 'zset' && html`<${Select} label="Order of the members" value=${order} options=${ORDERS} onChange=${setOrder} />`}
      </div>`}
    <${Rows} key=${`${order} ${filter}`} ...${props} filter=${filter} isAscending=${order === 'lowest'} />`;
}

function Rows({store, name, type, filter, isAscending}) {
  const commands = TYPES[type];
  const page = usePages(async (from, {signal, publish}) => {
    const source = {commands, name, isAscending, store, signal};
    const length = await (type === 'table' ? rowCount(name, {store, signal}) : call([commands.length, name], {store, signal}));
    const found = await (filter ? searchRows(source, from, filter, soFar => publish({length, ...soFar})) : readRows(source, from));
    const [reply] = commands.ttls && found.rows.length ? await pipeline([commands.ttls(name, found.rows)], {store, signal}) : [];
    const expiries = Array.isArray(reply) ? new Map(found.rows.map((row, at) => [row, expiryOf(reply[at])])) : null; // the user may lack the ACL permission
    return {length, expiries, ...found};
  });
  const run = (command, check, expected) => (check ? changeIf(check, expected, command, store) : change(command, store));
  const add = () => ask({
    title: `Add to the ${type}`, confirm: 'Add', fields: commands.fields,
    action: (...values) => run( // a key that has expired must not come back without its TTL
      commands.add(name, ...values), ...(commands.occupant ? [commands.occupant(name, ...values), null] : [['EXISTS', name], 1])),
  });
  const edit = row => ask({
    title: `Edit ${preview(row[0], 60)}`, confirm: 'Save', fields: [{...commands.fields.at(-1), value: row.at(-1)}],
    action: value => value === row.at(-1) || run(commands.edit(name, row, value), commands.current?.(name, row), row.at(-1)),
  });
  const remove = row => ask({
    title: `Remove this ${commands.noun}?`, text: html`<code>${row.map(cell => preview(cell, 80)).join(' → ')}</code>`,
    confirm: 'Remove', isDanger: true, action: () => run(commands.remove(name, row), commands.current?.(name, row), row.at(-1)),
  });
  const expire = row => askTtl(commands.noun, page.data.expiries.get(row), async seconds => {
    const [outcome] = await call(commands.expire(name, row, seconds), {store});
    if (outcome === -2) {
      throw conflict();
    }
  });
  const expiry = {title: 'Expires', kind: 'tight', cell: row => (page.data.expiries.get(row) < Infinity ? html`<${Countdown} to=${page.data.expiries.get(row)} />` : html`<i>–</i>`)};
  const buttons = {
    kind: 'actions tight',
    cell: row => html`
      ${page.data.expiries && html`<${IconButton} icon="clock" label="Time to live" onClick=${() => expire(row)} />`}
      ${commands.edit && row.at(-1).length <= PAGE_BYTES && html`<${IconButton} icon="edit" label="Edit" onClick=${() => edit(row)} />`}
      <${IconButton} icon="trash" label="Remove" onClick=${() => remove(row)} />`,
  };
  const column = (title, at) => ({title, kind: /^(Index|ID|Score|Field)$/.test(title) ? 'mono short' : 'mono fill', cell: row =>
    (at > 0 && hasEncodedFields(row) ? html`<${FieldsCell} fields=${row.fields} />` : html`<${Cell} title=${title} bytes=${title === 'Score' ? float(row[at]) : String(row[at])} />`)});
  const summary = (rows, searched, next) => (filter
    ? `${count(rows.length)} found in ${counted(searched, commands.noun)}${!page.isDone ? ' so far…' : next === null ? '' : '. The next page searches further.'}`
    : `${counted(rows.length, 'row')} on this page`);
  return html`<${Loaded} from=${page} needs="+@read">${({length, rows, next, searched, expiries, types, columns = commands.columns}) => html`
    <div class="toolbar">
      <span class="wide">${commands.noun ? counted(length, commands.noun) : `${counted(length, 'row')} · ${counted(columns.length, 'column')}`}</span>
      ${commands.add
        ? html`<button onClick=${add}>Add</button>`
        : html`<a class="button" href=${link({view: 'workbench', tab: 'sql', store, table: escaped(name)})}>Query or change with SQL</a>`}
    </div>
    <${Table} rows=${rows} max=${Infinity} empty=${filter ? html`<${Empty} title=${page.isDone ? 'Nothing found' : 'Searching…'} />` : null}
      columns=${types ? gridColumns(columns, types, rows) : [...columns.map(column), ...(expiries ? [expiry] : []), buttons]} />
    ${page.pager(next, summary(rows, searched, next))}`}
  <//>`;
}

const StreamValue = props => html`<${ConsumerGroups} ...${props} /><${Collection} ...${props} />`;

const VIEWERS = {string: StringValue, stream: StreamValue, [JSON_TYPE]: JsonValue, 'TSDB-TYPE': SeriesValue, vectorset: VectorSetValue};
const viewerOf = type => VIEWERS[type] ?? (type in SKETCHES ? SketchValue : Collection);

export function Value({store, name}) {
  const facts = useLoad(async ({signal}) => {
    const [type, ttl, bytes] = await pipeline([['TYPE', name], ['PTTL', name], ['MEMORY', 'USAGE', name]], {store, signal});
    if (type instanceof Failure) {
      throw type;
    }
    return {type, expiresAt: expiryOf(orElse(ttl, NaN)), bytes: orElse(bytes, null)};
  }, []);
  const expire = () => askTtl('key', facts.data.expiresAt, seconds => call(seconds ? ['EXPIRE', name, seconds] : ['PERSIST', name], {store}));
  const rename = () => ask({
    title: 'Rename the key', confirm: 'Rename', fields: [{label: 'Name', value: name, isName: true}],
    action: async other => {
      if (!(await call(['RENAMENX', name, other], {store}))) {
        throw new Failure('ERR A key with this name exists.');
      }
      go({key: escaped(other)});
    },
  });
  const remove = () => ask({
    title: 'Delete this key?', text: html`<code>${preview(name)}</code>`, confirm: 'Delete', isDanger: true,
    action: () => call(['UNLINK', name], {store}).then(() => go({key: null})),
  });
  const tools = html`
    ${facts.data && facts.data.type !== 'none' && html`
      <button onClick=${expire}>TTL</button><button onClick=${rename}>Rename</button><button onClick=${remove}>Delete</button>`}
    <${Reload} />`;
  return html`
    <${Card} title=${html`<span class="mono">${preview(name, 1024)}</span>`} tools=${tools}>
      <${Loaded} from=${facts}>${({type, expiresAt, bytes}) => type === 'none'
        ? html`<${Empty} title="There is no such key">It may have expired, or been deleted or evicted.<//>`
        : html`
          <${Facts} facts=${{
            Type: html`<${Badge} tone="type ${type}">${typeLabel(type)}<//>`, Memory: size(bytes),
            Expires: expiresAt === Infinity ? 'never' : html`<${Countdown} to=${expiresAt} onEnd=${facts.reload} />`,
          }} />
          <${viewerOf(type)} key=${type} ...${{store, name, type}} />`}
      <//>
    <//>`;
}
