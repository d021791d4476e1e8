// SQL with a grid, a chart and the plan, and the loading of files.
import {call, Failure, toMap, withDoubt} from './api.js';
import {decode, escaped, fromArray, message, preview, unescaped, utf8} from './bytes.js';
import {words} from './commands.js';
import {ask} from './dialog.js';
import {Editor} from './editor.js';
import {count, counted, nanos, size} from './format.js';
import {reloadAll, useAction, useKept, useLoad, useMemo, useRef, useState} from './hooks.js';
import {Plot} from './plot.js';
import {gridColumns, Save, tableFiles} from './results.js';
import {Badge, Card, Empty, html, Icon, Loaded, Notice, Problem, Table} from './ui.js';
import {useWalk, WALK_NEEDS} from './walk.js';

const ROWS_MAX = 1000;
const QUERY_LENGTH_MAX = 1 << 16;
const FILE_MAX = 64 << 20;
const EXAMPLE = 'SELECT city, SUM(price) FROM sales GROUP BY city';
const CHANGES = ['INSERT', 'UPDATE', 'DELETE', 'TRUNCATE', 'CREATE', 'DROP'];

/** The first word decides on the command: a user who may only read cannot send even a query as TABLE.SQL. */
const verbOf = text => /^(?:\s|--.*|\/\*[^]*?\*\/)*(\w*)/.exec(text)[1].toUpperCase();

