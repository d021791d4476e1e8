// What the readers of binary formats share: a bounded cursor, the values that they produce, and how those are printed.
// A value is null, a boolean, a number, a BigInt, a string, an array, a Uint8Array, or an instance of one of the classes below.
import {fromArray, quoted, visibleJson} from './bytes.js';

const DEPTH_MAX = 200;
const VALUES_MAX = 500_000;

/** Says why bytes cannot be read in a format. */
export class Unreadable extends Error {}

/** A map or an object. Its keys may be any values. */
export class Entries {
  constructor(pairs) {
    this.pairs = pairs;
  }
}

/** A value that others may refer to before it is complete, and that may therefore contain itself. */
export class Reference {
  constructor(label, value = null) {
    this.label = label;
    this.value = value;
  }
}

/** Reads a Uint8Array in big-endian order. It checks every length against what is left. */
export class Cursor {
  at = 0;
  #depth = 0;
  #values = 0;

  constructor(array) {
    this.array = array;
    this.view = new DataView(array.buffer, array.byteOffset, array.length);
  }

  get left() {
    return this.array.length - this.at;
  }

  #require(length) {
    if (length < 0 || length > this.left) {
      throw new Unreadable('it ends too early');
    }
  }

  bytes(length) {
    this.#require(length);
    return this.array.subarray(this.at, (this.at += length));
  }

  #number(getter, length) {
    this.#require(length);
    return this.view[getter]((this.at += length) - length);
  }

  /** With a length of 8, the result is a BigInt. */
  signed = length => this.#number(length === 8 ? 'getBigInt64' : `getInt${8 * length}`, length);
  unsigned = length => this.#number(length === 8 ? 'getBigUint64' : `getUint${8 * length}`, length);
  double = () => this.#number('getFloat64', 8);

  /** Reads a 32-bit float, without the digits that widening it would add. */
  float() {
    const value = this.#number('getFloat32', 4);
    const short = +value.toPrecision(7);
    return Math.fround(short) === value ? short : value;
  }

  /** Calls read() for one value, and counts it against the limits. */
  nested(read) {
    if (++this.#depth > DEPTH_MAX || ++this.#values > VALUES_MAX) {
      throw new Unreadable(this.#depth > DEPTH_MAX ? 'it is nested too deeply' : 'it has too many parts');
    }
    const value = read();
    this.#depth--;
    return value;
  }

  /** Reads values that take at least one byte each. */
  list(count, read) {
    this.#require(count);
    const values = [];
    while (values.length < count) {
      values.push(this.nested(read));
    }
    return values;
  }
}

/** The fraction of a second with its point, or nothing for zero. */
export const fraction = nanos => `.${String(nanos).padStart(9, '0')}`.replace(/\.?(000)+$/, '');

/** A time in ISO 8601, or undefined if it is out of range. */
export const instant = (seconds, nanos) => new Date(Number(seconds) * 1000).toJSON()?.replace('.000', fraction(nanos));

/** Prints a value in the style of JSON. It stops soon after max characters, however often parts are shared. */
export function print(root, max) {
  let text = '';
  const enclosing = new Set();
  const writeAll = (items, [open, close], depth, writeItem) => {
    text += open;
    for (let at = 0; at < items.length && text.length <= max; at++) {
      text += `${at ? ',' : ''}\n${'  '.repeat(depth + 1)}`;
      writeItem(items[at], depth + 1);
    }
    text += items.length ? `\n${'  '.repeat(depth)}${close}` : close;
  };
  const writePair = ([key, value], depth) => {
    write(key, depth);
    text += ': ';
    write(value, depth);
  };
  const write = (value, depth) => {
    if (text.length > max || depth > DEPTH_MAX) {
      text += '…';
    } else if (enclosing.has(value)) {
      write(`(the enclosing ${value.label})`, depth);
    } else if (value instanceof Reference) {
      enclosing.add(value);
      write(value.value, depth);
      enclosing.delete(value);
    } else if (value instanceof Entries) {
      writeAll(value.pairs, '{}', depth, writePair);
    } else if (Array.isArray(value)) {
      writeAll(value, '[]', depth, write);
    } else if (value instanceof Uint8Array) {
      text += quoted(fromArray(value.subarray(0, max)));
    } else {
      text += typeof value === 'string' ? visibleJson(JSON.stringify(value.slice(0, max))) : String(value);
    }
  };
  write(root, 0);
  return text;
}
