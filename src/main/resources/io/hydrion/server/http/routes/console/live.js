// What happens right now: the commands of MONITOR, and published messages.
import {call, messages} from './api.js';
import {beginning, contains, hasWildcards, preview, quoted, typedPattern, unescaped, utf8} from './bytes.js';
import {ask, ShowAll} from './dialog.js';
import {count, counted, preciseClock} from './format.js';
import {useLoad, useRef, useState} from './hooks.js';
import {Badge, Card, Empty, html, Notice, Page, Problem, Table, Tabs, VERBATIM} from './ui.js';

const ROWS_MAX = 200;
const ROW_BYTES = 16 << 10;
const DRAW_MILLIS = 250;

const inPath = bytes => bytes.replace(/[^\w*:-]/g, byte => `%${byte.charCodeAt(0).toString(16).padStart(2, '0')}`);
const time = {title: 'Time', kind: 'tight', cell: row => preciseClock(row.time)};

/** A copy: a slice would keep all of a long message in memory. */
const cut = bytes => structuredClone(beginning(bytes, ROW_BYTES));

/** The bytes of the arguments in a line of MONITOR, which quotes them and escapes all but ASCII. The last may be cut off. */
const argumentsOf = line => Array.from(line.matchAll(/"((?:\\.|[^"\\])*)"?/g), ([, word]) => unescaped(word));

function commandCell({words: [name, ...rest], text, isCut}) {
  const whole = () => utf8([name, ...rest].map(word => quoted(word)).join(' ') + (isCut ? ' …' : ''));
  return html`
    <div>
      <span><b>${preview(name).toUpperCase()}</b> ${rest.slice(0, 50).map(word => quoted(word, 300)).join(' ')}</span>
      ${text.length > 60 && html`<${ShowAll} title="Command" load=${whole} />`}
    </div>`;
}

