// Who does what, why it was slow, and with which settings.
import {call, fields, toMap} from './api.js';
import {contains, preview} from './bytes.js';
import {ask} from './dialog.js';
import {count, dateTime, duration, nanos, size} from './format.js';
import {useLoad, useState} from './hooks.js';
import {Badge, Card, Empty, html, IconButton, Loaded, Notice, Page, Table, Tabs, VERBATIM} from './ui.js';

const SECRET = /pass$|secret|masterauth/;

const text = (title, field, kind) => ({title, kind, by: row => row[field], cell: row => preview(row[field] ?? '')});
const figure = (title, value, format) => ({title, kind: 'number', by: value, cell: row => format(value(row))});

function stopButton(label, question, command) {
  const confirm = row => ask({title: question(row), confirm: label, isDanger: true, action: () => call(command(row))});
  return {kind: 'actions', cell: row => html`<button onClick=${() => confirm(row)}>${label}</button>`};
}

function changeSetting({name, value}) {
  ask({
    title: `Change ${name}`, confirm: 'Change',
    text: 'The change applies immediately. A group or cluster keeps a shared setting on all nodes; any other needs CONFIG REWRITE to survive a restart.',
    fields: [{label: 'Value', value, isOptional: true}], action: value => call(['CONFIG', 'SET', name, value]),
  });
}

/** One section of INFO.SLOW, as far back as the nodes remember. Its notes name the nodes that are missing. */
const report = (section, needs, columns) => ({
  needs: `+info.slow ${needs}`, every: 3000,
  load: async signal => {
    const reply = toMap(await call(['INFO.SLOW', section, 'ROWS', 'COUNT', 200, 'LAST', 2 ** 31 - 1], {signal}));
    const rows = reply[section].map(toMap).sort((a, b) => b.time - a.time || 0);
    return Object.assign(rows, {notes: reply.notes.map(toMap)});
  },
  columns: [...columns, {...text('Node', 'node', 'mono tight'), isOptional: true}],
});

const WHEN = [{...figure('Time', row => 1000 * row.time, dateTime), kind: 'tight'}, figure('Duration', row => 1000 * row.duration_us, nanos)];

