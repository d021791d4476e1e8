// The parts that the views share. Preact writes all strings as text, so no name becomes markup.
import {h} from 'preact';
import htm from './htm.js';
import {Failure, infoFields, members, orElse, pairs, pipeline} from './api.js';
import {count, duration} from './format.js';
import {go, isTransient, linkWith, reloadAll, reloadSoon, useEffect, useLayoutEffect, useLoad, useLoadInPlace, useRef, useState} from './hooks.js';

export const html = htm.bind(h);

const ICONS = {
  overview: 'M3 12h4l3-8 4 16 3-8h4',
  keys: 'M4 15a4 4 0 1 0 8 0 4 4 0 1 0-8 0M11 12l9-9M16 7l3 3',
  stores: 'M4 6c0-4 16-4 16 0s-16 4-16 0v12c0 4 16 4 16 0V6M4 12c0 4 16 4 16 0',
  cluster: 'M9 3h6v6H9zM3 15h6v6H3zM15 15h6v6h-6zM12 9v3M6 15v-3h12v3',
  workbench: 'M4 6l6 6-6 6M13 18h7',
  search: 'M3 10.5a7.5 7.5 0 1 0 15 0 7.5 7.5 0 1 0-15 0M16 16l5 5',
  events: 'M13 3L5 14h6l-1 7 8-11h-6z',
  activity: 'M4 6h16M4 12h16M4 18h10',
  live: 'M12 12v.1M8 8a5.6 5.6 0 0 0 0 8M16 8a5.6 5.6 0 0 1 0 8M5 5a10 10 0 0 0 0 14M19 5a10 10 0 0 1 0 14',
  chevron: 'M9 6l6 6-6 6',
  check: 'M5 13l4 4L19 7',
  warning: 'M12 4L2 20h20zM12 10v4M12 17v.1',
  lock: 'M5 11h14v10H5zM8 11V7a4 4 0 0 1 8 0v4',
  theme: 'M20 14A8 8 0 1 1 10 4a7 7 0 0 0 10 10',
  reload: 'M20 12a8 8 0 1 1-3-6.2L20 8M20 3v5h-5',
  trash: 'M4 7h16M9 7V4h6v3M6 7l1 13h10l1-13',
  edit: 'M4 20l1-5L16 4l4 4L9 19z',
  clock: 'M3 12a9 9 0 1 0 18 0 9 9 0 1 0-18 0M12 7v5l3 2',
  expand: 'M14 4h6v6M20 4l-6 6M10 20H4v-6M4 20l6-6',
  download: 'M12 4v12M7 11l5 5 5-5M4 20h16',
  upload: 'M12 16V4M7 9l5-5 5 5M4 20h16',
};

export const Icon = ({name}) => html`<svg class="icon" viewBox="0 0 24 24" aria-hidden="true"><path d=${ICONS[name]} /></svg>`;

export const IconButton = ({icon, label, onClick}) => html`
  <button type="button" class="quiet" title=${label} aria-label=${label} onClick=${onClick}><${Icon} name=${icon} /></button>`;

export const Reload = ({label = 'Read again'}) => html`<${IconButton} icon="reload" label=${label} onClick=${reloadAll} />`;

export const Page = ({title, about, tools, children}) => html`
  <header class="page">
    <div><h1>${title}</h1><p>${about}</p></div>
    <div class="tools">${tools}</div>
  </header>
  ${children}`;

export const Card = ({title, tools, children}) => html`
  <section class="card">
    ${title != null && html`<header><h2>${title}</h2><div class="tools">${tools}</div></header>`}
    ${children}
  </section>`;

/** A list, and beside it what is selected there. On a narrow screen that comes below the list, so a choice scrolls to it. */
export function Split({selected, isNarrow, children: [list, details]}) {
  const pane = useRef();
  const reveal = () => pane.current.offsetLeft === pane.current.parentNode.offsetLeft && pane.current.scrollIntoView();
  useLayoutEffect(() => void (selected !== undefined && reveal()), [selected]);
  return html`
    <div class="split ${isNarrow ? 'narrow' : ''}">
      <div class="stack" onClick=${({target}) => target.closest('a[href]') && reveal()}>${list}</div>
      <div class="stack details" ref=${pane}>${details}</div>
    </div>`;
}

