// The key browser.
import {call, Failure, pipeline, toMap} from './api.js';
import {escaped, literalPattern, patternOf, preview, unescaped} from './bytes.js';
import {Dialog, Form, showDialog} from './dialog.js';
import {count, counted, percent, size} from './format.js';
import {go, linkWith, useRef, useState} from './hooks.js';
import {change, typeLabel, TYPES} from './types.js';
import {Badge, Card, Countdown, Empty, html, Icon, IconButton, Loaded, Meter, Page, Problem, Reload, SearchField, Select, Split, StorePicker, useStores} from './ui.js';
import {Value} from './value.js';
import {rowsOf, SLOTS, useWalk, WALK_NEEDS} from './walk.js';

const ORDERS = [['NAME', 'By name'], ['BYTES', 'Largest first'], ['TTL', 'Soonest to expire']];
const DELIMITERS = [[':', 'Tree by :'], ['/', 'Tree by /'], ['.', 'Tree by .'], ['', 'Flat list']];
const LIMIT_MAX = 1000;

/** Deletes what the count has covered: the matching keys that the user may read. */
async function deleteMatching({store, match, type, signal}, onProgress) {
  const filter = ['MATCH', match, ...(type ? ['TYPE', type] : [])];
  let deleted = 0;
  const unlink = async names => {
    const replies = names.length ? await pipeline(names.map(name => ['UNLINK', name]), {store, signal}) : [];
    onProgress((deleted += replies.filter(reply => reply === 1).length));
    const refusal = replies.find(reply => reply instanceof Failure);
    return refusal && Promise.reject(refusal);
  };
  let [cursor, hasLongNames] = ['0', false];
  for (let isDone = false; !isDone; ) { // unlike SCAN, this names no forbidden key, each of which would be a denial
    const page = toMap(await call(['KEYS.TREE', cursor, ...filter, 'DELIMITER', '', 'LIMIT', LIMIT_MAX, 'COUNT', 2 * LIMIT_MAX], {store, signal}));
    const names = page.leaves.filter(([name, , , , length]) => name.length === length).map(([name]) => name);
    hasLongNames ||= names.length < page.leaves.length;
    await unlink(names);
    if (page.leaf_keys === page.leaves.length || names.length === 0) { // else the page has more
      cursor = page.cursor;
      isDone = cursor === '0';
    }
  }
  while (hasLongNames) { // which the tree cuts off
    let names;
    [cursor, names] = await call(['SCAN', cursor, ...filter, 'COUNT', LIMIT_MAX], {store, signal});
    const ttls = names.length ? await pipeline(names.map(name => ['PTTL', name]), {store, signal}) : [];
    await unlink(names.filter((_, at) => ttls[at].code !== 'NOPERM'));
    hasLongNames = cursor !== '0';
  }
}

function DeleteDialog({store, match, type}) {
  const walk = useWalk({store, match, type, limit: 5});
  const [deleted, setDeleted] = useState(null);
  const {keys = 0, bytes, leaves = []} = walk.data ?? {};
  return html`
    <${Dialog} title="Delete by pattern" isDanger isReady=${!!walk.isDone && keys > 0}
        confirm=${walk.isDone ? `Delete ${counted(keys, 'key')}` : 'Counting…'}
        action=${signal => deleteMatching({store, match, type, signal}, setDeleted)}>
      <p>
        <code>${preview(match, Infinity)}</code> matches <b>${counted(keys, `${type} key`)}</b> with ${size(bytes)} in the
        store <b>${store || 'default'}</b>. Deleting them cannot be undone.
      </p>
      ${keys > 0 && html`<pre>${leaves.map(({name}) => preview(name)).join('\n')}${keys > leaves.length && '\n…'}</pre>`}
      ${deleted !== null && html`<${Meter} share=${deleted / keys} /><p>${count(deleted)} deleted. Cancel stops it.</p>`}
      ${walk.error && html`<${Problem} error=${walk.error} needs=${WALK_NEEDS} />`}
    <//>`;
}

function NewKeyDialog({store}) {
  const [type, setType] = useState('string');
  const action = async (key, ...values) => {
    if (await call(['EXISTS', key], {store})) {
      throw new Failure('ERR This key exists.');
    }
    await change(TYPES[type].add(key, ...values), store);
    go({key: escaped(key)});
  };
  const options = Object.keys(TYPES).filter(name => TYPES[name].add).map(name => [name, typeLabel(name)]);
  return html`
    <${Form} title="New key" confirm="Create" action=${action} fields=${[{label: 'Name', isName: true}, ...TYPES[type].fields]}>
      <label>Type<${Select} label="Type" value=${type} options=${options} onChange=${setType} /></label>
    <//>`;
}

/** The arrow keys move through the rows, and open and close them. */
function moveFocus(event) {
  const rows = [...event.currentTarget.querySelectorAll('.row > :is(a, button):first-child')];
  const step = {ArrowDown: 1, ArrowUp: -1}[event.key];
  if (step) {
    event.preventDefault();
    rows[rows.indexOf(event.target) + step]?.focus();
  } else if (event.target.getAttribute('aria-expanded') === {ArrowRight: 'false', ArrowLeft: 'true'}[event.key]) {
    event.target.click();
  }
}

