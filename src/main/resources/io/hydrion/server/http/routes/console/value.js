// One key: its facts, and its value in pages.
import {all, call, Failure, orElse, pipeline} from './api.js';
import {escaped, plainText, preview} from './bytes.js';
import {ask} from './dialog.js';
import {count, counted, duration, size} from './format.js';
import {go, link, useLoad, useState} from './hooks.js';
import {JsonValue} from './json.js';
import {SKETCHES, SketchValue} from './sketch.js';
import {change, changeIf, JSON_TYPE, typeLabel, TYPES} from './types.js';
import {Badge, Card, Empty, Facts, html, IconButton, Loaded, Table} from './ui.js';

const PAGE_ROWS = 100;
const PAGE_BYTES = 256 << 10; // also the most that can be edited

/** The cursors that have led to the page, and the buttons that change them. */
function usePager() {
  const [trail, setTrail] = useState([0]);
  const pager = (next, text) => html`
    <footer>
      <span>${text}</span>
      ${(next !== null || trail.length > 1) && html`
        <div class="tools">
          Page ${trail.length}
          <button disabled=${trail.length === 1} onClick=${() => setTrail(trail.slice(0, -1))}>Previous</button>
          <button disabled=${next === null} onClick=${() => setTrail([...trail, next])}>Next</button>
        </div>`}
    </footer>`;
  return [trail.at(-1), pager];
}

function StringValue({store, name, version, onChange}) {
  const [from, pager] = usePager();
  const page = useLoad(async ({signal}) => {
    const [length, bytes] = await all([['STRLEN', name], ['GETRANGE', name, from, from + PAGE_BYTES - 1]], {store, signal});
    return {length, bytes};
  }, [from, version]);
  const edit = old => ask({
    title: 'Edit the value', confirm: 'Save', fields: [{label: 'Value', value: old, isLong: true}],
    action: async value => {
      const [document] = await pipeline([['CACHE.GET', name]], {store});
      await change(TYPES.string.replace(name, old, value, orElse(document, null)?.[1]), store);
      onChange();
    },
  });
  return html`<${Loaded} from=${page} needs="+strlen +getrange">${({length, bytes}) => html`
    <div class="toolbar">
      <span class="wide">${plainText(bytes) === null ? (length > bytes.length ? 'Shown with escapes' : 'Binary, shown with escapes') : 'Text'} · ${counted(length, 'byte')}</span>
      ${length === bytes.length && html`<button onClick=${() => edit(bytes)}>Edit</button>`}
    </div>
    <pre class="value" tabindex="0">${plainText(bytes) ?? escaped(bytes)}</pre>
    ${length > bytes.length && pager(from + PAGE_BYTES < length ? from + PAGE_BYTES : null, `From byte ${count(from)}. Too large to edit here.`)}`}
  <//>`;
}

function Collection({store, name, type, version, onChange}) {
  const commands = TYPES[type];
  const [from, pager] = usePager();
  const page = useLoad(async ({signal}) => {
    const read = async rows => commands.rows(await call(commands.page(name, from, rows), {store, signal}), from, rows);
    const length = commands.length && (await call([commands.length, name], {store, signal}));
    return {length, ...(await read(PAGE_ROWS).catch(error => (error.code === 'TOOLARGE' ? read(1) : Promise.reject(error))))};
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
  const buttons = {
    kind: 'actions',
    cell: row => html`
      ${commands.edit && row.at(-1).length <= PAGE_BYTES && html`<${IconButton} icon="edit" label="Edit" onClick=${() => edit(row)} />`}
      <${IconButton} icon="trash" label="Remove" onClick=${() => remove(row)} />`,
  };
  const column = (title, at) => ({title: escaped(title), kind: 'mono', cell: row => (row[at] === null ? html`<i>NULL</i>` : preview(row[at], 500))});
  return html`<${Loaded} from=${page} needs="+@read">${({length, rows, next, columns = commands.columns}) => html`
    <div class="toolbar">
      <span class="wide">${commands.noun ? counted(length, commands.noun) : counted(columns.length, 'column')}</span>
      ${commands.add
        ? html`<button onClick=${add}>Add</button>`
        : html`<a class="button" href=${link({view: 'workbench', tab: 'sql', store, table: escaped(name)})}>Query or change with SQL</a>`}
    </div>
    <${Table} rows=${rows} max=${Infinity} columns=${[...columns.map(column), ...(commands.remove ? [buttons] : [])]} />
    ${pager(next, `${counted(rows.length, 'row')} on this page`)}`}
  <//>`;
}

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
  const expire = () => ask({
    title: 'Time to live', text: 'Leave it empty for a key that never expires.', confirm: 'Save',
    fields: [{label: 'Seconds', value: facts.data.ttl >= 0 ? Math.ceil(Number(facts.data.ttl) / 1000) : ''}],
    action: async seconds => {
      if (!/^([1-9]\d*)?$/.test(seconds)) {
        throw new Failure('ERR Give a whole number above 0.'); // EXPIRE would delete the key
      }
      await call(seconds ? ['EXPIRE', name, seconds] : ['PERSIST', name], {store});
      changed();
    },
  });
  const leaveFor = key => {
    onChange();
    go({key});
  };
  const rename = () => ask({
    title: 'Rename the key', confirm: 'Rename', fields: [{label: 'Name', value: name}],
    action: other => change(['RENAMENX', name, other], store).then(() => leaveFor(escaped(other))),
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
          <${type === 'string' ? StringValue : type === JSON_TYPE ? JsonValue : type in SKETCHES ? SketchValue : Collection} key=${type} ...${{store, name, type, version}} onChange=${changed} />`}
      <//>
    <//>`;
}
