// Modal dialogs: forms, and the confirmation of what cannot be undone.
import {escaped, plainText, unescaped, utf8} from './bytes.js';
import {size} from './format.js';
import {reloadAll, useLayoutEffect, useLoad, useRef, useState} from './hooks.js';
import {html, Loaded, Problem} from './ui.js';

const SHOWN_BYTES = 256 << 10;

const mayHaveRun = error => error?.mayHaveRun || error?.code === 'UNCONFIRMED';

/** Shows an element that contains a Dialog; null closes it. */
export let showDialog;

export function DialogHost() {
  const [element, setElement] = useState(null);
  showDialog = setElement;
  return element;
}

/** Stays open, and shows the error, if the action throws. Without an action, it can only be closed. */
export function Dialog({title, confirm, isDanger, isReady = true, action, children}) {
  const dialog = useRef();
  const [{isBusy, error}, setState] = useState({});
  useLayoutEffect(() => dialog.current.showModal(), []);
  const submit = async event => {
    event.preventDefault();
    setState({isBusy: true});
    try {
      await action();
      dialog.current?.close();
    } catch (error) {
      setState({error});
      if (mayHaveRun(error)) {
        dialog.current?.addEventListener('close', reloadAll);
      }
    }
  };
  return html`
    <dialog ref=${dialog} aria-label=${title} onClose=${() => showDialog(null)}>
      <form onSubmit=${submit}>
        <h2>${title}</h2>
        ${children}
        ${error && html`<${Problem} error=${error} />`}
        ${mayHaveRun(error) && html`<p>The change may have been made all the same. Look before you repeat it.</p>`}
        <div class="tools">
          <button type="button" onClick=${() => dialog.current.close()}>${action ? 'Cancel' : 'Close'}</button>
          ${action && html`<button class=${isDanger ? 'danger' : 'primary'} disabled=${isBusy || !isReady}>${confirm}</button>`}
        </div>
      </form>
    </dialog>`;
}

/** Edits bytes: as they are if they are plain text, and otherwise, or on request, with escapes. */
function BytesField({label, value, isLong, onChange}) {
  const [{text, hasEscapes}, setState] = useState(() => {
    const plain = isLong ? plainText(value) : null;
    return {text: plain ?? escaped(value), hasEscapes: plain === null};
  });
  const onInput = ({target}) => {
    setState({text: target.value, hasEscapes});
    onChange(hasEscapes ? unescaped(target.value) : utf8(target.value));
  };
  const toggle = () => setState({text: hasEscapes ? plainText(value) : escaped(value), hasEscapes: !hasEscapes});
  return html`
    <label>${label}
      <${isLong ? 'textarea' : 'input'} class="mono" name=${label} rows="9" spellcheck=${false} autocomplete="off" value=${text} onInput=${onInput} />
    </label>
    ${isLong && html`
      <label class="check">
        <input type="checkbox" checked=${hasEscapes} disabled=${hasEscapes && plainText(value) === null} onChange=${toggle} />
        With escapes for any byte, such as <code>${'\\xff'}</code>
      </label>`}`;
}

/** A dialog with fields {label, value, isLong}, if any. The action gets their bytes. */
export function Form({text, fields = [], action, children, ...rest}) {
  const [edits, setEdits] = useState({});
  const values = fields.map(({label, value = ''}) => edits[label] ?? String(value));
  return html`
    <${Dialog} ...${rest} action=${() => action(...values)}>
      ${text && html`<p>${text}</p>`}
      ${children}
      ${fields.map((field, at) => html`
        <${BytesField} key=${field.label} ...${field} value=${values[at]} onChange=${value => setEdits(last => ({...last, [field.label]: value}))} />`)}
    <//>`;
}

function Viewer({title, load}) {
  return html`
    <${Dialog} title=${title}>
      <${Loaded} from=${useLoad(load, [])}>${bytes => html`
        <pre tabindex="0">${plainText(bytes.slice(0, SHOWN_BYTES)) ?? escaped(bytes.slice(0, SHOWN_BYTES))}</pre>
        ${bytes.length > SHOWN_BYTES && html`<p>The first ${size(SHOWN_BYTES)} of ${size(bytes.length)}. hydrion cli shows the rest.</p>`}`}
      <//>
    <//>`;
}

/** For a cell that is cut off. It shows the bytes that load({signal}) returns. */
export const ShowAll = props => html` <button class="link" onClick=${() => showDialog(html`<${Viewer} ...${props} />`)}>Show all</button>`;

export const ask = options => showDialog(html`<${Form} ...${options} />`);