function Prefix({prefix: {name, keys, bytes}, parent, isPartial, total, tree}) {
  const [isOpen, setOpen] = useState(tree.selected?.startsWith(name) ?? false);
  const atLeast = isPartial && '≥ ';
  return html`
    <div class="row">
      <button aria-expanded=${isOpen} onClick=${() => setOpen(!isOpen)}>
        <${Icon} name="chevron" /><span class="name">${preview(name.slice(parent.length))}</span>
        <${Meter} share=${bytes / total} /><span class="figure">${atLeast}${count(keys)}</span><span class="figure">${atLeast}${size(bytes)}</span>
      </button>
      ${!tree.query.match && html`<${IconButton} icon="trash" label="Delete all in ${preview(name, 40)}" onClick=${() => tree.onDelete(literalPattern(name) + '*')} />`}
    </div>
    ${isOpen && html`<div class="branch"><${Level} prefix=${name} tree=${tree} /></div>`}`;
}

const Leaf = ({leaf: {name, type, bytes, expiresAt, isCut}, parent, tree}) => html`
  <div class="row">
    <a href=${isCut ? undefined : linkWith({key: escaped(name)})} aria-current=${name === tree.selected}
        title=${isCut ? 'This name is too long to be opened here.' : undefined}>
      <${Badge} tone="type ${type}">${typeLabel(type)}<//><span class="name">${preview(name.slice(parent.length)) || html`<i>(empty)</i>`}</span>
      <span class="figure">${expiresAt < Infinity && html`<${Countdown} prefix="TTL" to=${expiresAt} />`}</span><span class="figure">${size(bytes)}</span>
    </a>
  </div>`;

function Level({prefix, tree}) {
  const [limit, setLimit] = useState(100);
  const walk = useWalk({...tree.query, prefix, limit});
  return html`<${Loaded} from=${walk} needs=${WALK_NEEDS}>${({keys, bytes, slots, prefixes, leaves, leafKeys, isPartial}) => html`
    ${(!prefix || !walk.isDone) && html`
      <div class="summary" role="status">
        <span class="wide"><b>${counted(keys, 'key')}</b> · ${size(bytes)}${!walk.isDone && ` so far; ${percent(slots / SLOTS)} counted`}</span>
        <span class="figure">Keys</span><span class="figure">Memory</span>
      </div>`}
    ${keys === 0 && walk.isDone && html`
      <${Empty} title="No keys">${tree.query.match || tree.query.type ? 'No key that you may read matches this filter.' : 'There are none here that you may read.'}<//>`}
    ${rowsOf({prefixes, leaves}, tree.query.order).map(row => (row.type
      ? html`<${Leaf} key=${row.name} leaf=${row} parent=${prefix} tree=${tree} />`
      : html`<${Prefix} key=${row.name} prefix=${row} parent=${prefix} isPartial=${isPartial} total=${bytes} tree=${tree} />`))}
    ${(isPartial || leafKeys > leaves.length) && html`
      <div class="summary">
        ${isPartial ? 'Only the largest prefixes are shown. ' : `${count(leaves.length)} of ${count(leafKeys)}. `}
        ${limit < LIMIT_MAX ? html`<button class="link" onClick=${() => setLimit(LIMIT_MAX)}>Show more</button>` : 'Use a filter to find the others.'}
      </div>`}`}
  <//>`;
}

export function Keys({route}) {
  const stores = useStores();
  const {filter = '', type = '', order = 'NAME', delimiter = ':'} = route;
  const store = route.store ?? stores.data?.[0]?.[0] ?? '';
  const match = patternOf(filter);
  const field = useRef(); // its value may not be in the URL yet
  const selected = route.key === undefined ? undefined : unescaped(route.key);
  const onDelete = pattern => showDialog(html`<${DeleteDialog} store=${store} match=${pattern} type=${type} />`);
  const tree = {query: {store, match, type, order, delimiter: unescaped(delimiter)}, selected, onDelete};
  const tools = html`
    <${StorePicker} stores=${stores.data ?? []} store=${store} />
    <button onClick=${() => onDelete(patternOf(field.current?.value ?? filter) || '*')}>Delete matching…</button>
    <button class="primary" onClick=${() => showDialog(html`<${NewKeyDialog} store=${store} />`)}>New key</button>`;
  return html`
    <${Page} title="Keys" about="Browse and edit keys." tools=${tools}>
      <${Loaded} from=${stores}>${() => html`
        <${Split} selected=${selected}>
          <${Card}>
            <div class="toolbar">
              <${SearchField} field=${field} data-main label="Filter" placeholder="Filter by a word, or a pattern such as user:*"
                value=${filter} onChange=${filter => go({filter: filter || null})} />
              <${Select} label="Type" value=${type} onChange=${type => go({type: type || null})}
                options=${[['', 'All types'], ...Object.keys(TYPES).map(name => [name, typeLabel(name)])]} />
              <${Select} label="Order" value=${order} options=${ORDERS} onChange=${order => go({order})} />
              <${Select} label="Grouping" value=${delimiter} options=${DELIMITERS} onChange=${delimiter => go({delimiter})} />
              <${Reload} label="Count again" />
            </div>
            <div class="tree keys" onKeyDown=${moveFocus}><${Level} prefix="" tree=${tree} /></div>
          <//>
          ${selected === undefined
            ? html`<${Card}><${Empty} title="No key is open">Choose a key to see and edit its value.<//><//>`
            : html`<${Value} key=${`${store} ${selected}`} store=${store} name=${selected} />`}
        <//>`}
      <//>
    <//>`;
}
