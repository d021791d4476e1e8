// Checks and lays out JSON as text. JSON.parse would round large integers, and does not always say where an error is.

const TOKEN = /"(?:[^"\\\0-\x1f]|\\["\\/bfnrt]|\\u[0-9a-fA-F]{4})*"|-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?|true|false|null|[^ \t\r\n]/g;
const CLOSERS = {'{': '}', '[': ']'};
const INDENTS_MAX = 16; // or the text could grow with the square of its length

const isScalar = token => token.length > 1 || /\d/.test(token);

/** Pretty-prints JSON, or minifies it if the indent is empty. Invalid JSON gives {error: {message, index}}. */
export function layOut(json, indent) {
  const open = [];
  const newLine = () => indent && `\n${indent.repeat(Math.min(open.length, INDENTS_MAX))}`;
  let [text, last, wanted] = ['', '', 'a value'];
  const afterValue = () => (open.length ? `a comma or ${open.at(-1)}` : 'the end');
  const element = () => (open.at(-1) === '}' ? 'a name in double quotes' : 'a value');
  for (const {0: token, index} of json.matchAll(TOKEN)) {
    const isFirst = Object.hasOwn(CLOSERS, last);
    if (token === open.at(-1) && (isFirst || wanted.startsWith('a comma'))) {
      open.pop();
      text += (isFirst ? '' : newLine()) + token;
      wanted = afterValue();
    } else if (token === ',' && wanted.startsWith('a comma')) {
      text += token + newLine();
      wanted = element();
    } else if (token === ':' && wanted === ':') {
      text += indent ? ': ' : ':';
      wanted = 'a value';
    } else if (wanted === 'a value' ? isScalar(token) || Object.hasOwn(CLOSERS, token) : wanted.startsWith('a name') && /^"./s.test(token)) {
      text += (isFirst ? newLine() : '') + token;
      if (isScalar(token)) {
        wanted = wanted === 'a value' ? afterValue() : ':';
      } else {
        open.push(CLOSERS[token]);
        wanted = element();
      }
    } else {
      return {error: {message: token === '"' ? 'This string has no end, or a wrong escape' : `Expected ${wanted}`, index}};
    }
    last = token;
  }
  return wanted === 'the end' ? {text} : {error: {message: `Expected ${wanted}`, index: json.trimEnd().length}};
}

/** Pretty-prints a text if it is a JSON object or array; otherwise returns null. */
export const formatted = text => (/^\s*[{[]/.test(text ?? '') ? layOut(text, '  ').text ?? null : null);
