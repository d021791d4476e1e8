// The consumer groups of a stream: how far behind they are, and what they have not acknowledged.
import {call, toMap} from './api.js';
import {preview} from './bytes.js';
import {count, counted, duration} from './format.js';
import {useLoad, useState} from './hooks.js';
import {html, Loaded, Table, usePages} from './ui.js';

const PAGE_ROWS = 20;

const figure = (title, field, format = count) => ({title, kind: 'number', by: row => row[field], cell: row => format(row[field])});
const label = name => preview(name, 60) || '(empty)';

function Consumers({store, name, group}) {
  const consumers = useLoad(async ({signal}) => (await call(['XINFO', 'CONSUMERS', name, group], {store, signal})).map(toMap), []);
  return html`<${Loaded} from=${consumers} needs="+xinfo|consumers">${rows => html`
    <div class="toolbar">${counted(rows.length, 'consumer')} in ${label(group)}</div>
    <${Table} rows=${rows} empty="" columns=${[
      {title: 'Consumer', kind: 'mono', cell: row => label(row.name)}, figure('Pending', 'pending'), figure('Idle', 'idle', duration),
    ]} />`}
  <//>`;
}

function Pending({store, name, group}) {
  const page = usePages((from, {signal}) => call(['XPENDING', name, group, from || '-', '+', PAGE_ROWS + 1], {store, signal}));
  return html`<${Loaded} from=${page} needs="+xpending">${rows => html`
    <${Table} rows=${rows.slice(0, PAGE_ROWS)} empty="" columns=${[
      {title: 'Pending ID', kind: 'mono', cell: ([id]) => id},
      {title: 'Consumer', kind: 'mono', cell: ([, consumer]) => label(consumer)},
      {title: 'Deliveries', kind: 'number', cell: ([, , , deliveries]) => count(deliveries)},
      {title: 'Last delivered', kind: 'number', cell: ([, , idle]) => `${duration(idle)} ago`},
    ]} />
    ${page.pager(rows[PAGE_ROWS]?.[0] ?? null, rows.length ? 'Delivered but not acknowledged, the oldest first' : 'No pending records')}`}
  <//>`;
}

export function ConsumerGroups({store, name}) {
  const [group, setGroup] = useState(null);
  const groups = useLoad(async ({signal}) => (await call(['XINFO', 'GROUPS', name], {store, signal})).map(toMap), []);
  const toggle = row => html`
    <button class="link" aria-expanded=${row.name === group} onClick=${() => setGroup(row.name === group ? null : row.name)}>${label(row.name)}</button>`;
  return html`<${Loaded} from=${groups} needs="+xinfo|groups">${rows => html`
    <div class="toolbar">
      ${rows.length ? `${counted(rows.length, 'consumer group')}. Choose a group for details.` : 'No consumer groups'}
    </div>
    <${Table} rows=${rows} empty="" columns=${[
      {title: 'Group', kind: 'mono', cell: toggle}, figure('Consumers', 'consumers'), figure('Pending', 'pending'),
      figure('Lag', 'lag', lag => (lag === null ? 'unknown' : count(lag))), // after unread records have been deleted
      {title: 'Last delivered ID', kind: 'mono', cell: row => row['last-delivered-id']},
    ]} />
    ${rows.some(row => row.name === group) && html`
      <div key=${group}><${Consumers} ...${{store, name, group}} /><${Pending} ...${{store, name, group}} /></div>`}`}
  <//>`;
}
