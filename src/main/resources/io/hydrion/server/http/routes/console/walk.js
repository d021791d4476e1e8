// Adds up the pages of KEYS.TREE.
import {call, toMap} from './api.js';
import {pause, useLoad} from './hooks.js';
import {expiryOf} from './ui.js';

export const SLOTS = 16384;
export const WALK_NEEDS = '+keys.tree +scan +pttl';
const PAUSE_MILLIS = 10;
const FIRST_PAGE_KEYS = 5000; // few, so that something is shown at once

const compare = (a, b) => (a > b) - (a < b);
const byName = (a, b) => compare(a.name, b.name);
const byBytes = (a, b) => b.bytes - a.bytes || byName(a, b);
const expiry = ({expiresAt = Infinity}) => expiresAt;
const ORDERS = {NAME: byName, BYTES: byBytes, TTL: (a, b) => compare(expiry(a), expiry(b)) || byName(a, b)};

function add(total, page, order, limit) {
  const prefixes = new Map(total.prefixes.map(prefix => [prefix.name, prefix]));
  for (const [name, keys, bytes] of page.prefixes) {
    const known = prefixes.get(name) ?? {keys: 0, bytes: 0};
    prefixes.set(name, {name, keys: known.keys + keys, bytes: known.bytes + bytes});
  }
  const now = Date.now();
  const leaves = page.leaves.map(([name, type, bytes, ttl, length]) => ({name, type, bytes, expiresAt: expiryOf(ttl, now), isCut: length > name.length}));
  const largest = [...prefixes.values()].sort(order === 'BYTES' ? byBytes : (a, b) => b.keys - a.keys || byName(a, b));
  return {
    keys: total.keys + page.keys,
    bytes: total.bytes + page.bytes,
    leafKeys: total.leafKeys + page.leaf_keys,
    leaves: [...total.leaves, ...leaves].sort(ORDERS[order]).slice(0, limit),
    prefixes: largest.slice(0, limit).sort(order === 'BYTES' ? byBytes : byName),
    isPartial: total.isPartial || page.other_keys > 0 || largest.length > limit, // sums of prefixes are lower bounds
    slots: page.slots,
  };
}

/** The prefixes and leaves of a walk in one list. By name, prefixes come first, as folders do. */
export const rowsOf = ({prefixes, leaves}, order) => (order === 'NAME' ? [...prefixes, ...leaves] : [...prefixes, ...leaves].sort(ORDERS[order]));

/** Walks over the keys, and has the sums so far as its data. */
export function useWalk({store, prefix = '', delimiter = '', match = '', type = '', order = 'NAME', limit = 100}) {
  const options = [
    'PREFIX', prefix, 'DELIMITER', delimiter, 'SORTBY', order, 'LIMIT', limit,
    ...(match ? ['MATCH', match] : []), ...(type ? ['TYPE', type] : []),
  ];
  return useLoad(async ({signal, publish}) => {
    let total = {keys: 0, bytes: 0, leafKeys: 0, leaves: [], prefixes: []};
    for (let cursor = '0'; ; ) {
      const step = cursor === '0' ? ['COUNT', FIRST_PAGE_KEYS] : [];
      const page = toMap(await call(['KEYS.TREE', cursor, ...options, ...step], {store, signal}));
      total = add(total, page, order, limit);
      cursor = page.cursor;
      if (cursor === '0') {
        return total;
      }
      publish(total);
      await pause(PAUSE_MILLIS, signal);
    }
  }, [store, options]);
}