/** Only an INSERT may be longer than a query. TABLE.KEYS would refuse it, and does not need its rows. */
const keysOf = (text, options) => call(['TABLE.KEYS', utf8(text.length > QUERY_LENGTH_MAX ? text.split(/\bVALUES\s*\(/i)[0] : text)], options);

const selectAll = name => `SELECT * FROM "${(decode(name) ?? '').replaceAll('"', '""')}" LIMIT 100`;

/** The place that an error of the server names, for the editor. */
function placeOf({message}) {
  const [found, line, column] = /(?: at )?line (\d+), column (\d+):? ?/.exec(message) ?? [];
  return found && {line: +line, column: +column, message: message.replace(/^ERR /, '').replace(found, '')};
}

/** Rewords the error for a missing table. SQL reads a name without quotes in lower case, so the table may only seem to be missing. */
function explained(error, tables = []) {
  const [, missing] = /^ERR relation "(.*)" does not exist/.exec(error.message) ?? [];
  const similar = missing && tables.map(({name}) => decode(name)).find(name => name !== missing && name?.toLowerCase() === missing.toLowerCase());
  return missing ? new Failure(`ERR This store has no table ${missing}.${similar ? ` Write "${similar}" with its double quotes.` : ''}`) : error;
}

function Result({result: {reply, keys, statement, store, millis, isPlan}}) {
  const [tab, setTab] = useState(isPlan ? 'Plan' : 'Grid');
  const [names, types, allRows] = reply;
  const plan = useLoad(async ({signal}) => message(isPlan ? allRows.join('\n') : await call(['TABLE.EXPLAIN', keys.length, ...keys, 'SQL', statement], {store, signal})), []);
  const rows = allRows.slice(0, ROWS_MAX);
  const device = plan.data?.trim().split('\n').at(-1);
  const [error, setError] = useState(null);
  const whole = async () => tableFiles(allRows.length > ROWS_MAX ? await call(['TABLE.SQL_RO', keys.length, ...keys, statement], {store}) : reply);
  const tools = html`
    ${device && html`<span title=${device}><${Badge} tone="accent">${device.startsWith('GPU') ? 'GPU' : 'CPU'}<//></span>`}
    <div class="tabs">${['Grid', 'Chart', 'Plan'].map(name => html`<button aria-current=${name === tab} onClick=${() => setTab(name)}>${name}</button>`)}</div>
    <${Save} load=${whole} onError=${setError} />`;
  const columns = gridColumns(names, types, rows);
  return html`
    <${Card} title=${html`${allRows.length > ROWS_MAX && 'The first '}${counted(rows.length, 'row')} <small>in ${nanos(1e6 * millis)}</small>`} tools=${tools}>
      ${error && html`<${Problem} error=${error} />`}
      ${tab === 'Grid' && html`<${Table} rows=${rows} max=${ROWS_MAX} columns=${columns} empty=${html`<${Empty} title="No rows" />`} />`}
      ${tab === 'Chart' && html`<${Plot} names=${names} types=${types} rows=${rows} />`}
      ${tab === 'Plan' && html`<${Loaded} from=${plan} needs="+table.explain">${text => html`<pre class="value">${text}</pre>`}<//>`}
    <//>`;
}

function Columns({store, name}) {
  const info = useLoad(({signal}) => call(['TABLE.INFO', name], {store, signal}).then(toMap), [store, name]);
  return html`<div class="branch"><${Loaded} from=${info} needs="+table.info">${({rows, columns}) => html`
    <div class="summary">${counted(rows, 'row')}</div>
    ${columns.map(([column, type]) => html`<div class="row"><div><span class="name">${preview(column)}</span><small>${type}</small></div></div>`)}`}
  <//></div>`;
}

export function Sql({store, table}) {
  const [open, setOpen] = useState(table && unescaped(table));
  const [text, setText] = useKept(`statement ${table}`, open ? selectAll(open) : '');
  const [{result, done, error, place}, setState] = useState({});
  const tables = useWalk({store, type: 'table'});
  const picker = useRef();

  const {run, stop, isBusy} = useAction(async signal => {
    const statement = utf8(text);
    const isChange = CHANGES.includes(verbOf(text));
    setState({});
    try {
      const keys = await keysOf(text, {store, signal});
      const began = performance.now();
      if (isChange) {
        const reply = await call(['TABLE.SQL', keys.length, ...keys, statement], {store, signal}).finally(reloadAll);
        setState({done: typeof reply === 'number' ? `Done: ${counted(reply, 'row')}.` : 'Done.'});
      } else {
        const reply = await call(['TABLE.SQL_RO', keys.length, ...keys, statement, 'LIMIT', 0, ROWS_MAX + 1], {store, signal});
        setState({result: {reply, keys, statement, store, millis: performance.now() - began, isPlan: verbOf(text) === 'EXPLAIN'}});
      }
    } catch (error) {
      setState(signal.aborted
        ? {error: isChange && new Failure('ERR Stopped waiting. The statement may have run.')}
        : {error: explained(isChange ? withDoubt(error) : error, tables.data?.leaves), place: placeOf(error)});
    }
  });
  const edit = change => {
    setText(change);
    setState(last => (last.place ? {} : last));
  };
  const choose = name => {
    setOpen(name);
    edit(last => (last.trim() === '' || (open && last === selectAll(open)) ? selectAll(name) : last));
  };
  const load = file => file && ask({
    title: `Load ${file.name}`, confirm: 'Load',
    text: `${size(file.size)}. A new table gets the columns of the file; if the table exists, the rows are appended.`,
    fields: [
      {label: 'Table', value: utf8(file.name.replace(/\.[^.]*(\.gz)?$/i, '').replace(/[^\p{L}\p{N}_]/gu, '_'))},
      {label: 'Options', placeholder: 'those of TABLE.LOAD, such as ENCODING windows-1252'},
    ],
    action: async (name, options) => {
      if (file.size > FILE_MAX) {
        throw new Failure(`ERR The console takes files of up to ${size(FILE_MAX)}. Use hydrion table load.`);
      }
      const content = fromArray(new Uint8Array(await file.arrayBuffer()));
      const [rows, note] = [await call(['TABLE.LOAD', name, content, ...words(decode(options))], {store})].flat();
      setState({done: `${escaped(name)} is loaded: ${counted(rows, 'row')}.${note ? ` ${message(note)}.` : ''}`});
      choose(name);
    },
  });
  const shown = useMemo(() => result && html`<${Result} result=${result} />`, [result]); // not redrawn on each keystroke
  const onDrop = event => {
    event.preventDefault();
    load(event.dataTransfer.files[0]);
  };
  const onPick = ({target}) => {
    load(target.files[0]);
    target.value = '';
  };
  return html`
    <div class="split narrow" onDragOver=${event => event.preventDefault()} onDrop=${onDrop}>
      <${Card} title="Tables">
        <div class="tree">
          <${Loaded} from=${tables} needs=${WALK_NEEDS}>${({leaves, keys}) => html`
            ${leaves.map(({name, bytes}) => html`
              <div class="row">
                <button aria-expanded=${name === open} onClick=${() => choose(name)}>
                  <${Icon} name="chevron" /><span class="name">${preview(name)}</span><small>${size(bytes)}</small>
                </button>
              </div>
              ${name === open && html`<${Columns} store=${store} name=${name} />`}`)}
            ${(keys === 0 || keys > leaves.length) && html`<div class="summary">${keys ? `${leaves.length} of ${count(keys)}` : tables.isDone ? 'None in this store.' : 'Looking…'}</div>`}`}
          <//>
        </div>
        <button class="drop" onClick=${() => picker.current.click()}><${Icon} name="upload" />Drop a CSV, Parquet or Arrow file, or choose one</button>
        <input ref=${picker} type="file" hidden onChange=${onPick} />
      <//>
      <div class="stack">
        <${Card}>
          <${Editor} language="sql" label="SQL" isMain value=${text} placeholder=${EXAMPLE} error=${place} onChange=${edit} onRun=${() => text.trim() && run()} />
          <footer>
            <span><kbd>Ctrl Enter</kbd> runs the statement</span>
            ${isBusy
              ? html`<button onClick=${stop}>Stop</button>`
              : html`<button class="primary" aria-disabled=${!text.trim()} onClick=${run}>Run</button>`}
          </footer>
        <//>
        ${isBusy && html`<div class="empty loading" role="status">Running…</div>`}
        ${error && !place && html`<${Problem} error=${error} />`}
        ${done && html`<${Notice} tone="good" title=${done} />`}
        ${shown}
      </div>
    </div>`;
}