const FEEDS = {
  commands: {
    title: 'Commands', noun: 'command', needs: '+monitor',
    about: 'MONITOR shows the commands that this node runs. It slows the server down while it is on.',
    path: () => 'MONITOR',
    row: line => {
      const [, seconds, database, client, command] = /^([\d.]+) \[(\d+) (.*?)\] (".*)/s.exec(line) ?? [];
      const words = command && argumentsOf(cut(command));
      return words && {time: 1000 * seconds, database, source: cut(client), words, text: words.join(' '), isCut: command.length > ROW_BYTES || !command.endsWith('"')};
    },
    columns: [
      time,
      {title: 'Database', kind: 'number tight', cell: ({database}) => database},
      {title: 'Client', kind: 'mono tight', cell: ({source}) => preview(source)},
      {title: 'Command', kind: 'mono fill', cell: commandCell},
    ],
  },
  messages: {
    title: 'Pub/Sub', noun: 'message', needs: '+subscribe +psubscribe allchannels',
    about: 'Messages appear here as they are published. The console counts as a subscriber while it listens.',
    // A user who may read a channel may not use any pattern that matches it.
    path: channel => (hasWildcards(channel) ? `PSUBSCRIBE/${inPath(typedPattern(channel))}` : `SUBSCRIBE/${inPath(utf8(channel))}`),
    row: parts => /^p?message$/.test(parts[0]) && {time: Date.now(), source: cut(parts.at(-2)), text: cut(parts.at(-1)), length: parts.at(-1).length},
    columns: [
      time,
      {title: 'Channel', kind: 'mono tight', cell: ({source}) => preview(source, 60)},
      {title: 'Message', kind: 'mono fill', cell: ({text, length}) => html`
        <div><span>${preview(text, 300)}</span><${ShowAll} title="Message" length=${length} load=${() => text} /></div>`},
    ],
  },
};

const NOTHING = {rows: [], total: 0};

/** Adds rows until it is stopped, or they come too fast. In a hidden tab, it waits. */
function useFeed(feed, path, filter) {
  const [seen, setSeen] = useState(NOTHING);
  const fits = useRef();
  fits.current = row => !filter || contains(`${row.source} ${row.text}`, filter);
  const {data: isLive, error} = useLoad(async ({signal, publish}) => {
    let [pending, timer] = [[], undefined];
    const draw = () => {
      const added = pending.reverse();
      [pending, timer] = [[], undefined];
      setSeen(({rows, total}) => ({rows: [...added.slice(0, ROWS_MAX), ...rows].slice(0, ROWS_MAX), total: total + added.length}));
    };
    for await (const batch of path ? messages(path, signal) : []) {
      publish(true);
      pending = pending.concat(batch.map(feed.row).filter(row => row && fits.current(row)));
      timer ??= setTimeout(draw, DRAW_MILLIS);
    }
    return false;
  }, [path], path ? 1000 : undefined, {ignoresChanges: true}); // to subscribe again would lose messages
  return {rows: seen.rows.filter(fits.current), total: seen.total, isLive: isLive && !error, error, clear: () => setSeen(NOTHING)};
}

function Feed({feed}) {
  const [channel, setChannel] = useState('*');
  const [filter, setFilter] = useState('');
  const [path, setPath] = useState(null); // not in the URL: a link must not start MONITOR
  const {rows, total, isLive, error, clear} = useFeed(feed, path, filter);
  const hasChannels = feed === FEEDS.messages;
  const hasEnded = ['TOOLARGE', 'NOPERM'].includes(error?.code);
  const toggle = event => {
    event.preventDefault();
    setPath(path ? null : feed.path(channel || '*'));
  };
  const send = () => ask({
    title: 'Publish a message', confirm: 'Publish',
    fields: [{label: 'Channel', isName: true, value: hasWildcards(channel) ? '' : utf8(channel)}, {label: 'Message', isLong: true}],
    action: (to, message) => call(['PUBLISH', to, message]),
  });
  return html`
    <${Card}>
      <div class="toolbar">
        <form class="tools" onSubmit=${toggle}>
          ${hasChannels && html`
            <input class="mono" data-main aria-label="Channel or pattern" placeholder="A channel, or orders:*" ...${VERBATIM}
              readonly=${!!path} value=${channel} onInput=${({target}) => setChannel(target.value)} />`}
          <button class=${path ? '' : 'primary'}>${hasEnded ? 'Reset' : path ? 'Stop' : 'Start'}</button>
        </form>
        <input type="search" class="wide" data-main aria-label="Filter" placeholder="Filter" ...${VERBATIM} value=${filter} onInput=${({target}) => setFilter(target.value)} />
        ${isLive && html`<${Badge} tone="good">live<//>`}
        ${hasChannels && html`<button onClick=${send}>Publish…</button>`}
        <button aria-disabled=${total === 0} onClick=${clear}>Clear</button>
      </div>
      ${error?.code === 'TOOLARGE'
        ? html`<${Notice} tone="warning" title="Stopped: there is more than the console can show">hydrion cli keeps up with more.<//>`
        : error && html`<${Problem} error=${error} needs=${feed.needs} />`}
      <${Table} rows=${rows} columns=${feed.columns} empty=${html`<${Empty} title=${isLive ? `Waiting for ${feed.noun}s…` : 'Press Start'}>${feed.about}<//>`} />
      ${total > 0 && html`<footer>${total > rows.length && `The newest ${count(rows.length)} of `}${counted(total, feed.noun)}</footer>`}
    <//>`;
}

export function Live({route}) {
  const tab = Object.hasOwn(FEEDS, route.tab) ? route.tab : 'commands';
  const options = Object.fromEntries(Object.entries(FEEDS).map(([name, {title}]) => [name, title]));
  return html`
    <${Page} title="Live" about="Commands and Pub/Sub messages in real time." tools=${html`<${Tabs} name="tab" value=${tab} options=${options} />`}>
      <${Feed} key=${tab} feed=${FEEDS[tab]} />
    <//>`;
}
