// Recognizes compressed and serialized values, and turns them into text. Time and memory are bounded for any input.
import {beginning, decode, fromArray, message, plainText, toArray} from './bytes.js';
import {size} from './format.js';
import {readJavaStream} from './java-stream.js';
import {formatted} from './layout.js';
import {readMessagePack} from './msgpack.js';
import {print, Unreadable} from './structure.js';

/** How many bytes are decoded, and how many characters are shown: of a value on its own, and of each cell in a table. */
export const WHOLE = {bytes: 4 << 20, text: 256 << 10};
export const CELL = {bytes: 32 << 10, text: 32 << 10};

const GZIP = '\x1f\x8b\x08';
const SLICE_BYTES = 512; // a browser inflates each slice at once, to as much as 1,000 times its size

// MessagePack has no signature. Only a map, an array or a string is distinctive enough, and only if it fills the whole value.
const FORMATS = [
  {name: 'Java serialization', start: /^\xac\xed\x00\x05/, read: readJavaStream, hasSignature: true},
  {name: 'MessagePack', start: /^([\x81-\x8f\x91-\x9f\xdc-\xdf]|([\xa3-\xbf]|\xd9[^]|\xda[^]{2})[ -~]{3})/, read: readMessagePack},
];

const formatOf = bytes => FORMATS.find(({start}) => start.test(bytes));

/** Whether a value that begins with these bytes may be in one of the formats. */
export const mayBeEncoded = bytes => bytes.startsWith(GZIP) || formatOf(bytes) !== undefined;

/** Inflates until the result has more than max bytes. It returns null for damaged data. */
async function gunzip(bytes, max) {
  let at = 0;
  const pull = source => (at < bytes.length ? source.enqueue(toArray(bytes.slice(at, (at += SLICE_BYTES)))) : source.close());
  const reader = new ReadableStream({pull}).pipeThrough(new DecompressionStream('gzip')).getReader();
  let inflated = '';
  try {
    for (let part; inflated.length <= max && !(part = await reader.read()).done; ) {
      inflated += fromArray(part.value);
    }
    await reader.cancel();
    return inflated;
  } catch {
    return null;
  }
}

function readStructure(bytes, limits) {
  const format = formatOf(bytes);
  try {
    if (format && bytes.length > limits.bytes) {
      throw new Unreadable(`it has more than ${size(limits.bytes)}`);
    }
    const text = format && print(format.read(toArray(bytes)), limits.text);
    return format ? {format: format.name, text: text.slice(0, limits.text), isStructured: true, isCut: text.length > limits.text} : null;
  } catch (error) {
    if (!(error instanceof Unreadable)) {
      throw error;
    }
    return format.hasSignature ? {format: format.name, problem: error.message} : null;
  }
}

function readText(bytes, limits) {
  const isCut = bytes.length > limits.text;
  const shown = beginning(bytes, limits.text);
  const json = formatted(plainText(shown));
  return json
    ? {format: 'JSON', text: json.slice(0, limits.text), isStructured: true, isCut: isCut || json.length > limits.text}
    : {format: decode(shown) === null ? 'binary' : 'text', text: message(shown), isCut};
}

/** Returns {format, text, isStructured, isCut}; or {format, problem} for an unreadable value; or null if it has no known format. */
export async function decodeValue(bytes, limits) {
  if (!bytes.startsWith(GZIP)) {
    return readStructure(bytes, limits);
  }
  const inflated = await gunzip(bytes.slice(0, 2 * limits.bytes), limits.bytes);
  if (inflated === null) {
    return {format: 'gzip', problem: 'it is damaged or incomplete'};
  }
  const inner = readStructure(inflated, limits) ?? readText(inflated, limits);
  return {...inner, format: `gzip, ${inner.format}`};
}
