// SQL with a grid, a chart and the plan, and the loading of files.
import {call, Failure, toMap} from './api.js';
import {decode, escaped, fromArray, message, preview, unescaped, utf8} from './bytes.js';
import {Chart} from './chart.js';
import {words} from './commands.js';
import {ask} from './dialog.js';
import {Editor} from './editor.js';
import {compact, count, counted, nanos, size} from './format.js';
import {useEffect, useKept, useLoad, useMemo, useRef, useState} from './hooks.js';
import {gridColumns, isNumber, Save, tableFiles} from './results.js';
import {Badge, Card, Empty, html, Icon, Loaded, Meter, Notice, Problem, Table} from './ui.js';
import {useWalk, WALK_NEEDS} from './walk.js';

const ROWS_MAX = 1000;
const BARS_MAX = 50;
const FILE_MAX = 64 << 20;
const EXAMPLE = 'SELECT city, SUM(price) FROM sales GROUP BY city';
const TOKEN = /--.*|\/\*[^]*?\*\/|'(?:''|[^'])*'|"(?:""|[^"])*"|[\p{L}\p{N}_]+|\S/gu;
const ENDS_FROM = /^(SELECT|WHERE|GROUP|HAVING|ORDER|LIMIT|WINDOW|UNION|INTERSECT|EXCEPT|VALUES|SET)$/;

const tokensOf = statement => (statement.match(TOKEN) ?? []).filter(token => !/^(--|\/\*)/.test(token));
const selectAll = name => `SELECT * FROM "${(decode(name) ?? '').replaceAll('"', '""')}" LIMIT 100`;

/** The place that an error of the server names, for the editor. */
function placeOf({message}) {
  const [found, line, column] = /(?: at )?line (\d+), column (\d+):? ?/.exec(message) ?? [];
  return found && {line: +line, column: +column, message: message.replace(/^ERR /, '').replace(found, '')};
}

/** The tables that a statement names, in their order: the command needs them as its keys. */
function tablesOf(tokens) {
  const [tables, local] = [new Set(), new Set()];
  const scopes = [{}]; // one for each open parenthesis
  let last = '';
  let wantsTable = false;
  for (const [at, token] of tokens.entries()) {
    const word = token.toUpperCase();
    const name = token[0] === '"' ? token.slice(1, -1).replaceAll('""', '"') : token;
    const scope = scopes.at(-1);
    const isTableNext = wantsTable;
    wantsTable = false;
    if (word === '(') {
      scopes.push({isFrom: isTableNext});
      wantsTable = isTableNext;
    } else if (word === ')') {
      scopes.length = Math.max(1, scopes.length - 1);
    } else if (ENDS_FROM.test(word) || word === 'DELETE' || word === 'WITH') {
      Object.assign(scope, {isQuery: true, isFrom: false, isWith: word === 'WITH'});
    } else if (isTableNext) {
      wantsTable = /^(IF|NOT|EXISTS|LATERAL)$/.test(word);
      const isFunction = scope.isFrom && tokens[at + 1] === '(';
      if (!wantsTable && !isFunction && !local.has(name.toUpperCase())) {
        tables.add(name);
      }
    } else if (scope.isWith && (last === 'WITH' || last === ',')) {
      local.add(name.toUpperCase());
    } else if (word === 'FROM' && scope.isQuery && last !== 'DISTINCT') {
      wantsTable = scope.isFrom = true;
    } else {
      wantsTable = /^(JOIN|INTO|UPDATE|TABLE)$/.test(word) || (word === 'DESCRIBE' && at === 0) || (word === ',' && !!scope.isFrom);
    }
    last = word;
  }
  return [...tables].map(utf8);
}

