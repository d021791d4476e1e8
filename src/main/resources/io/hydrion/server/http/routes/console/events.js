// The streams of the event store, their events as they come, and the consumer groups.
import {call, Failure, members, serverEvents, toMap} from './api.js';
import {decode, escaped, preview, unescaped, utf8} from './bytes.js';
import {Content} from './content.js';
import {ask, ShowAll} from './dialog.js';
import {clock, count, counted, dateTime, duration} from './format.js';
import {go, linkWith, pause, reloadSoon, useEffect, useLoad, useOutdated, useRef, useState} from './hooks.js';
import {Badge, Card, Empty, Facts, html, Loaded, Page, Reload, SearchField, Split, Table, usePages} from './ui.js';

const EVENTS_MAX = 200;
const STREAMS_MAX = 500;
const SCANS_MAX = 50;
const PARKED_MAX = 20;
const DATA_SHOWN = 300;
const TEXT_PER_SECOND = 256 << 10;

const isEvent = event => event.time > 0 && !event.deleted && !event.truncated;
const cut = event => ({...event, id: preview(event.id, 40), metadata: preview(event.metadata ?? '', DATA_SHOWN), data: preview(event.data, DATA_SHOWN)});

async function readWhole({stream, version}, options) {
  const [event] = (await call(['EVENT.READ', stream, 'FROM', version, 'COUNT', 1], options)).map(toMap);
  return event?.version === version && isEvent(event) ? event : Promise.reject(new Failure('ERR This event has been removed.'));
}

const details = ({id, type, time, position, metadata, data}) => html`
  <${Facts} facts=${{Type: preview(type) || '–', Time: dateTime(time), Position: count(position)}} />
  <div class="field">ID<code>${preview(id, Infinity) || '–'}</code></div>
  ${metadata && html`<div class="field">Metadata<${Content} bytes=${metadata} /></div>`}
  <div class="field">Data<${Content} bytes=${data} /></div>`;

async function readBack(stream, from, amount, signal) {
  const command = stream === undefined ? ['EVENT.READALL'] : ['EVENT.READ', stream];
  const events = await call([...command, 'REV', 'COUNT', amount, ...(from === undefined ? [] : ['FROM', from])], {signal});
  return events.map(toMap).filter(isEvent).map(cut);
}

/** Publishes the newest events, and then each new one. Returns if the tab is hidden, or if they come too fast. */
async function tail(stream, {signal: outer, previous, publish}) {
  const end = new AbortController();
  const signal = AbortSignal.any([outer, end.signal]);
  const path = stream === undefined
    ? `subscribe/all?from=$${(await members(signal).catch(() => null)) ? '&cluster=true' : ''}`
    : `subscribe/streams/${encodeURIComponent(decode(stream))}?from=$`;
  let events = [];
  try {
    const batches = await serverEvents(path, TEXT_PER_SECOND, {signal});
    events = await readBack(stream, undefined, EVENTS_MAX, signal); // after subscribing, so that none is missed
    publish({events, isSample: previous?.isSample});
    for await (const batch of batches) {
      const received = batch.map(data => JSON.parse(data));
      if (received.some(({deleted, truncated}) => deleted || truncated)) {
        reloadSoon();
      }
      const added = received.filter(isEvent)
        .map(event => cut({
          ...event, stream: utf8(event.streamId), id: utf8(event.eventId), type: utf8(event.eventType), metadata: utf8(event.metadata ?? ''), data: atob(event.data),
        }))
        .filter(event => !events.some(known => known.version === event.version && known.stream === event.stream));
      publish({events: (events = [...added.reverse(), ...events].slice(0, EVENTS_MAX))});
      await pause(100, signal);
    }
    return {events};
  } catch (error) {
    return error.code === 'TOOLARGE' ? {events, isSample: true} : Promise.reject(error);
  } finally {
    end.abort();
  }
}

/** A page of names. A call may find none, so this makes several. */
async function scanStreams(prefix, from, signal) {
  const names = [];
  let cursor = from;
  for (let i = 0; i < SCANS_MAX && cursor !== null && names.length < STREAMS_MAX; i++) {
    const [next, found] = await call(['EVENT.SCAN', cursor, 'PREFIX', prefix, 'COUNT', STREAMS_MAX - names.length], {signal});
    names.push(...found);
    cursor = next === '0' ? null : next;
  }
  return {names, next: cursor, isAll: !from && !cursor};
}