const LISTS = {
  clients: {
    title: 'Clients', needs: '+client|list', every: 3000, empty: 'No clients',
    load: async signal => (await call(['CLIENT', 'LIST'], {signal})).split('\n').filter(Boolean).map(line => fields(line.split(' '), '=')),
    columns: [
      text('Address', 'addr', 'mono'), text('Name', 'name'), text('User', 'user'), text('Library', 'lib-name'),
      {...text('Last command', 'cmd', 'mono'), cell: ({cmd}) => (cmd === 'NULL' ? '–' : preview(cmd))},
      figure('Database', row => +row.db, count), figure('Age', row => 1000 * row.age, duration),
      figure('Idle', row => 1000 * row.idle, duration), figure('Memory', row => +row['tot-mem'], size),
      stopButton('Close', row => `Close the connection of ${preview(row.addr)}?`, row => ['CLIENT', 'KILL', 'ID', row.id]),
    ],
  },
  slow: {
    title: 'Slow commands', empty: 'No command has taken longer than slowlog-log-slower-than',
    ...report('commands', '+slowlog|get', [
      ...WHEN, text('Command', 'command', 'mono'), text('User', 'user'), text('Client', 'client', 'mono tight'), text('Name', 'name'),
    ]),
  },
  pauses: {
    title: 'Pauses', empty: 'No pause has been recorded',
    ...report('pauses', '+latency|latest', [...WHEN, text('Event', 'event', 'mono tight'), text('Cause', 'cause')]),
  },
  users: {
    title: 'Users', empty: 'No user has run a command',
    ...report('users', '+acl|users', [
      text('User', 'user'), figure('Commands', row => row.commands, count), figure('CPU time', row => 1000 * row.cpu_us, nanos),
      figure('Received', row => row.bytes_in, size), figure('Sent', row => row.bytes_out, size), figure('Errors', row => row.errors, count),
    ]),
  },
  queries: {
    title: 'Running queries', needs: '+table.queries', every: 1000, empty: 'No query is running',
    load: async signal => (await call(['TABLE.QUERIES'], {signal})).map(toMap),
    columns: [
      text('Query', 'command', 'mono'), text('User', 'user'), text('Client', 'client'), text('State', 'state'),
      figure('Time', row => 1e6 * row.milliseconds, nanos), figure('Memory', row => row.bytes, size),
      stopButton('Stop', row => `Stop query ${row.id}?`, row => ['TABLE.KILL', row.id]),
    ],
  },
  denials: {
    title: 'Denials', needs: '+acl|log', every: 3000, empty: 'No login or command has been denied',
    load: async signal => (await call(['ACL', 'LOG', 200], {signal})).map(toMap)
      .map(entry => ({...entry, addr: fields(entry['client-info'].split(' '), '=').addr})),
    columns: [
      {...figure('Last time', row => row['timestamp-last-updated'], dateTime), kind: 'tight'}, text('User', 'username'),
      {title: 'Reason', cell: ({reason}) => html`<${Badge} tone="warning">${reason}<//>`},
      text('Denied', 'object', 'mono'), text('Client', 'addr', 'mono'), figure('Times', row => row.count, count),
    ],
  },
  settings: {
    title: 'Settings', needs: '+config|get +config|sources', empty: 'No settings',
    load: async signal => {
      const sources = (await call(['CONFIG', 'SOURCES', '*'], {signal})).map(toMap);
      const names = sources.map(({name}) => name).filter(name => !SECRET.test(name)); // a pattern would miss Hydrion's own
      const values = toMap(await call(['CONFIG', 'GET', ...names], {signal}));
      return sources.map(setting => ({...setting, value: values[setting.name] ?? '(hidden)'}))
        .sort((a, b) => (a.source === 'default') - (b.source === 'default') || (a.name < b.name ? -1 : 1));
    },
    columns: [
      text('Name', 'name', 'mono tight'), text('Value', 'value', 'mono'),
      {title: 'Comes from', by: row => row.source, cell: ({source, location}) => html`
        <${Badge} tone=${source === 'default' ? '' : 'accent'}>${source}<//> <small>${preview(location)}</small>`},
      text('Default', 'default', 'mono'),
      {kind: 'actions', cell: row => row.mutable === 1 && !SECRET.test(row.name) && html`
        <${IconButton} icon="edit" label="Change" onClick=${() => changeSetting(row)} />`},
    ],
  },
};

function List({list: {load, needs, every, empty, columns}}) {
  const rows = useLoad(({signal}) => load(signal), [], every);
  const [filter, setFilter] = useState('');
  const fits = row => !filter || contains(Object.values(row).join(' '), filter);
  return html`
    <${Card}>
      <${Loaded} from=${rows} needs=${needs}>${data => html`
        ${data.notes?.map(({node, note}) => html`<${Notice} tone="warning" title=${preview(node)}>${preview(note, 1000)}<//>`)}
        <div class="toolbar">
          <input type="search" class="wide" data-main aria-label="Filter" placeholder="Filter" ...${VERBATIM} value=${filter} onInput=${({target}) => setFilter(target.value)} />
          <small>${count(data.length)} in all</small>
        </div>
        <${Table} rows=${data.filter(fits)} columns=${columns.filter(({isOptional, by}) => !isOptional || data.some(by))} empty=${html`<${Empty} title=${data.length ? 'Nothing matches the filter' : empty} />`} />`}
      <//>
    <//>`;
}

export function Activity({route}) {
  const tab = Object.hasOwn(LISTS, route.tab) ? route.tab : 'clients';
  const options = Object.fromEntries(Object.entries(LISTS).map(([name, {title}]) => [name, title]));
  return html`
    <${Page} title="Activity" about="Slow commands, pauses and users of all nodes; the rest of this node." tools=${html`<${Tabs} name="tab" value=${tab} options=${options} />`}>
      <${List} key=${tab} list=${LISTS[tab]} />
    <//>`;
}
