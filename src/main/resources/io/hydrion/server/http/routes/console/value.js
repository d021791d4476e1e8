// One key: its metadata, and its value in pages.
import {all, call, Failure, orElse, pipeline, toMap} from './api.js';
import {escaped, plainText, preview} from './bytes.js';
import {ask, ShowAll} from './dialog.js';
import {Json} from './editor.js';
import {count, counted, duration, size} from './format.js';
import {ConsumerGroups} from './groups.js';
import {go, link, useLoad, useState} from './hooks.js';
import {JsonValue} from './json.js';
import {formatted} from './layout.js';
import {gridColumns} from './results.js';
import {SeriesValue} from './series.js';
import {SKETCHES, SketchValue} from './sketch.js';
import {change, changeIf, conflict, JSON_TYPE, typeLabel, TYPES} from './types.js';
import {Badge, Card, Empty, Facts, html, IconButton, Loaded, Table, usePager} from './ui.js';
import {VectorSetValue} from './vectors.js';

const PAGE_ROWS = 100;
const CELL_BYTES = 200;
const SHORT_BYTES = 24; // fits in any cell
const PAGE_BYTES = 256 << 10; // also the largest value that can be edited

/** Asks for seconds, or for '' if the key or field shall not expire. */
const askTtl = (noun, millis, action) => ask({
  title: 'Time to live', text: `Leave it empty for a ${noun} that never expires.`, confirm: 'Save',
  fields: [{label: 'Seconds', value: millis >= 0 ? Math.ceil(Number(millis) / 1000) : ''}],
  action: seconds => (/^([1-9]\d*)?$/.test(seconds) ? action(seconds) : Promise.reject(new Failure('ERR Give a whole number above 0.'))), // 0 would delete it
});

function StringValue({store, name, version, onChange}) {
  const [from, pager] = usePager();
  const [isRaw, setRaw] = useState(false);
  const page = useLoad(async ({signal}) => {
    const [length, bytes] = await all([['STRLEN', name], ['GETRANGE', name, from, from + PAGE_BYTES - 1]], {store, signal});
    return {length, bytes, json: length === bytes.length && formatted(plainText(bytes))};
  }, [from, version]);
  const edit = old => ask({
    title: 'Edit the value', confirm: 'Save', fields: [{label: 'Value', value: old, isLong: true}],
    action: async value => {
      const [document] = await pipeline([['CACHE.GET', name]], {store});
      await change(TYPES.string.replace(name, old, value, orElse(document, null)?.[1]), store);
      onChange();
    },
  });
  return html`<${Loaded} from=${page} needs="+strlen +getrange">${({length, bytes, json}) => html`
    <div class="toolbar">
      <span class="wide">${plainText(bytes) === null ? (length > bytes.length ? 'Shown with escapes' : 'Binary, shown with escapes') : json ? 'JSON' : 'Text'} · ${counted(length, 'byte')}</span>
      ${json && html`
        <div class="tabs">
          <button aria-current=${!isRaw} onClick=${() => setRaw(false)}>Formatted</button><button aria-current=${isRaw} onClick=${() => setRaw(true)}>As stored</button>
        </div>`}
      ${length === bytes.length && html`<button onClick=${() => edit(bytes)}>Edit</button>`}
    </div>
    ${json && !isRaw ? html`<${Json} text=${json} />` : html`<pre class="value" tabindex="0">${plainText(bytes) ?? escaped(bytes)}</pre>`}
    ${length > bytes.length && pager(from + PAGE_BYTES < length ? from + PAGE_BYTES : null, `From byte ${count(from)}. Too large to edit here.`)}`}
  <//>`;
}

/** Undefined for a user who may query the table, but not read its metadata. */
async function rowCount(name, options) {
  const [info] = await pipeline([['TABLE.INFO', name]], options);
  return toMap(orElse(info, [])).rows;
}

