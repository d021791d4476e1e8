// The streams of the event store, and their events as they come.
import {call, Failure, members, request, toMap} from './api.js';
import {decode, escaped, preview, unescaped, utf8} from './bytes.js';
import {ShowAll} from './dialog.js';
import {clock, count, counted, dateTime, duration} from './format.js';
import {go, linkWith, pause, useLoad, useState} from './hooks.js';
import {Badge, Card, Empty, Facts, html, Loaded, Page, Table} from './ui.js';

const EVENTS_MAX = 200;
const DATA_SHOWN = 300;
const TEXT_PER_SECOND = 256 << 10;

const isEvent = event => event.time > 0 && !event.deleted && !event.truncated;
const cut = event => ({...event, data: preview(event.data, DATA_SHOWN), isCut: event.data.length > DATA_SHOWN});

async function readData({stream, version}, options) {
  const [event] = (await call(['EVENT.READ', stream, 'FROM', version, 'COUNT', 1], options)).map(toMap);
  return event?.version === version ? event.data : Promise.reject(new Failure('ERR This event has been removed.'));
}

async function readBack(stream, from, amount, signal) {
  const command = stream === undefined ? ['EVENT.READALL'] : ['EVENT.READ', stream];
  const events = await call([...command, 'REV', 'COUNT', amount, ...(from === undefined ? [] : ['FROM', from])], {signal});
  return events.map(toMap).filter(isEvent).map(cut);
}

/** Publishes the newest events, and then each new one. Returns if the tab is hidden, or if they come too fast. */
async function tail(stream, {signal: outer, previous, publish}) {
  const end = new AbortController();
  const signal = AbortSignal.any([outer, end.signal]);
  document.addEventListener('visibilitychange', () => end.abort(), {signal});
  const path = stream === undefined
    ? `subscribe/all?from=$${(await members(signal).catch(() => null)) ? '&cluster=true' : ''}`
    : `subscribe/streams/${encodeURIComponent(decode(stream))}?from=$`;
  let events = [];
  try {
    const reader = (await request(path, {signal})).body.pipeThrough(new TextDecoderStream()).getReader();
    events = await readBack(stream, undefined, EVENTS_MAX, signal); // after subscribing, so that none is missed
    publish({events, isSample: previous?.isSample});
    for (let text = '', second, amount; ; await pause(100, signal)) {
      const part = await reader.read().catch(() => ({done: true}));
      if (part.done) {
        throw new Failure('OFFLINE The subscription has ended.');
      }
      const now = Math.floor(Date.now() / 1000);
      amount = (now === second ? amount : 0) + part.value.length;
      second = now;
      if (amount > TEXT_PER_SECOND) {
        return {events, isSample: true};
      }
      const messages = (text + part.value).split('\n\n');
      text = messages.pop();
      const added = messages.filter(each => !each.includes('event: checkpoint\n'))
        .map(each => JSON.parse(/^data: ([^\n]*)/m.exec(each)?.[1] ?? '{}')).filter(isEvent)
        .map(event => cut({...event, stream: utf8(event.streamId), type: utf8(event.eventType), data: atob(event.data)}))
        .filter(event => !events.some(known => known.version === event.version && known.stream === event.stream));
      publish({events: (events = [...added.reverse(), ...events].slice(0, EVENTS_MAX))});
    }
  } catch (error) {
    return signal.aborted ? {events} : Promise.reject(error);
  } finally {
    end.abort();
  }
}

