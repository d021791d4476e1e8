// The search indexes of a store: their fields, and what a query finds.
import {call, Failure, pairs, pipeline, toMap} from './api.js';
import {escaped, preview, unescaped, utf8} from './bytes.js';
import {count, counted, percent, size} from './format.js';
import {go, link, linkWith, pause, useLayoutEffect, useLoad, useRef, useState} from './hooks.js';
import {Badge, Card, Empty, Facts, html, Loaded, Meter, Notice, Page, Problem, Reload, Select, Split, StorePicker, Table, Tabs, usePages, useStores, VERBATIM} from './ui.js';
import {storedVector} from './vectors.js';

const INDEXES_MAX = 200;
const PAGE_ROWS = 20;
const COLUMNS_MAX = 20;
const CELL_BYTES = 200;
const EXAMPLE = 'FT.CREATE products ON HASH PREFIX 1 product: SCHEMA name TEXT color TAG price NUMERIC';
const FILTERS = {TEXT: 'word', TAG: '{one | other}', NUMERIC: '[1 10]', GEO: '[13.4 52.5 10 km]'};

/** A field in FT.INFO is names with their values, and then flags. Those begin with a capital, as only three names do. */
function fieldOf(words) {
  const end = words.findIndex((word, at) => at % 2 === 0 && /^(?!(WEIGHT|SEPARATOR|M)$)[A-Z]/.test(word));
  const {identifier, attribute, type, ...options} = toMap(end < 0 ? words : words.slice(0, end));
  return {path: identifier, name: attribute, type, options, flags: end < 0 ? [] : words.slice(end)};
}

function indexOf(name, reply) {
  if (reply instanceof Failure) {
    return {name, error: reply};
  }
  const info = toMap(reply);
  return {
    name, rule: toMap(info.index_definition), fields: info.attributes.map(fieldOf), errors: toMap(info['Index Errors']),
    documents: info.num_docs, bytes: info.total_index_memory_sz_mb * 2 ** 20, isBuilding: !!info.indexing, progress: +info.percent_indexed,
  };
}

/** Asks again only about indexes that are being built: polling all would be load on the server. */
async function readIndexes(store, {signal, publish}) {
  const all = (await call(['FT._LIST'], {store, signal})).sort();
  const indexes = new Map();
  for (let names = all.slice(0, INDEXES_MAX); names.length > 0; ) {
    const replies = await pipeline(names.map(name => ['FT.INFO', name]), {store, signal});
    names.forEach((name, at) => indexes.set(name, indexOf(name, replies[at])));
    names = names.filter(name => indexes.get(name).isBuilding);
    if (names.length > 0) {
      publish({indexes: [...indexes.values()], total: all.length});
      await pause(1000, signal);
    }
  }
  return {indexes: [...indexes.values()], total: all.length};
}

