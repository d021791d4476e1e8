// Shows a value in its most readable form: on its own, or in one line of a table.
import {beginning, escaped, plainText, preview} from './bytes.js';
import {Json} from './editor.js';
import {counted, size} from './format.js';
import {CELL, decodeValue, mayBeEncoded, WHOLE} from './formats.js';
import {useEffect, useMemo, useState} from './hooks.js';
import {formatted} from './layout.js';
import {Badge, html} from './ui.js';

const PREVIEW_LENGTH = 200;

/** Values are decoded one after the other, and the browser handles input in between. */
let queue = Promise.resolve();

/** The result of decodeValue; undefined until it is known. */
function useDecoded(bytes, limits) {
  const [state, setState] = useState({});
  const isCandidate = mayBeEncoded(bytes);
  useEffect(() => {
    let isWanted = isCandidate;
    queue = queue.then(async () => {
      if (isWanted) {
        setState({bytes, decoded: await decodeValue(bytes, limits)});
        await new Promise(resolve => setTimeout(resolve));
      }
    }).catch(reportError);
    return () => (isWanted = false);
  }, [bytes]);
  return !isCandidate ? null : state.bytes === bytes ? state.decoded : undefined;
}

/** Joins the first lines of a decoded value. Class names lose their packages, which would fill a whole cell. */
const oneLine = text => text.slice(0, 10 * PREVIEW_LENGTH).replace(/\{\n *"@class": "([^"]*)",?/g, (all, name) => `${name.split(/[.$]/).pop()} {`).replace(/\n */g, ' ');

export function Preview({bytes}) {
  const decoded = useDecoded(bytes, CELL);
  const line = decoded?.text === undefined ? preview(bytes, PREVIEW_LENGTH) : oneLine(decoded.text);
  return decoded ? html`<${Badge}>${decoded.format.replace(' serialization', '')}<//> ${line}` : line;
}

const Plain = ({text}) => html`<pre class="value" tabindex="0">${text}</pre>`;

/**
 * A value of this length, of which the bytes may be only the beginning. The page is the part that is shown as stored,
 * and the footer follows it if there is more.
 */
export function Content({bytes, length = bytes.length, page = beginning(bytes, WHOLE.text), tools, footer}) {
  const [isRaw, setRaw] = useState(false);
  const decoded = useDecoded(bytes, WHOLE);
  const isWhole = page.length === length;
  const stored = useMemo(() => {
    const plain = plainText(page);
    const json = isWhole && formatted(plain);
    return {plain, format: json ? 'JSON' : plain !== null ? 'Text' : isWhole ? 'Binary, shown with escapes' : 'Shown with escapes', text: json || undefined, isStructured: true};
  }, [page, isWhole]);
  const {format, text, isStructured, isCut, problem} = decoded ?? stored;
  return decoded === undefined ? html`<div class="empty loading" role="status">Decoding…</div>` : html`
    <div class="toolbar">
      <span class="wide">${format} · ${counted(length, 'byte')}${problem && ` · Shown as stored, because ${problem}.`}</span>
      ${text !== undefined && html`
        <div class="tabs">
          <button type="button" aria-current=${!isRaw} onClick=${() => setRaw(false)}>${decoded ? 'Decoded' : 'Formatted'}</button>
          <button type="button" aria-current=${isRaw} onClick=${() => setRaw(true)}>As stored</button>
        </div>`}
      ${tools}
    </div>
    ${text === undefined || isRaw
      ? html`
        <${Plain} text=${stored.plain ?? escaped(page)} />
        ${!isWhole && (footer ?? html`<p>The first ${size(page.length)} of ${size(length)}. hydrion cli shows the rest.</p>`)}`
      : html`<${isStructured ? Json : Plain} text=${text} />${isCut && html`<footer>Only the beginning of the decoded value is shown.</footer>`}`}`;
}