function Collection({store, name, type, version, onChange}) {
  const commands = TYPES[type];
  const [from, pager] = usePager();
  const page = useLoad(async ({signal}) => {
    const read = async rows => commands.rows(await call(commands.page(name, from, rows), {store, signal}), from, rows);
    const length = await (type === 'table' ? rowCount(name, {store, signal}) : call([commands.length, name], {store, signal}));
    const found = await read(PAGE_ROWS).catch(error => (error.code === 'TOOLARGE' ? read(1) : Promise.reject(error)));
    const [reply] = commands.ttls && found.rows.length ? await pipeline([commands.ttls(name, found.rows)], {store, signal}) : [];
    const ttls = Array.isArray(reply) ? new Map(found.rows.map((row, at) => [row, reply[at]])) : null; // the user may lack the ACL permission
    return {length, ttls, ...found};
  }, [String(from), version]);
  const run = async (command, check, expected) => {
    await (check ? changeIf(check, expected, command, store) : change(command, store));
    onChange();
  };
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
  const expire = row => askTtl(commands.noun, page.data.ttls.get(row), async seconds => {
    const [outcome] = await call(commands.expire(name, row, seconds), {store});
    return outcome === -2 ? Promise.reject(conflict()) : onChange();
  });
  const expiry = {title: 'Expires', kind: 'tight', cell: row => (page.data.ttls.get(row) >= 0 ? `in ${duration(page.data.ttls.get(row))}` : html`<i>–</i>`)};
  const buttons = {
    kind: 'actions tight',
    cell: row => html`
      ${page.data.ttls && html`<${IconButton} icon="clock" label="Time to live" onClick=${() => expire(row)} />`}
      ${commands.edit && row.at(-1).length <= PAGE_BYTES && html`<${IconButton} icon="edit" label="Edit" onClick=${() => edit(row)} />`}
      <${IconButton} icon="trash" label="Remove" onClick=${() => remove(row)} />`,
  };
  const column = (title, at) => ({title, kind: /^(Index|ID|Score|Field)$/.test(title) ? 'mono short' : 'mono fill', cell: ({[at]: cell}) => html`
    <div>
      <span>${preview(cell, CELL_BYTES)}</span>${cell.length > SHORT_BYTES && html`<${ShowAll} title=${title} load=${() => cell} />`}
    </div>`});
  return html`<${Loaded} from=${page} needs="+@read">${({length, rows, next, ttls, types, columns = commands.columns}) => html`
    <div class="toolbar">
      <span class="wide">${commands.noun ? counted(length, commands.noun) : `${counted(length, 'row')} · ${counted(columns.length, 'column')}`}</span>
      ${commands.add
        ? html`<button onClick=${add}>Add</button>`
        : html`<a class="button" href=${link({view: 'workbench', tab: 'sql', store, table: escaped(name)})}>Query or change with SQL</a>`}
    </div>
    <${Table} rows=${rows} max=${Infinity} columns=${types ? gridColumns(columns, types, rows) : [...columns.map(column), ...(ttls ? [expiry] : []), buttons]} />
    ${pager(next, `${counted(rows.length, 'row')} on this page`)}`}
  <//>`;
}

const StreamValue = props => html`<${ConsumerGroups} ...${props} /><${Collection} ...${props} />`;

const VIEWERS = {string: StringValue, stream: StreamValue, [JSON_TYPE]: JsonValue, 'TSDB-TYPE': SeriesValue, vectorset: VectorSetValue};
const viewerOf = type => VIEWERS[type] ?? (type in SKETCHES ? SketchValue : Collection);

export function Value({store, name, onChange}) {
  const [version, setVersion] = useState(0);
  const reload = () => setVersion(last => last + 1);
  const facts = useLoad(async ({signal}) => {
    const [type, ttl, bytes] = await pipeline([['TYPE', name], ['PTTL', name], ['MEMORY', 'USAGE', name]], {store, signal});
    if (type instanceof Failure) {
      throw type;
    }
    return {type, ttl: orElse(ttl, null), bytes: orElse(bytes, null)};
  }, []);
  const changed = () => {
    facts.reload();
    reload();
  };
  const expire = () => askTtl('key', facts.data.ttl, seconds => call(seconds ? ['EXPIRE', name, seconds] : ['PERSIST', name], {store}).then(changed));
  const leaveFor = key => {
    onChange();
    go({key});
  };
  const rename = () => ask({
    title: 'Rename the key', confirm: 'Rename', fields: [{label: 'Name', value: name}],
    action: async other => {
      if (!(await call(['RENAMENX', name, other], {store}))) {
        throw new Failure('ERR A key with this name exists.');
      }
      leaveFor(escaped(other));
    },
  });
  const remove = () => ask({
    title: 'Delete this key?', text: html`<code>${preview(name)}</code>`, confirm: 'Delete', isDanger: true,
    action: () => call(['UNLINK', name], {store}).then(() => leaveFor(null)),
  });
  const tools = html`
    ${facts.data && facts.data.type !== 'none' && html`
      <button onClick=${expire}>TTL</button><button onClick=${rename}>Rename</button><button onClick=${remove}>Delete</button>`}
    <${IconButton} icon="reload" label="Read again" onClick=${changed} />`;
  return html`
    <${Card} title=${html`<span class="mono">${preview(name, 1024)}</span>`} tools=${tools}>
      <${Loaded} from=${facts}>${({type, ttl, bytes}) => type === 'none'
        ? html`<${Empty} title="There is no such key">It may have expired, or been deleted or evicted.<//>`
        : html`
          <${Facts} facts=${{Type: html`<${Badge} tone="type ${type}">${typeLabel(type)}<//>`, Memory: size(bytes), Expires: ttl === -1 ? 'never' : `in ${duration(ttl)}`}} />
          <${viewerOf(type)} key=${type} ...${{store, name, type, version}} onChange=${changed} />`}
      <//>
    <//>`;
}