export const Stat = ({label, value, note}) => html`
  <div class="card stat"><span>${label}</span><strong>${value}</strong><small>${note}</small></div>`;

export const Badge = ({tone = '', children}) => html`<span class="badge ${tone}">${children}</span>`;

export const Meter = ({share}) => html`
  <div class="meter"><div style=${{width: `${Math.min(100, 100 * share || 0)}%`}} /></div>`;

/** The time at which a reply of PTTL runs out. It is Infinity for what never expires. */
export const expiryOf = (ttl, now = Date.now()) => (ttl < 0 ? Infinity : now + Number(ttl));

/** Counts down to a time of expiryOf. The views are then loaded again, since only the server knows whether it was extended. */
export function Countdown({to, prefix = 'in', onEnd}) {
  const [, setNow] = useState();
  const left = to - Date.now();
  useEffect(() => {
    if (left <= 0) {
      onEnd?.();
      return reloadSoon();
    }
    const timer = setInterval(() => setNow(Date.now()), 1000);
    return () => clearInterval(timer);
  }, [to, left <= 0]);
  return `${prefix} ${duration(Math.max(0, left))}`;
}

export const Facts = ({facts}) => html`
  <dl>${Object.entries(facts).map(([name, value]) => html`<div><dt>${name}</dt><dd>${value}</dd></div>`)}</dl>`;

export const Empty = ({title, children}) => html`<div class="empty"><strong>${title}</strong><p>${children}</p></div>`;

export const Notice = ({tone, icon = tone === 'good' ? 'check' : 'warning', title, children}) => html`
  <div class="notice ${tone}" role=${tone === 'good' ? 'status' : 'alert'}>
    <${Icon} name=${icon} /><div><strong>${title}</strong>${children && html`<p>${children}</p>`}</div>
  </div>`;

/** An error. A denial names the ACL rules that would grant access. */
export function Problem({error, needs, retry}) {
  if (error.code === 'NOPERM') {
    return html`
      <${Notice} tone="denied" icon="lock" title="Your user is not allowed to do this">
        ${error.message.replace('NOPERM ', '')}.
        ${needs && !error.message.includes('access database') && html` An administrator can allow it with the ACL rules <code>${needs}</code>.`}
        ${retry && html` <button class="link" onClick=${retry}>Try again</button>`}
      <//>`;
  }
  const again = retry && (isTransient(error) ? ' Trying again…' : html` <button class="link" onClick=${retry}>Try again</button>`);
  return html`<${Notice} tone="bad" title="That did not work">${error.message.replace(/^(OFFLINE|TOOLARGE|ERR) /, '')}${error.advice}${again}<//>`;
}

/** Renders the result of useLoad: the data (through the child function), an error or a loading state. */
export const Loaded = ({from, needs, children}) => html`
  ${from.error && html`<${Problem} error=${from.error} needs=${needs} retry=${from.reload} />`}
  ${from.data !== undefined ? children(from.data) : !from.error && html`<div class="empty loading" role="status">Loading…</div>`}`;

/** Links that set one parameter of the URL. */
export const Tabs = ({name, value, options}) => html`
  <nav class="tabs">
    ${Object.entries(options).map(([option, label]) => html`
      <a href=${linkWith({[name]: option})} aria-current=${option === value}>${label}</a>`)}
  </nav>`;

export const Select = ({label, value, options, onChange}) => html`
  <select aria-label=${label} value=${value} onChange=${event => onChange(event.target.value)}>
    ${options.map(([option, text]) => html`<option value=${option}>${text}</option>`)}
  </select>`;

/** Attributes that keep a browser or a phone's keyboard from changing what is typed. */
export const VERBATIM = {spellcheck: false, autocomplete: 'off', autocapitalize: 'off', autocorrect: false};

/** A field whose text applies on Enter, when it is left, or when it is emptied. Applying it never disturbs the typing. */
export function SearchField({label, value, onChange, field, ...attributes}) {
  const own = useRef();
  const input = field ?? own;
  const applied = useRef();
  useLayoutEffect(() => {
    if (value !== applied.current) { // as after the Back button
      input.current.value = applied.current = value;
    }
  }, [value]);
  const apply = () => onChange((applied.current = input.current.value));
  return html`
    <input ref=${input} type="search" class="wide" aria-label=${label} ...${VERBATIM} ...${attributes} onChange=${apply}
      onInput=${({target}) => target.value || apply()} onKeyDown=${({key, isComposing}) => key === 'Enter' && !isComposing && apply()} />`;
}