/** The feed keeps a list of one page up to date: polling would be load on the server. */
function StreamList({prefix, stream, seen}) {
  const page = usePages((from, {signal}) => scanStreams(prefix, from, signal));
  return html`
    <${Loaded} from=${page} needs="+event.scan">${({names, next, isAll}) => {
      const shown = [...new Set([...names, ...(isAll ? seen.filter(name => name.startsWith(prefix)) : [])])].sort();
      return html`
        <div class="tree">
          <div class="row"><a href=${linkWith({stream: null})} aria-current=${stream === undefined}><b>All streams</b></a></div>
          ${shown.map(name => html`
            <div class="row">
              <a href=${linkWith({stream: escaped(name)})} aria-current=${name === stream}><span class="name">${preview(name)}</span></a>
            </div>`)}
        </div>
        ${page.pager(next, counted(shown.length, 'stream'))}`;
    }}<//>`;
}

const Streams = ({prefix = '', stream, seen}) => html`
  <${Card} title="Streams" tools=${html`<${Reload} />`}>
    <div class="toolbar">
      <${SearchField} data-main label="Prefix" placeholder="Names that begin with…" value=${prefix} onChange=${prefix => go({prefix: prefix || null})} />
    </div>
    <${StreamList} key=${prefix} prefix=${utf8(prefix)} stream=${stream} seen=${seen} />
  <//>`;

const streamLink = ({stream}) => html`<a href=${linkWith({stream: escaped(stream)})}>${preview(stream, 30)}</a>`;
const showEvent = event => html`
  <${ShowAll} title="Version ${event.version} of ${preview(event.stream, 60)}" load=${options => readWhole(event, options)} view=${details} />`;
const numberColumn = (title, field) => ({title, kind: 'number tight', cell: row => count(row[field]), by: row => row[field]});

function Parked({group: {name, parked}}) {
  const page = usePages((from, {signal}) => call(['EVENT.GROUP', 'PARKED', name, 'FROM', from, 'COUNT', PARKED_MAX + 1], {signal}), [parked]);
  const button = (label, subcommand, text, ...positions) => html`
    <button aria-disabled=${!parked} onClick=${() => ask({
      title: `${label}?`, text, confirm: label, isDanger: subcommand === 'DISCARD', action: () => call(['EVENT.GROUP', subcommand, name, ...positions]),
    })}>${label}</button>`;
  return html`
    <${Card} title="Parked events of ${preview(name, 60)}" tools=${button('Replay all', 'REPLAY', 'The workers get all parked events again.')}>
      <${Loaded} from=${page} needs="+event.group|parked">${rows => html`
        <${Table} rows=${rows.slice(0, PARKED_MAX).map(toMap)} empty=${html`<${Empty} title="No parked events">An event is parked when it keeps failing.<//>`} columns=${[
          numberColumn('Position', 'position'),
          {title: 'Stream', kind: 'mono', cell: streamLink},
          numberColumn('Version', 'version'),
          numberColumn('Deliveries', 'deliveries'),
          {title: 'Last worker', kind: 'mono', cell: ({consumer}) => preview(consumer ?? '', 30)},
          {title: 'Event', kind: 'tight', cell: showEvent},
          {title: 'Actions', kind: 'tight', cell: ({position}) => [
            button('Replay', 'REPLAY', 'The workers get this event again.', position), ' ',
            button('Discard', 'DISCARD', 'The group gives this event up. It stays in its stream.', position),
          ]},
        ]} />
        ${page.pager(toMap(rows[PARKED_MAX] ?? []).position ?? null, counted(parked, 'event'))}`}
      <//>
    <//>`;
}

/** Hidden if there are no groups. A sharded cluster, which has none, is asked only once. */
function Groups({selected}) {
  const list = useLoad(({signal, previous}) => (previous === null ? null : call(['EVENT.GROUP', 'LIST'], {signal})
    .then(all => all.map(toMap), error => (error.code === 'ERR' ? null : Promise.reject(error)))), [], 2000);
  const group = list.data?.find(({name}) => escaped(name) === selected);
  return (list.data?.length > 0 || list.error) && html`
    <${Card} title="Consumer groups">
      <${Loaded} from=${list} needs="+event.group|list">${groups => html`
        <${Table} rows=${groups} columns=${[
          {title: 'Group', kind: 'mono', cell: ({name}) => html`<a href=${linkWith({group: name === group?.name ? null : escaped(name)})}>${preview(name, 60)}</a>`},
          {title: 'Streams', kind: 'mono', cell: row => (row.stream ? streamLink(row) : `${preview(row.prefix ?? '', 30)}*`)},
          numberColumn('Lag', 'lag'),
          numberColumn('Pending', 'pending'),
          {...numberColumn('Parked', 'parked'), cell: ({parked}) => (parked ? html`<${Badge} tone="bad">${count(parked)}<//>` : '0')},
          numberColumn('Acknowledged', 'acknowledged'),
        ]} />`}
      <//>
    <//>
    ${group && html`<${Parked} key=${group.name} group=${group} />`}`;
}

