// The commands that read and change each type. A change keeps the times to live of key and field.
//
// page(key, from, count) is the command for a page, and rows(reply, from, count) makes {rows, next} of
// its reply. A row has a cell for each column. add(key, …fields), edit(key, row, value) and
// remove(key, row) are commands; edit replaces the last cell. They reply nil or 0 if they do nothing.
// A stream's row also has its fields as pairs, so that each value can be decoded.
import {call, Failure, pairs} from './api.js';
import {SKETCHES} from './sketch.js';

const FIELD = {label: 'Field', isName: true};
const VALUE = {label: 'Value', isLong: true};

// Other clients shift the elements of a list, so the check and the change must be one step.
const IF_AT_INDEX = "if redis.call('LINDEX', KEYS[1], ARGV[1]) ~= ARGV[2] then return 0 end";

// Only an element between equal ones must be marked, which needs memory. The LREM before that fails if the next would.
const REMOVE_AT_INDEX = `${IF_AT_INDEX}
for _, side in ipairs({1, -1}) do
  if redis.call('LPOS', KEYS[1], ARGV[2], 'RANK', side) == tonumber(ARGV[1]) then return redis.call('LREM', KEYS[1], side, ARGV[2]) end
end
redis.call('LREM', KEYS[1], 1, ARGV[3])
redis.call('LSET', KEYS[1], ARGV[1], ARGV[3])
return redis.call('LREM', KEYS[1], 1, ARGV[3])`;

// Takes an expected reply, the number of arguments of the command that must give it, that command, and the change.
const IF_SAME = `local last = ARGV[2] + 2
local now = redis.call(unpack(ARGV, 3, last))
if (now and '=' .. now or '') ~= ARGV[1] then return false end
return {redis.call(unpack(ARGV, last + 1))}`;

// SET would drop the content type of a document.
const REPLACE_DOCUMENT = `local value, type, ttl = unpack(redis.call('CACHE.GET', KEYS[1]) or {})
if value ~= ARGV[1] then return 0 end
local expiry = ttl < 0 and {} or {'PX', math.max(ttl, 1)}
return redis.call('CACHE.SET', KEYS[1], ARGV[2], type, unpack(expiry))`;

const scanned = toRows => ([cursor, items]) => ({rows: toRows(items), next: cursor === '0' ? null : cursor});
const ranked = toRows => (items, from, count) => {
  const rows = toRows(items, from);
  return {rows: rows.slice(0, count), next: rows.length > count ? from + count : null};
};

export const JSON_TYPE = 'ReJSON-RL';

/** How a reply of TYPE is shown. */
export const typeLabel = type => TYPES[type]?.label ?? type;

