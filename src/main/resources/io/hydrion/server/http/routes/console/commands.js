// A prompt for commands, with completion and help from COMMAND DOCS.
import {call, Failure, pairs, pipeline, toMap, withDoubt} from './api.js';
import {plainText, preview, quoted, utf8} from './bytes.js';
import {ask} from './dialog.js';
import {count} from './format.js';
import {go, reloadAll, useAction, useKept, useLayoutEffect, useLoad, useRef, useState} from './hooks.js';
import {replyFiles, Save} from './results.js';
import {Card, Empty, html, VERBATIM} from './ui.js';

const HISTORY_MAX = 100;
const LINES_MAX = 2000;
const SUGGESTIONS_MAX = 8;

/** Commands whose replies are text in lines. Other replies may be data, and are shown byte by byte. */
const REPORTS = ['INFO', 'CLIENT', 'CLUSTER', 'DEBUG', 'LATENCY', 'LOLWUT', 'MEMORY', 'TABLE.EXPLAIN'];

/** A word after which a line may have a password, and the rest of that line. */
const SECRET = /((?:^|\s)["']?(?:auth2?|setuser|requirepass|masterauth|primaryauth|\S+-pass|cluster-secret[a-z-]*)["']?[ \t]).+/gi;

const WORD = /"((?:\\.|[^"\\])*)"(?=[ \t]|$)|'((?:\\'|[^'])*)'(?=[ \t]|$)|[^ \t]+/g;
const ESCAPES = {n: '\n', r: '\r', t: '\t', b: '\b', a: '\x07'};