/** Asks again only if the feed has had a new event. */
function StreamFacts({stream, version}) {
  const newest = useRef();
  newest.current = version;
  const {data} = useLoad(async ({signal, previous}) => (previous && previous.asOf === newest.current
    ? previous
    : {asOf: newest.current, ...toMap(await call(['EVENT.INFO', stream], {signal}))}), [], 1000);
  const retention = data && [data['max-count'] && counted(data['max-count'], 'event'), data['max-age'] && duration(data['max-age'])].filter(Boolean);
  return data && html`<${Facts} facts=${{Events: count(data.events), 'Next version': count(data['next-version']), Retention: retention.join(', ') || 'all events'}} />`;
}

const append = stream => ask({
  title: 'Append an event', confirm: 'Append',
  fields: [{label: 'Stream', value: stream}, {label: 'Type', isOptional: true}, {label: 'Data', isLong: true}],
  action: (name, type, data) => call(['EVENT.APPEND', name, data, ...(type ? ['TYPE', type] : [])]),
});

function Feed({stream, onEvents}) {
  const [{isLive, from}, setMode] = useState({isLive: true});
  const feed = useLoad(
    options => (isLive ? tail(stream, options) : readBack(stream, from, EVENTS_MAX, options.signal).then(events => ({events}))),
    [isLive, from], isLive ? 1000 : undefined);
  useEffect(() => feed.data && onEvents(feed.data.events), [feed.data]);
  const before = feed.data?.events.at(-1)?.[stream === undefined ? 'position' : 'version'] - 1;
  const tools = html`
    ${isLive && !feed.error && html`<${Badge} tone="good">${feed.data?.isSample ? 'live, too fast to show all' : 'live'}<//>`}
    <button data-repeats aria-disabled=${!(before >= 0)} onClick=${() => setMode({from: before})}>Older</button>
    <button onClick=${() => setMode({isLive: !isLive})}>${isLive ? 'Pause' : 'Follow'}</button>
    <button onClick=${() => append(stream)}>Append…</button>`;
  const isToday = time => new Date(time).toDateString() === new Date().toDateString();
  return html`
    <${Card} title=${stream === undefined ? 'All streams' : html`<span class="mono">${preview(stream)}</span>`} tools=${tools}>
      ${stream !== undefined && html`<${StreamFacts} stream=${stream} version=${feed.data?.events[0]?.version} />`}
      <${Loaded} from=${feed} needs=${stream === undefined ? '+event.readall +event.subscribeall allkeys' : '+event.read +event.subscribe'}>${({events}) => html`
        <${Table} rows=${events} empty=${html`<${Empty} title="No events">Events that EVENT.APPEND adds appear here at once.<//>`} columns=${[
          {title: 'Time', kind: 'tight', cell: ({time}) => (isToday(time) ? clock(time) : dateTime(time))},
          ...(stream === undefined ? [{title: 'Stream', kind: 'mono tight', cell: streamLink}] : []),
          {title: 'Version', kind: 'number tight', cell: ({version}) => count(version)},
          {title: 'Type', kind: 'tight', cell: ({type}) => type && html`<${Badge}>${preview(type, 30)}<//>`},
          {title: 'Data', kind: 'mono fill', cell: event => html`
            <div>
              <span>${event.data}<small>${[event.id && `ID ${event.id}`, event.metadata].filter(Boolean).join(' · ')}</small></span>
              ${showEvent(event)}
            </div>`},
        ]} />`}
      <//>
    <//>`;
}

export function Events({route}) {
  const stream = route.stream === undefined ? undefined : unescaped(route.stream);
  const [seen, setSeen] = useState([]);
  useOutdated(() => setSeen([]));
  const onEvents = events => setSeen(older => [...new Set([...events.map(event => event.stream), ...older])].slice(0, STREAMS_MAX));
  return html`
    <${Page} title="Events" about="The streams of the event store, newest events first.">
      <${Groups} selected=${route.group} />
      <${Split} isNarrow selected=${stream}>
        <${Streams} prefix=${route.prefix} stream=${stream} seen=${seen} />
        <${Feed} key=${`${stream === undefined}${stream}`} stream=${stream} onEvents=${onEvents} />
      <//>
    <//>`;
}