export const TYPES = {
  string: {
    fields: [VALUE],
    add: (key, value) => ['SET', key, value, 'NX'],
    replace: (key, old, value, contentType) =>
      contentType ? ['EVAL', REPLACE_DOCUMENT, 1, key, old, value] : ['SET', key, value, 'IFEQ', old, 'KEEPTTL'],
  },
  [JSON_TYPE]: {
    label: 'json', fields: [{label: 'Value', isJson: true}],
    add: (key, value) => ['JSON.SET', key, '$', value, 'NX'],
  },
  hash: {
    length: 'HLEN', noun: 'field', columns: ['Field', 'Value'], fields: [FIELD, VALUE],
    page: (key, from, count) => ['HSCAN', key, from, 'COUNT', count],
    rows: scanned(pairs),
    add: (key, field, value) => ['HSETNX', key, field, value],
    current: (key, [field]) => ['HGET', key, field],
    edit: (key, [field], value) => ['HSETEX', key, 'FXX', 'KEEPTTL', 'FIELDS', 1, field, value],
    remove: (key, [field]) => ['HDEL', key, field],
    ttls: (key, rows) => ['HPTTL', key, 'FIELDS', rows.length, ...rows.map(([field]) => field)],
    expire: (key, [field], seconds) => [...(seconds ? ['HEXPIRE', key, seconds] : ['HPERSIST', key]), 'FIELDS', 1, field],
  },
  list: {
    length: 'LLEN', noun: 'element', columns: ['Index', 'Value'], fields: [VALUE],
    page: (key, from, count) => ['LRANGE', key, from, from + count],
    rows: ranked((items, from) => items.map((item, at) => [from + at, item])),
    add: (key, value) => ['RPUSH', key, value],
    edit: (key, [index, old], value) => ['EVAL', `${IF_AT_INDEX} redis.call('LSET', KEYS[1], ARGV[1], ARGV[3]) return 1`, 1, key, index, old, value],
    remove: (key, [index, old]) => [
      'EVAL', REMOVE_AT_INDEX, 1, key, index, old,
      `removed ${crypto.getRandomValues(new Uint32Array(4))}`,
    ],
  },
  set: {
    length: 'SCARD', noun: 'member', columns: ['Member'], fields: [{label: 'Member', isLong: true}],
    page: (key, from, count) => ['SSCAN', key, from, 'COUNT', count],
    rows: scanned(items => items.map(item => [item])),
    add: (key, member) => ['SADD', key, member],
    remove: (key, [member]) => ['SREM', key, member],
  },
  zset: {
    length: 'ZCARD', noun: 'member', columns: ['Member', 'Score'], fields: [{label: 'Member', isLong: true}, {label: 'Score'}],
    page: (key, from, count, isAscending) => ['ZRANGE', key, from, from + count, ...(isAscending ? [] : ['REV']), 'WITHSCORES'],
    rows: ranked(pairs),
    add: (key, member, score) => ['ZADD', key, 'NX', score, member],
    current: (key, [member]) => ['ZSCORE', key, member],
    edit: (key, [member], score) => ['ZADD', key, 'XX', score, member],
    remove: (key, [member]) => ['ZREM', key, member],
  },
  stream: {
    length: 'XLEN', noun: 'record', columns: ['ID', 'Fields'], fields: [FIELD, VALUE],
    page: (key, from, count) => ['XREVRANGE', key, from || '+', '-', 'COUNT', count + 1],
    rows: (items, from, count) => ({
      rows: items.slice(0, count).map(([id, fields]) => Object.assign([id, pairs(fields).map(pair => pair.join(': ')).join(', ')], {fields: pairs(fields)})),
      next: items[count]?.[0] ?? null,
    }),
    add: (key, field, value) => ['XADD', key, '*', field, value],
    remove: (key, [id]) => ['XDEL', key, id],
  },
  array: {
    length: 'ARCOUNT', noun: 'element', columns: ['Index', 'Value'], fields: [{label: 'Index'}, VALUE],
    page: (key, from, count) => ['ARSCAN', key, from, 2n ** 64n - 2n, 'LIMIT', count + 1],
    rows: (items, from, count) => ({rows: items.slice(0, count), next: items[count]?.[0] ?? null}),
    add: (key, index, value) => ['ARSET', key, index, value],
    occupant: (key, index) => ['ARGET', key, index],
    current: (key, [index]) => ['ARGET', key, index],
    edit: (key, [index], value) => ['ARSET', key, index, value],
    remove: (key, [index]) => ['ARDEL', key, index],
  },
  vectorset: {label: 'vectors'},
  table: {
    page: (key, from, count) => ['TABLE.QUERY_RO', 1, key, 'LIMIT', from, count + 1],
    rows: ([columns, types, items], from, count) => ({columns, types, ...ranked(rows => rows)(items, from, count)}),
  },
  'TSDB-TYPE': {label: 'series'},
  ...SKETCHES,
};

export const conflict = () => new Failure('ERR Nothing was changed: the value has been modified since it was shown, or the entry already exists.');

/** The error of one of the scripts above, as if its command had been sent alone: the scripts are an implementation detail. */
const withoutScript = error => Object.assign(error, {
  message: error.message.replace(/ script: [0-9a-f]{40}, on .*|, with args beginning with: .*|@?user_script:\d+: /gs, '').replace(/^ERR ACL failure in script:/, 'NOPERM'),
});

const lacksScripts = error => error.code === 'NOPERM' || error.message.startsWith("ERR unknown command 'EVAL'");

/** Runs one of the changes above, and fails if it has done nothing. */
export async function change(command, store) {
  if (!(await call(command, {store}).catch(error => Promise.reject(withoutScript(error))))) {
    throw conflict();
  }
}

/** Runs a change if a check has the expected reply: in one step, unless the user may not run scripts. */
export async function changeIf(check, expected, command, store) {
  const script = ['EVAL', IF_SAME, 1, check[1], expected === null ? '' : `=${expected}`, check.length, ...check, ...command];
  const replies = await call(script, {store}).catch(async error => {
    if (!lacksScripts(error)) {
      throw withoutScript(error);
    }
    return (await call(check, {store})) === expected ? [await call(command, {store})] : null;
  });
  if (replies === null || (!replies[0] && check[0] === 'EXISTS')) {
    throw conflict();
  }
}