/** Splits a line as redis-cli does: escapes hold only between double quotes. */
export function words(line) {
  return [...utf8(line).matchAll(WORD)].map(([all, double, single]) => {
    if (double === undefined && single === undefined && /^["']/.test(all)) {
      throw new Failure('ERR unbalanced quotes');
    }
    const unescape = (_, code, letter) => (code ? String.fromCharCode(parseInt(code, 16)) : ESCAPES[letter] ?? letter);
    return double?.replace(/\\(?:x([0-9a-fA-F]{2})|(.))/g, unescape) ?? single?.replaceAll("\\'", "'") ?? all;
  });
}

const isNamed = (command, names) => names.includes(command?.[0].toUpperCase());

/** Each run uses a new connection, so a transaction or login does not carry over to the next run. */
function checkComplete(commands) {
  const open = commands.findLast(command => isNamed(command, ['MULTI', 'WATCH', 'EXEC', 'DISCARD', 'UNWATCH']));
  if (isNamed(open, ['MULTI', 'WATCH']) || isNamed(commands.at(-1), ['AUTH', 'HELLO', 'READONLY', 'ASKING'])) {
    throw new Failure('ERR Nothing was run: connection state does not carry over to the next run. Put all the commands into one run, with Shift Enter.');
  }
  if (commands.some(command => isNamed(command, ['QUIT']) || (isNamed(command, ['HELLO']) && command[1] === '3'))) {
    throw new Failure('ERR Nothing was run: the console cannot read replies after QUIT or HELLO 3.');
  }
}

/** Tries each SELECT first, unless the run may make it possible: after one that fails, the rest would run in the wrong store. */
async function checkStores(commands, options) {
  const end = commands.findIndex(command => isNamed(command, ['STORE.CREATE', 'AUTH', 'HELLO']));
  const selections = commands.slice(0, end).filter(command => isNamed(command, ['SELECT'])); // nothing follows the last
  for (const selection of selections) {
    await call(selection, options).catch(error => {
      throw new Failure(`ERR Nothing was run: ${preview(selection.join(' '))} fails with ${error.message}`);
    });
  }
}

function syntax(argument) {
  const {name, display_text: text = name, type, token, flags = [], arguments: parts} = toMap(argument);
  const own = type === 'pure-token' ? '' : parts ? parts.map(syntax).join(type === 'oneof' ? ' | ' : ' ') : text;
  const all = [token, own, flags.includes('multiple') && '…'].filter(Boolean).join(' ');
  return flags.includes('optional') ? `[${all}]` : type === 'oneof' ? `<${all}>` : all;
}

const tokensOf = parts => parts.map(toMap).flatMap(({token, arguments: inner = []}) => [...(token ? [token] : []), ...tokensOf(inner)]);

/** Commands and subcommands, in the order of their names. */
const docsOf = reply => pairs(reply).flatMap(([name, doc]) => {
  const {summary, complexity, arguments: parts = [], subcommands = []} = toMap(doc);
  const own = {name: name.replace('|', ' ').toUpperCase(), summary, complexity, syntax: parts.map(syntax).join(' '), tokens: tokensOf(parts)};
  return [own, ...docsOf(subcommands)];
}).sort((a, b) => (a.name < b.name ? -1 : 1));

/** The help for a line, and its completions. */
function complete(docs, line) {
  const upper = line.toUpperCase();
  const help = docs.findLast(({name}) => `${upper} `.startsWith(`${name} `));
  const named = line ? docs.filter(({name}) => name.startsWith(upper)) : [];
  const word = /\S*$/.exec(upper)[0];
  const tokens = help && word ? [...new Set(help.tokens)].filter(token => token.startsWith(word)) : [];
  const suggestions = named.length > 0
    ? named.map(({name, summary}) => ({name, summary, line: name}))
    : tokens.map(name => ({name, line: line.slice(0, -word.length) + name}));
  return {help, suggestions: suggestions.slice(0, SUGGESTIONS_MAX)};
}

function* lines(reply, isReport) {
  if (Array.isArray(reply) && reply.length > 0) {
    for (const [at, element] of reply.entries()) {
      let label = `${at + 1}) `.padStart(`${reply.length}) `.length);
      for (const line of lines(element)) {
        yield label + line;
        label = ' '.repeat(label.length);
      }
    }
  } else if (typeof reply === 'string') {
    const text = isReport && reply.length < 100_000 && reply.includes('\n') ? plainText(reply.replaceAll('\r\n', '\n')) : null;
    yield* text?.split('\n') ?? [quoted(reply, 10_000)];
  } else {
    yield reply === null ? '(nil)' : reply instanceof Failure ? `(error) ${reply.message}${reply.advice}` : Array.isArray(reply) ? '(empty array)' : `(integer) ${reply}`;
  }
}

function printed(reply, command) {
  const shown = [];
  for (const line of lines(reply, isNamed(command, REPORTS))) {
    if (shown.push(line) === LINES_MAX) {
      shown.push(`… (only ${count(LINES_MAX)} lines are shown)`);
      break;
    }
  }
  return {text: shown.join('\n'), isError: reply instanceof Failure};
}

export function Commands({store}) {
  const {data: docs = []} = useLoad(async ({signal}) => docsOf(await call(['COMMAND', 'DOCS'], {signal})), []);
  const [input, setInput] = useState('');
  const [history, setHistory] = useKept('history', []);
  const [back, setBack] = useState(0); // how far the arrow keys have gone into the history
  const [last, setLast] = useState(null); // only its reply is kept in full
  const [log, field] = [useRef(), useRef()];
  useLayoutEffect(() => log.current.scrollTo(0, log.current.scrollHeight), [history]);

  const start = input.lastIndexOf('\n') + 1;
  const {help, suggestions} = complete(docs, input.slice(start));
  const accept = ({line}) => {
    setInput(`${input.slice(0, start)}${line} `);
    field.current.focus();
  };
  const {run, stop, isBusy} = useAction(async signal => {
    setInput('');
    setBack(0);
    let commands, replies;
    try {
      commands = input.split('\n').map(words).filter(command => command.length > 0);
      checkComplete(commands);
      await checkStores(commands, {store, signal});
      replies = await pipeline(commands, {store, signal});
      const selection = commands.findLast((command, at) => isNamed(command, ['SELECT']) && !(replies[at] instanceof Failure));
      if (selection) {
        go({store: selection[1]});
      }
      if (commands.some(command => isNamed(command, ['STORE.CREATE', 'STORE.DROP']))) {
        reloadAll();
      }
    } catch (error) {
      replies = [signal.aborted ? new Failure('Stopped waiting. The command may have run.') : withDoubt(error)];
    }
    const shown = input.replace(SECRET, '$1(hidden)');
    const outputs = replies.map((reply, at) => printed(reply, commands?.[at]));
    setHistory(older => [...older, {store, shown, input: shown === input ? input : '', outputs}].slice(-HISTORY_MAX));
    setLast(replies.length === 0 || replies.at(-1) instanceof Failure ? null : {reply: replies.at(-1)});
  });
  const submit = () => {
    const drastic = /^\s*["']?(FLUSHALL|FLUSHDB|SHUTDOWN|STORE\.DROP)\b/im.exec(input)?.[1].toUpperCase();
    if (isBusy || !input.trim()) {
      return;
    } else if (drastic) {
      ask({title: `Run ${drastic}?`, text: `It cannot be undone. The run begins in the store ${store || 'default'}.`, confirm: 'Run it', isDanger: true, action: () => void run()});
    } else {
      run();
    }
  };
  const onKeyDown = event => {
    const step = {ArrowUp: 1, ArrowDown: -1}[event.key];
    if (event.key === 'Enter' && !event.shiftKey && !event.isComposing) {
      submit();
    } else if (event.key === 'Tab' && !event.shiftKey && suggestions.length > 0) {
      accept(suggestions[0]);
    } else if (step && start === 0 && back + step >= 0 && back + step <= history.length) {
      setBack(back + step);
      setInput(history[history.length - back - step]?.input ?? '');
    } else {
      return;
    }
    event.preventDefault();
  };
  return html`
    <${Card}>
      <div class="log" ref=${log} role="log" tabindex="0">
        ${history.length === 0 && html`
          <${Empty} title="Type a command">Each run has a connection of its own. Put MULTI … EXEC on several lines of one run.<//>`}
        ${history.map(({store, shown, outputs}) => html`
          <div>
            <pre class="input"><small>${store || 'default'} ›</small> ${shown}</pre>
            ${outputs.map(({text, isError}) => html`<pre class=${isError ? 'error' : ''}>${text}</pre>`)}
          </div>`)}
        ${last && html`<div class="tools"><small>Save the last reply</small><${Save} load=${() => replyFiles(last.reply)} onError=${reportError} /></div>`}
      </div>
      <div class="toolbar prompt">
        <textarea ref=${field} class="mono wide" data-main aria-label="Command" placeholder="SET greeting hello" ...${VERBATIM}
          rows=${Math.min(8, input.split('\n').length)} value=${input} onInput=${({target}) => setInput(target.value)} onKeyDown=${onKeyDown} />
        ${isBusy ? html`<button onClick=${stop}>Stop</button>` : html`<button class="primary" onClick=${submit}>Run</button>`}
      </div>
      <div class="help">
        ${suggestions.length > 0 && html`
          <div class="chips">${suggestions.map(each => html`<button class="mono" title=${each.summary} onClick=${() => accept(each)}>${each.name}</button>`)}</div>`}
        ${help
          ? html`<code><b>${help.name}</b> ${help.syntax}</code><p>${help.summary} <small>${help.complexity}</small></p>`
          : html`<p><kbd>Enter</kbd> runs · <kbd>Shift Enter</kbd> adds a line · <kbd>Tab</kbd> completes · <kbd>↑</kbd> recalls the last command</p>`}
      </div>
    <//>`;
}