function Plot({names, types, rows}) {
  const measures = names.map((_, at) => at).filter(at => at > 0 && isNumber(types[at])).slice(0, 6);
  const number = cell => (cell === null || !Number.isFinite(Number(cell)) ? null : Number(cell));
  if (measures.length === 0) {
    return html`<${Empty} title="Nothing to draw">A chart takes its labels from the first column, and needs another with numbers.<//>`;
  }
  const isTime = /^(DATE|TIMESTAMP)/.test(types[0]);
  if (isTime || isNumber(types[0])) {
    const xOf = ([cell]) => number(isTime ? Date.parse(cell?.length === 10 ? `${cell} 00:00` : cell?.replace(/[+-]\d\d$/, '$&:00')) : cell);
    const points = rows.filter(row => xOf(row) !== null).sort((a, b) => xOf(a) - xOf(b));
    return html`<${Chart} height=${300} x=${points.map(xOf)} format=${compact} formatX=${isTime ? undefined : count}
      series=${measures.map(at => ({name: escaped(names[at]), values: points.map(row => number(row[at]))}))} />`;
  }
  const bars = at => {
    const top = Math.max(...rows.slice(0, BARS_MAX).map(row => Math.abs(number(row[at]))));
    const cell = row => html`<div><${Meter} share=${Math.abs(number(row[at])) / top} /><span>${compact(number(row[at]))}</span></div>`;
    return {title: escaped(names[at]), kind: 'bar', cell};
  };
  return html`<${Table} rows=${rows} max=${BARS_MAX} columns=${[{title: escaped(names[0]), cell: ([label]) => preview(label ?? 'NULL', 40)}, ...measures.map(bars)]} />`;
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

function Columns({store, name, version}) {
  const info = useLoad(({signal}) => call(['TABLE.INFO', name], {store, signal}).then(toMap), [store, name, version]);
  return html`<div class="branch"><${Loaded} from=${info} needs="+table.info">${({rows, columns}) => html`
    <div class="summary">${counted(rows, 'row')}</div>
    ${columns.map(([column, type]) => html`<div class="row"><div><span class="name">${escaped(column)}</span><small>${type}</small></div></div>`)}`}
  <//></div>`;
}

export function Sql({store, table}) {
  const [open, setOpen] = useState(table && unescaped(table));
  const [text, setText] = useKept(`statement ${table}`, open ? selectAll(open) : '');
  const [version, setVersion] = useState(0);
  const [{running, result, done, error, place}, setState] = useState({});
  const tables = useWalk({store, type: 'table', version});
  const picker = useRef();
  useEffect(() => () => running?.abort(), [running]);

  const run = async () => {
    const tokens = tokensOf(text);
    let keys = tablesOf(tokens);
    const statement = utf8(text);
    const isChange = /^(INSERT|UPDATE|DELETE|CREATE|DROP)$/i.test(tokens[0]);
    const command = () => isChange ? ['TABLE.SQL', keys.length, ...keys, statement] : ['TABLE.SQL_RO', keys.length, ...keys, statement, 'LIMIT', 0, ROWS_MAX + 1];
    const abort = new AbortController();
    const began = performance.now();
    setState({running: abort});
    try {
      const send = words => call(words, {store, signal: abort.signal});
      const reply = await send(command()).catch(async error => {
        if (!/^CROSSSLOT|among the keys/.test(error.message)) {
          throw error;
        }
        keys = await send(['TABLE.KEYS', statement]); // only the server knows the tables behind a view
        return send(command());
      });
      if (isChange) {
        setState({done: typeof reply === 'number' ? `Done: ${counted(reply, 'row')}.` : 'Done.'});
        setVersion(last => last + 1);
      } else {
        setState({result: {reply, keys, statement, store, millis: performance.now() - began, isPlan: /^EXPLAIN$/i.test(tokens[0])}});
      }
    } catch (error) {
      if (abort.signal.aborted) {
        setState({error: isChange && new Failure('ERR Stopped waiting. The statement may have run.')});
      } else {
        const [, missing] = /^ERR relation "(.*)" does not exist/.exec(error.message) ?? [];
        setState({error: missing ? new Failure(`ERR This store has no table ${missing}.`) : error, place: placeOf(error)});
      }
    }
  };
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
      setVersion(last => last + 1);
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
              ${name === open && html`<${Columns} store=${store} name=${name} version=${version} />`}`)}
            ${(keys === 0 || keys > leaves.length) && html`<div class="summary">${keys ? `${leaves.length} of ${count(keys)}` : tables.isDone ? 'None in this store.' : 'Looking…'}</div>`}`}
          <//>
        </div>
        <button class="drop" onClick=${() => picker.current.click()}><${Icon} name="upload" />Drop a CSV, Parquet or Arrow file, or choose one</button>
        <input ref=${picker} type="file" hidden onChange=${onPick} />
      <//>
      <div class="stack">
        <${Card}>
          <${Editor} language="sql" label="SQL" isMain value=${text} placeholder=${EXAMPLE} error=${place} onChange=${edit} onRun=${() => running || !text.trim() || run()} />
          <footer>
            <span><kbd>Ctrl Enter</kbd> runs the statement</span>
            ${running
              ? html`<button onClick=${() => running.abort()}>Stop</button>`
              : html`<button class="primary" disabled=${!text.trim()} onClick=${run}>Run</button>`}
          </footer>
        <//>
        ${running && html`<div class="empty loading" role="status">Running…</div>`}
        ${error && !place && html`<${Problem} error=${error} />`}
        ${done && html`<${Notice} tone="good" title=${done} />`}
        ${shown}
      </div>
    </div>`;
}