/** A column has a title, cell(row), and may have a kind (its CSS class) and a value by(row) to sort by. */
export function Table({columns, rows, empty, max = 500}) {
  const [order, setOrder] = useState(null);
  if (rows.length === 0) {
    return empty ?? html`<${Empty} title="Nothing here" />`;
  }
  const by = columns[order?.column]?.by;
  const sorted = by ? rows.toSorted((a, b) => order.sign * ((by(a) > by(b)) - (by(a) < by(b)))) : rows;
  const signOf = column => (order?.column === column ? order.sign : 0);
  return html`
    <div class="scroll" tabindex="0">
      <table>
        <thead><tr>${columns.map(({title, kind, by}, column) => html`
          <th class=${kind} aria-sort=${['descending', undefined, 'ascending'][signOf(column) + 1]}>
            ${by ? html`<button onClick=${() => setOrder({column, sign: -signOf(column) || -1})}>${title}</button>` : title}
          </th>`)}</tr></thead>
        <tbody>${sorted.slice(0, max).map(row => html`
          <tr>${columns.map(({cell, kind}) => html`<td class=${kind}>${cell(row)}</td>`)}</tr>`)}</tbody>
      </table>
    </div>
    ${rows.length > max && html`<footer>The first ${count(max)} of ${count(rows.length)} rows.</footer>`}`;
}

/** As useLoad, for load(cursor, options). The first cursor is 0. pager(next, text) renders the buttons that change it. */
export function usePages(load, inputs = []) {
  const [trail, setTrail] = useState([0]); // the cursors that have led to this page
  const page = useLoadInPlace(options => load(trail.at(-1), options), [String(trail.at(-1)), ...inputs]);
  const pager = (next, text) => html`
    <footer>
      <span>${text}</span>
      ${(next !== null || trail.length > 1) && html`
        <div class="tools">
          Page ${trail.length}
          <button data-repeats aria-disabled=${trail.length === 1} onClick=${() => setTrail(trail.slice(0, -1))}>Previous</button>
          <button data-repeats aria-disabled=${next === null || !page.isDone} onClick=${() => setTrail([...trail, next])}>Next</button>
        </div>`}
    </footer>`;
  return {...page, pager};
}

/** The databases offered when those with keys cannot be listed: without permission, or on a witness. */
const DATABASES = Array.from({length: 16}, (_, number) => String(number));

/** The stores and databases that the user may know of, as [parameter, label]. Database 0 is ''. */
export const useStores = () => useLoad(async ({signal}) => {
  const [list, info, replication] = await pipeline([['STORE.LIST'], ['INFO', 'keyspace'], ['INFO', 'replication']], {signal});
  const isUnknown = info instanceof Failure || infoFields(orElse(replication, '')).role === 'witness';
  const stores = pairs(orElse(list, ['default', 0]));
  const plain = (isUnknown ? DATABASES : Object.keys(infoFields(info)).map(name => name.slice(2)))
    .filter(number => !stores.some(store => store[1] === +number));
  return [...stores.map(([name, number]) => [number ? name : '', name]), ...plain.map(number => [number, `database ${number}`])];
}, []);

export function StorePicker({stores, store}) {
  const options = stores.some(([name]) => name === store) ? stores : [...stores, [store, store || 'default']];
  return html`<${Select} label="Store" value=${store} options=${options} onChange=${name => go({store: name, key: null, index: null, query: null, sort: null})} />`;
}

/** Chooses the node whose figures a view shows. Outside a cluster it is hidden. */
export function NodePicker({node = ''}) {
  const {data} = useLoad(({signal}) => members(signal), []);
  const option = ({id, host, port}) => (id === data.self ? ['', `${host}:${port} (this node)`] : [id, `${host}:${port}`]);
  return data && html`<${Select} label="Node" value=${node} options=${data.members.map(option)} onChange=${id => go({node: id || null})} />`;
}