function Fields({fields}) {
  const options = field => [
    ...Object.entries(field.options).filter(([, value]) => value !== '').map(([name, value]) => `${name} ${preview(value)}`), ...field.flags,
  ];
  const filter = ({name, type, flags}) => type in FILTERS && !flags.includes('NOINDEX') && `@${preview(name).replace(/[^\p{L}\p{N}_]/gu, '\\$&')}:${FILTERS[type]}`;
  return html`<${Table} rows=${fields} columns=${[
    {title: 'Field', kind: 'mono', cell: ({name}) => preview(name)},
    {title: 'Source', kind: 'mono', cell: ({path}) => preview(path)},
    {title: 'Type', cell: ({type}) => html`<${Badge}>${type}<//>`},
    {title: 'Options', cell: field => options(field).join(' · ')},
    {title: 'In a query', kind: 'mono', cell: filter},
  ]} />`;
}

/** The JSON array of the values at a path, without its brackets, and a single plain string without its quotes. */
const unwrapped = array => array.slice(1, -1).replace(/^"([^"\\]*)"$/, '$1');

const literal = bytes => bytes.replace(/[^\w\x80-\xff]/g, '\\$&');

/** The query for documents that have all words of a text, or the whole text as one word or tag. */
function plainQuery(bytes, fields) {
  const words = bytes.match(/[\w\x80-\xff]+/g) ?? [];
  const tags = fields.filter(({type, flags}) => type === 'TAG' && !flags.includes('NOINDEX')).map(({name}) => `@${literal(name)}:{${literal(bytes)}}`);
  return [...new Set([words.join(' '), literal(bytes), ...tags])].filter(Boolean).map(clause => `(${clause})`).join(' | ');
}

function Hits({store, index, query, sort, isPlain}) {
  const fields = index.fields.slice(0, COLUMNS_MAX);
  const isJson = index.rule.key_type === 'JSON';
  const hits = usePages(async (from, {signal}) => {
    const typed = utf8(query.trim());
    const order = sort ? ['SORTBY', unescaped(sort.slice(1)), sort[0] === '-' ? 'DESC' : 'ASC'] : [];
    const [total, ...rest] = await call([
      'FT.SEARCH', index.name, !typed ? '*' : isPlain ? plainQuery(typed, index.fields) : typed, 'WITHSCORES',
      'RETURN', fields.length, ...fields.map(({name}) => name),
      ...order, 'LIMIT', from, PAGE_ROWS, 'DIALECT', 3,
    ], {store, signal});
    return {from, total, rows: Array.from({length: rest.length / 3}, (_, at) => ({key: rest[3 * at], score: +rest[3 * at + 1], values: new Map(pairs(rest[3 * at + 2]))}))};
  });
  const column = ({name, type, options}) => ({
    title: preview(name, 40), kind: type === 'NUMERIC' ? 'number' : 'line',
    cell: ({values}) => {
      const value = isJson && values.has(name) ? unwrapped(values.get(name)) : values.get(name);
      const text = value != null && (type === 'VECTOR' ? storedVector(value, isJson, options.data_type) : preview(value, CELL_BYTES));
      return text === false ? html`<i>–</i>` : html`<span title=${text}>${text}</span>`;
    },
  });
  return html`<${Loaded} from=${hits} needs="+ft.search">${({from, total, rows}) => html`
    <${Table} rows=${rows} empty=${html`<${Empty} title="No hits">No document of this index matches the query.<//>`} columns=${[
      {title: 'Key', kind: 'mono tight', cell: ({key}) => html`<a href=${link({view: 'keys', store, key: escaped(key)})}>${preview(key, 60)}</a>`},
      {title: 'Score', kind: 'number tight', cell: ({score}) => score.toFixed(3)},
      ...fields.map(column),
    ]} />
    ${total > 0 && hits.pager(from + PAGE_ROWS < total ? from + PAGE_ROWS : null, counted(total, 'hit'))}`}
  <//>
  ${!isPlain && /Syntax error|Unknown field|No such parameter/.test(hits.error?.message) && html`
    <div class="toolbar">Characters such as @ and - have a meaning in a query.<a href=${linkWith({mode: 'plain'})}>Search as plain text</a></div>`}`;
}

function Query({store, index, route: {query = '', sort = '', mode}}) {
  const isPlain = mode === 'plain';
  const [runs, setRuns] = useState(0);
  const orders = index.fields.filter(({type}) => !['VECTOR', 'GEO', 'GEOSHAPE'].includes(type))
    .flatMap(({name}) => [[`+${escaped(name)}`, `${preview(name, 40)} ↑`], [`-${escaped(name)}`, `${preview(name, 40)} ↓`]]);
  const field = useRef();
  useLayoutEffect(() => {
    field.current.value = query;
  }, [query]);
  const submit = event => {
    event.preventDefault();
    return field.current.value === query ? setRuns(runs + 1) : go({query: field.current.value || null});
  };
  return html`
    <form class="toolbar query" onSubmit=${submit}>
      <input ref=${field} type="search" class="wide mono" data-main aria-label="Query" ...${VERBATIM}
        placeholder=${isPlain ? 'Words, or a whole tag such as an e-mail address' : 'Words, or filters as the tab Fields shows them'} />
      <${Select} label="Mode" value=${isPlain ? 'plain' : ''} options=${[['', 'Query syntax'], ['plain', 'Plain text']]}
        onChange=${mode => go({mode: mode || null, query: field.current.value || null})} />
      <${Select} label="Order" value=${sort} options=${[['', 'Best first'], ...orders]} onChange=${sort => go({sort: sort || null})} />
      <button class="primary">Run</button>
    </form>
    <${Hits} key=${JSON.stringify([query, sort, isPlain, runs])} store=${store} index=${index} query=${query} sort=${sort} isPlain=${isPlain} />`;
}

