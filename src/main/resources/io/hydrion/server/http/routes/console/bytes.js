// Names and values are bytes. The console holds them in strings with one character for each byte,
// which can be compared and used as keys of a Map. Only the functions here turn them into text.

const decoder = new TextDecoder('utf-8', {fatal: true, ignoreBOM: true});
const lenientDecoder = new TextDecoder();
const ESCAPES = {'\\': '\\\\', '\n': '\\n', '\r': '\\r', '\t': '\\t'};
const UNESCAPES = {'\\': '\\', n: '\n', r: '\r', t: '\t', a: '\x07', b: '\b', '"': '"'};
const SEQUENCE = /[\xc2-\xdf][\x80-\xbf]|[\xe0-\xef][\x80-\xbf]{2}|[\xf0-\xf4][\x80-\xbf]{3}|[^ -[\]-~]/g;

/** Control characters, and those that would break or reorder a line. */
const CONTROL = /[\p{Cc}\p{Zl}\p{Zp}\u202a-\u202e\u2066-\u2069]/gu;

export function fromArray(array) {
  let bytes = '';
  for (let at = 0; at < array.length; at += 8192) {
    bytes += String.fromCharCode.apply(null, array.subarray(at, at + 8192));
  }
  return bytes;
}

export function toArray(bytes) {
  const array = new Uint8Array(bytes.length);
  for (let at = 0; at < bytes.length; at++) {
    array[at] = bytes.charCodeAt(at);
  }
  return array;
}

export const utf8 = text => fromArray(new TextEncoder().encode(text));

/** The text of bytes, or null if they are not UTF-8. */
export function decode(bytes) {
  try {
    return decoder.decode(toArray(bytes));
  } catch {
    return null;
  }
}

/** The text to search in. Bytes that are not UTF-8 do not hide the text around them. */
export const searchable = bytes => (/[\x80-\xff]/.test(bytes) ? lenientDecoder.decode(toArray(bytes)) : bytes);

export const contains = (bytes, text) => searchable(bytes).toLowerCase().includes(text.toLowerCase());

/** Decodes bytes if they are text, whose only control characters are tabs and line ends; otherwise returns null. */
export function plainText(bytes) {
  const text = decode(bytes);
  return text?.replace(/\r?\n|\t/g, '').search(CONTROL) === -1 ? text : null;
}

/** At most the first max bytes. It splits neither a character nor a CRLF. */
export function beginning(bytes, max) {
  const end = [max, max - 1, max - 2, max - 3].find(at => !/^([^][\x80-\xbf]|\r\n)/.test(bytes.substring(at - 1, at + 1)));
  return bytes.slice(0, end ?? max);
}

const hex = bytes => bytes.replace(/[^]/g, byte => '\\x' + byte.charCodeAt(0).toString(16).padStart(2, '0'));

/**
 * Bytes as one line, with escapes for what is not text. See unescaped.
 * Invisible characters, such as joiners, are part of the spelling in many scripts. After ASCII they would only disguise a name,
 * unless a letter of such a script follows, as when a Latin word takes a Persian suffix.
 */
export function escaped(bytes) {
  return bytes.replace(SEQUENCE, (part, at) => {
    const text = decode(part);
    const isSpelling = () => bytes[at - 1] >= '\x80' || /^.\p{Lo}/u.test(searchable(bytes.slice(at, at + 8)));
    const isText = text?.search(CONTROL) === -1 && (!/\p{Cf}/u.test(text) || isSpelling());
    return ESCAPES[part] ?? (isText ? text : hex(part));
  });
}

/** The inverse of escaped. */
export function unescaped(text) {
  return utf8(text).replace(/\\(?:x([0-9a-fA-F]{2})|([\\nrtab"]))/g, (all, code, letter) =>
    code ? String.fromCharCode(parseInt(code, 16)) : UNESCAPES[letter]);
}

/** The same JSON, with escapes for control characters. */
export const visibleJson = text => text.replace(CONTROL, found =>
  (found === '\n' ? found : '\\u' + found.charCodeAt(0).toString(16).padStart(4, '0')));

/** The beginning of bytes in double quotes and with escapes, as the workbench and redis-cli read them. */
export const quoted = (bytes, max = bytes.length) =>
  `"${escaped(beginning(bytes, max)).replaceAll('"', '\\"')}"${bytes.length > max ? '…' : ''}`;

/** The beginning of a name or value, on one line. Text is shown as it is. What needs escapes, or looks as if it had them, is quoted. */
export function preview(value, max = 200) {
  const bytes = String(value);
  const shown = beginning(bytes, max);
  const text = decode(shown);
  const isText = escaped(shown) === text?.replaceAll('\\', '\\\\') && !/^"(?=.*\\).*"$/.test(text);
  return isText ? text + (bytes.length > max ? '…' : '') : quoted(bytes, max);
}

/** A message of the server, which may have several lines. */
export const message = bytes => plainText(bytes.replaceAll('\r\n', '\n')) ?? escaped(bytes);

/** The pattern that matches only these bytes. */
export const literalPattern = bytes => bytes.replace(/[*?[\]\\]/g, '\\$&');

export const hasWildcards = typed => /[*?[]/.test(typed);

/** The pattern that a user has typed. A backslash stands for itself, as it does in names; [*] matches an asterisk. */
export const typedPattern = typed => utf8(typed).replaceAll('\\', '\\\\');

/** The pattern for a filter. A word may be anywhere in a name. */
export const patternOf = filter => typedPattern(!filter || hasWildcards(filter) ? filter : `*${filter}*`);
