// Reads a page of a collection, or searches it. The search runs in the browser, because no command looks into values or decodes them.
import {call} from './api.js';
import {searchable} from './bytes.js';
import {CELL, decodeValue, mayBeEncoded} from './formats.js';
import {pause} from './hooks.js';

const PAGE_ROWS = 100;
const STEP_ROWS_MAX = 1000;
const STEP_BYTES = 1 << 20;
const BUSY_MILLIS_MAX = 50;

// One page of results reads at most this much, and the next page continues from there.
const SEARCHED_ROWS_MAX = 1_000_000;
const SEARCHED_BYTES_MAX = 128 << 20;

/** Returns {rows, next} for a source {commands, name, isAscending, store, signal}. */
export function readRows({commands, name, isAscending, ...options}, from, count = PAGE_ROWS) {
  const read = async rows => commands.rows(await call(commands.page(name, from, rows, isAscending), options), from, rows);
  return read(count).catch(error => (error.code === 'TOOLARGE' ? read(1) : Promise.reject(error)));
}

/** Whether a text has these lower-case parts in this order. */
function hasParts(text, parts) {
  const lower = text.toLowerCase();
  let at = 0;
  return parts.every(part => {
    const found = lower.indexOf(part, at);
    at = found + part.length;
    return found >= 0;
  });
}

/** Returns an asynchronous test for rows, which lets the browser handle input now and then. */
function matcher(filter, signal) {
  const parts = filter.toLowerCase().split('*');
  let pausedAt = performance.now();
  return async row => {
    for (const bytes of [...row.map(String), ...(row.fields ?? []).map(([, value]) => value)]) {
      if (performance.now() - pausedAt > BUSY_MILLIS_MAX) {
        await pause(0, signal);
        pausedAt = performance.now();
      }
      const decoded = mayBeEncoded(bytes) ? (await decodeValue(bytes, CELL))?.text : undefined;
      if (hasParts(decoded ?? searchable(bytes), parts)) {
        return true;
      }
    }
    return false;
  };
}

/** Returns {rows, next, searched} with the rows that contain a text, in which * stands for anything. It reports them as they are found. */
export async function searchRows(source, from, filter, onProgress) {
  const matches = matcher(filter, source.signal);
  const found = {rows: [], next: from, searched: 0};
  for (let bytes = 0; found.next !== null && found.rows.length < PAGE_ROWS && found.searched < SEARCHED_ROWS_MAX && bytes < SEARCHED_BYTES_MAX; ) {
    onProgress(found);
    const {rows, next} = await readRows(source, found.next, bytes ? Math.min(STEP_ROWS_MAX, Math.ceil((STEP_BYTES * found.searched) / bytes)) : PAGE_ROWS);
    for (const row of rows) {
      bytes += row.reduce((sum, cell) => sum + String(cell).length, 0);
      if (await matches(row)) {
        found.rows.push(row);
      }
    }
    Object.assign(found, {next, searched: found.searched + rows.length});
  }
  return found;
}