function Index({store, index, route}) {
  const {name, rule, fields, errors, documents, bytes, isBuilding, progress} = index;
  const tab = route.tab === 'fields' ? 'fields' : 'query';
  const failures = errors['indexing failures'];
  return html`
    <${Card} title=${html`<span class="mono">${preview(name)}</span>`} tools=${html`<${Tabs} name="tab" value=${tab} options=${{query: 'Query', fields: 'Fields'}} />`}>
      <${Facts} facts=${{
        Covers: html`${rule.key_type === 'JSON' ? 'JSON documents' : 'Hashes'} <code>${rule.prefixes.map(prefix => `${preview(prefix)}*`).join(' ')}</code>
          ${rule.filter && html` if <code>${preview(rule.filter)}</code>`}`,
        Documents: count(documents), Memory: size(bytes),
      }} />
      ${isBuilding && html`<${Notice} tone="accent" icon="clock" title="${percent(progress)} built">A query waits until the index has all keys.<//>`}
      ${failures > 0 && html`
        <${Notice} tone="warning" title="${counted(failures, 'write')} could not be indexed">
          The last was to <code>${preview(errors['last indexing error key'])}</code>: ${preview(errors['last indexing error'], 500)}
        <//>`}
      ${tab === 'fields' ? html`<${Fields} fields=${fields} />` : html`<${Query} store=${store} index=${index} route=${route} />`}
    <//>`;
}

const IndexRow = ({index: {name, error, documents, bytes, isBuilding, progress}, isOpen}) => html`
  <div class="row">
    <a href=${linkWith({index: escaped(name), query: null, sort: null})} aria-current=${isOpen}>
      <span class="name">${preview(name)}</span>
      ${isBuilding && html`<${Meter} share=${progress} />`}
      <small>${error ? (error.code === 'NOPERM' ? 'not allowed' : 'failed') : isBuilding ? percent(progress) : `${count(documents)} · ${size(bytes)}`}</small>
    </a>
  </div>`;

function Indexes({store, route}) {
  const list = useLoad(options => readIndexes(store, options), []);
  return html`<${Loaded} from=${list} needs="+ft._list">${({indexes, total}) => {
    const open = route.index === undefined ? indexes.find(({error}) => !error) ?? indexes[0] : indexes.find(({name}) => name === unescaped(route.index));
    return total === 0 ? html`
      <${Card}>
        <${Empty} title="This store has no index">
          An index covers the hashes or JSON documents with a prefix. Create one in the <a href=${link({view: 'workbench', store})}>workbench</a>:
          <br /><br /><code>${EXAMPLE}</code>
        <//>
      <//>` : html`
      <${Split} isNarrow selected=${route.index}>
        <${Card} title="Indexes">
          <div class="tree">
            ${indexes.map(index => html`<${IndexRow} index=${index} isOpen=${index === open} />`)}
            ${total > indexes.length && html`<div class="summary">The first ${indexes.length} of ${count(total)}</div>`}
          </div>
        <//>
        ${!open ? html`<${Card}><${Empty} title="There is no such index">Choose one from the list.<//><//>`
          : open.error ? html`<${Problem} error=${open.error} needs="+ft.info, and the keys that the index covers" retry=${list.reload} />`
          : html`<${Index} key=${open.name} store=${store} index=${open} route=${route} />`}
      <//>`;
  }}<//>`;
}

export function Search({route}) {
  const stores = useStores();
  const store = route.store ?? stores.data?.[0]?.[0] ?? '';
  const tools = html`<${StorePicker} stores=${stores.data ?? []} store=${store} /><${Reload} />`;
  return html`
    <${Page} title="Search" about="The indexes of a store, and what a query finds in them." tools=${tools}>
      <${Loaded} from=${stores}>${() => html`<${Indexes} key=${store} store=${store} route=${route} />`}<//>
    <//>`;
}
