// All requests to the server. Arguments and replies are bytes, as bytes.js describes.
import {fromArray, message, toArray, utf8} from './bytes.js';

const REPLY_MAX = 32 << 20;
const MESSAGE_BYTES_PER_SECOND = 2 << 20;

/** What to do about errors whose text is Redis's, and does not say it. */
const ADVICE = {
  CROSSSLOT: 'In a cluster, the keys of one command must be in the same slot. Give them the same hash tag, which is the part in braces: '
    + '{user:1}:cart, {user:1}:name and user:1 share a slot.',
};

/** An error of the server, or one of ours in the same form. Its first word is its code. */
export class Failure extends Error {
  get code() {
    return this.message.split(' ', 1)[0];
  }

  get advice() {
    return Object.hasOwn(ADVICE, this.code) ? `\n${ADVICE[this.code]}` : '';
  }
}

/** The error of a change. It says so if the change may have been made, since repeating it might then make it twice. */
export const withDoubt = error => (error.mayHaveRun || ['UNCONFIRMED', 'INDOUBT'].includes(error.code)
  ? new Failure(`${error.message}\nThe change may have been made anyway. Check before you repeat it.`)
  : error);

// The password is kept only in memory, never in a cookie, web storage or the URL.
let authorization = null;

export function setLogin(user, password) {
  authorization = user === null ? null : 'Basic ' + btoa(utf8(`${user}:${password}`));
}

/** Fetches a path as the user. The window gets the event "unauthorized" if the login is refused. */
export async function request(path, {headers, ...options} = {}) {
  const sent = authorization;
  const response = await fetch(path, {
    ...options,
    cache: 'no-store',
    headers: {...headers, 'x-client-name': 'hydrion-console', ...(sent && {authorization: sent})},
  }).catch(offline);
  if (response.ok) {
    return response;
  }
  const body = await response.json().catch(() => ({}));
  if (response.status === 401 && sent === authorization) {
    dispatchEvent(new Event('unauthorized'));
  }
  const failure = new Failure(body.error ?? `OFFLINE The server has answered with status ${response.status}.`);
  throw Object.assign(failure, {mayHaveRun: response.status >= 500});
}

// Only a restart changes it.
let isStandalone = false;

function offline(cause) {
  isStandalone &&= cause.name === 'AbortError';
  throw Object.assign(new Failure('OFFLINE The server has not answered.'), {mayHaveRun: true});
}

/** Runs commands on one connection, and returns their replies, with a Failure for each error. */
export async function pipeline(commands, {store, signal} = {}) {
  const json = JSON.stringify(commands.map(command => command.map(String)));
  if (/[^\0-\xff]/.test(json)) { // cut to a byte, it might become a quote and begin another command
    throw new Failure('ERR An argument is not valid.');
  }
  const response = await request(store ? `pipeline?store=${encodeURIComponent(store)}` : 'pipeline', {
    method: 'POST',
    headers: {'upstash-response-format': 'resp2'}, // JSON would round integers of 64 bits
    body: toArray(json),
    signal,
  });
  const reader = response.body.getReader();
  let bytes = '';
  for (let part; !(part = await reader.read().catch(offline)).done; ) {
    bytes += fromArray(part.value);
    if (bytes.length > REPLY_MAX) {
      await reader.cancel();
      throw new Failure('TOOLARGE The reply has more than 32 MB. Use hydrion cli for it.');
    }
  }
  return parse(bytes, commands.length);
}

/** Parses the given number of replies, or all of them. */
function parse(bytes, count) {
  let at = 0;
  const next = () => {
    const end = bytes.indexOf('\r\n', at);
    const type = bytes[at];
    const line = bytes.slice(at + 1, end);
    at = end + 2;
    switch (type) {
      case '+':
        return line;
      case '-':
        return new Failure(message(line));
      case ':':
        return Number.isSafeInteger(+line) ? +line : BigInt(line);
      case '*':
        return line === '-1' ? null : Array.from({length: +line}, next);
      case '$':
        return line === '-1' ? null : bytes.slice(at, (at += +line + 2) - 2);
      default:
        throw new Failure('ERR The console reads only RESP2.');
    }
  };
  const replies = [];
  while (count === undefined ? at < bytes.length : replies.length < count) {
    replies.push(next());
  }
  return replies;
}

/**
 * Opens a stream of server-sent events, and returns their data in batches. It ends when the tab is hidden.
 * It fails with TOOLARGE above bytesPerSecond, since unread data piles up in the server.
 */
export async function serverEvents(path, bytesPerSecond, {signal: outer, ...options}) {
  const end = new AbortController();
  const signal = AbortSignal.any([outer, end.signal]);
  const reader = (await request(path, {...options, signal})).body.pipeThrough(new TextDecoderStream()).getReader();
  document.addEventListener('visibilitychange', () => end.abort(), {signal});
  if (document.hidden) {
    end.abort();
  }
  return (async function* () {
    try {
      for (let text = '', second, amount; ; ) {
        const part = await reader.read().catch(() => ({done: true}));
        if (signal.aborted) {
          return;
        } else if (part.done) {
          throw new Failure('OFFLINE The subscription has ended.');
        }
        const now = Math.floor(Date.now() / 1000);
        amount = (now === second ? amount : text.length) + part.value.length;
        second = now;
        if (amount > bytesPerSecond) {
          throw new Failure('TOOLARGE Data arrives faster than the console can show it.');
        }
        const events = (text + part.value).split('\n\n');
        text = events.pop();
        yield events.filter(event => !event.includes('event: checkpoint\n')).flatMap(event => /^data: ([^\n]*)/m.exec(event)?.[1] ?? []);
      }
    } finally {
      end.abort();
    }
  })();
}

/** As serverEvents, for what a subscriber or a monitoring client receives. */
export async function* messages(path, signal) {
  const options = {method: 'POST', headers: {'upstash-response-format': 'resp2'}, signal};
  for await (const batch of await serverEvents(path, MESSAGE_BYTES_PER_SECOND, options)) {
    yield batch.flatMap(data => parse(atob(data)));
  }
}

/** As pipeline, but throws the first error. */
export async function all(commands, options) {
  const replies = await pipeline(commands, options);
  const failure = replies.find(reply => reply instanceof Failure);
  if (failure) {
    throw failure;
  }
  return replies;
}

export const call = async (command, options) => (await all([command], options))[0];

/** The command for another node of the cluster; without a node, for this one. */
export const onNode = (node, command) => (node ? ['CLUSTER', 'CALL', utf8(node), ...command] : command);

/** The nodes and shards of the cluster, or null if this server is in none. */
export async function members(signal) {
  try {
    return isStandalone ? null : await (await request('cluster/members', {signal})).json().catch(offline);
  } catch (failure) {
    if (failure.message.includes('cluster support disabled')) {
      isStandalone = true;
      return null;
    }
    throw failure;
  }
}

export const orElse = (reply, other) => (reply instanceof Failure ? other : reply);

export const pairs = flat => Array.from({length: flat.length / 2}, (_, i) => [flat[2 * i], flat[2 * i + 1]]);

export const toMap = flat => Object.fromEntries(pairs(flat));

/** The fields in parts such as "name:value". */
export function fields(parts, separator) {
  return Object.fromEntries(parts.filter(part => part.includes(separator)).map(part => {
    const at = part.indexOf(separator);
    return [part.slice(0, at), part.slice(at + 1)];
  }));
}

export const infoFields = text => fields(text.split('\r\n'), ':');