function Streams({stream}) {
  const streams = useLoad(async ({signal, previous = []}) => {
    const events = await readBack(undefined, undefined, 1000, signal);
    const latest = new Map([...previous, ...events.reverse()].map(event => [event.stream, event]));
    return [...latest.values()].sort((a, b) => b.time - a.time).slice(0, 500).sort((a, b) => (a.stream < b.stream ? -1 : 1));
  }, [], 10_000);
  return html`
    <${Card} title="Recently written streams">
      <div class="toolbar">
        <input type="search" class="wide" data-main aria-label="Stream" placeholder="Open any stream by its name" onChange=${({target}) => go({stream: target.value || null})} />
      </div>
      <div class="tree">
        <div class="row"><a href=${linkWith({stream: null})} aria-current=${stream === undefined}><b>All streams</b></a></div>
        <${Loaded} from=${streams} needs="+event.readall allkeys">${list => list.map(({stream: name, version}) => html`
          <div class="row">
            <a href=${linkWith({stream: escaped(name)})} aria-current=${name === stream}>
              <span class="name">${preview(name)}</span><small title="The last version">v${count(version)}</small>
            </a>
          </div>`)}
        <//>
      </div>
    <//>`;
}

function StreamFacts({stream}) {
  const {data} = useLoad(({signal}) => call(['EVENT.INFO', stream], {signal}).then(toMap), [], 2000);
  const retention = data && [data['max-count'] && counted(data['max-count'], 'event'), data['max-age'] && duration(data['max-age'])].filter(Boolean);
  return data && html`<${Facts} facts=${{Events: count(data.events), 'Next version': count(data['next-version']), Retention: retention.join(', ') || 'all events'}} />`;
}

function Feed({stream}) {
  const [{isLive, from}, setMode] = useState({isLive: true});
  const feed = useLoad(
    options => (isLive ? tail(stream, options) : readBack(stream, from, EVENTS_MAX, options.signal).then(events => ({events}))),
    [isLive, from], isLive ? 1000 : undefined);
  const before = feed.data?.events.at(-1)?.[stream === undefined ? 'position' : 'version'] - 1;
  const tools = html`
    ${isLive && !feed.error && html`<${Badge} tone="good">${feed.data?.isSample ? 'live, too fast to show all' : 'live'}<//>`}
    <button disabled=${!(before >= 0)} onClick=${() => setMode({from: before})}>Older</button>
    <button onClick=${() => setMode({isLive: !isLive})}>${isLive ? 'Pause' : 'Follow'}</button>`;
  const isToday = time => new Date(time).toDateString() === new Date().toDateString();
  return html`
    <${Card} title=${stream === undefined ? 'All streams' : html`<span class="mono">${preview(stream)}</span>`} tools=${tools}>
      ${stream !== undefined && html`<${StreamFacts} stream=${stream} />`}
      <${Loaded} from=${feed} needs=${stream === undefined ? '+event.readall +event.subscribeall allkeys' : '+event.read +event.subscribe'}>${({events}) => html`
        <${Table} rows=${events} empty=${html`<${Empty} title="No events">Those that EVENT.APPEND adds appear here at once.<//>`} columns=${[
          {title: 'Time', kind: 'tight', cell: ({time}) => (isToday(time) ? clock(time) : dateTime(time))},
          ...(stream === undefined ? [{title: 'Stream', kind: 'mono tight', cell: event => html`<a href=${linkWith({stream: escaped(event.stream)})}>${preview(event.stream, 30)}</a>`}] : []),
          {title: 'Version', kind: 'number tight', cell: ({version}) => count(version)},
          {title: 'Type', kind: 'tight', cell: ({type}) => type && html`<${Badge}>${preview(type, 30)}<//>`},
          {title: 'Data', kind: 'mono', cell: event => html`${event.data}${event.isCut && html`<${ShowAll} title="Data" load=${options => readData(event, options)} />`}`},
        ]} />`}
      <//>
    <//>`;
}

export function Events({route}) {
  const stream = route.stream === undefined ? undefined : unescaped(route.stream);
  return html`
    <${Page} title="Events" about="The streams of the event store, newest events first.">
      <div class="split narrow"><${Streams} stream=${stream} /><${Feed} key=${`${stream === undefined}${stream}`} stream=${stream} /></div>
    <//>`;
}
