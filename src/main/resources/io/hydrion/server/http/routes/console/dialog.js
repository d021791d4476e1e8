// Modal dialogs: forms, and the confirmation of what cannot be undone.
import {withDoubt} from './api.js';
import {decode, escaped, plainText, unescaped, utf8} from './bytes.js';
import {Content} from './content.js';
import {Editor} from './editor.js';
import {reloadAll, useAction, useLayoutEffect, useLoad, useMemo, useRef, useState} from './hooks.js';
import {formatted, layOut} from './layout.js';
import {html, IconButton, Loaded, Problem, Select, VERBATIM} from './ui.js';

/** Shows an element that contains a Dialog; null closes it. */
export let showDialog;

export function DialogHost() {
  const [element, setElement] = useState(null);
  showDialog = setElement;
  return element;
}

/**
 * Calls action(signal), and stays open with the error if that throws. Without an action, it can only be closed.
 * Once the action has been tried, closing loads the views again: even one that fails may have changed something.
 * An action that outlasts the dialog loads them once more.
 */
export function Dialog({title, confirm, isDanger, isReady = true, action, children}) {
  const dialog = useRef();
  const {run, isBusy, error} = useAction(async signal => {
    dialog.current.addEventListener('close', reloadAll);
    try {
      await action(signal);
    } finally {
      if (!dialog.current?.open) {
        reloadAll();
      }
    }
    dialog.current?.close();
  });
  useLayoutEffect(() => dialog.current.showModal(), []);
  const submit = event => {
    event.preventDefault();
    if (isReady) {
      run();
    }
  };
  return html`
    <dialog ref=${dialog} aria-label=${title} onClose=${() => showDialog(null)}>
      <form onSubmit=${submit}>
        <h2>${title}</h2>
        ${children}
        ${error && html`<${Problem} error=${withDoubt(error)} />`}
        <div class="tools">
          <button type="button" onClick=${() => dialog.current.close()}>${action ? 'Cancel' : 'Close'}</button>
          ${action && html`<button class=${isDanger ? 'danger' : 'primary'} aria-disabled=${isBusy || !isReady}>${confirm}</button>`}
        </div>
      </form>
    </dialog>`;
}

/** The text of bytes, or null if a field could not return it unchanged. A text area has one kind of line end, and an input none. */
function editable(bytes, isLong) {
  const isKept = isLong ? !(bytes.includes('\r\n') && /(?<!\r)\n/.test(bytes)) : !bytes.includes('\n');
  return isKept ? plainText(bytes)?.replaceAll('\r\n', '\n') ?? null : null;
}

const withLineEndsOf = (original, typed) => (original.includes('\r\n') ? typed.replaceAll('\n', '\r\n') : typed);

/** Edits bytes: exactly as they are typed, or with escapes if they are not text or the user asks for that. */
function BytesField({label, value, placeholder, isLong, isName, isOptional, onChange}) {
  const plain = editable(value, isLong);
  const begin = hasEscapes => ({text: hasEscapes ? escaped(value) : plain, hasEscapes, original: value});
  const [{text, hasEscapes, original}, setState] = useState(() => begin(plain === null));
  const onInput = ({target}) => {
    setState({text: target.value, hasEscapes, original});
    onChange(hasEscapes ? unescaped(target.value) : utf8(withLineEndsOf(original, target.value)));
  };
  return html`
    <label>${label}
      <${isLong ? 'textarea' : 'input'} class="mono" name=${label} rows="9" ...${VERBATIM} required=${!isLong && !isOptional && !placeholder}
        placeholder=${placeholder} value=${text} onInput=${onInput} />
    </label>
    ${(isLong || isName || hasEscapes) && html`
      <label class="check">
        <input type="checkbox" name="${label} with escapes" checked=${hasEscapes} disabled=${hasEscapes && plain === null} onChange=${() => setState(begin(!hasEscapes))} />
        With escapes for any byte, such as <code>${'\\xff'}</code>
      </label>`}`;
}

/** Edits pretty-printed JSON. Single-line JSON is saved as one line, so that an edit changes nothing else. */
function JsonField({label, value, onChange}) {
  const [first] = useState(() => decode(value) ?? escaped(value));
  const [isCompact] = useState(() => layOut(first, '').text === first);
  const [text, setText] = useState(() => (isCompact ? layOut(first, '  ').text : first));
  const {error} = useMemo(() => layOut(text, ''), [text]);
  const edit = typed => {
    setText(typed);
    onChange(utf8((isCompact && layOut(typed, '').text) || withLineEndsOf(first, typed)));
  };
  return html`<div class="field">${label}<${Editor} language="json" label=${label} value=${text} error=${error} onChange=${edit} /></div>`;
}

/** A value that happens to be JSON can also be edited as any other. */
function ValueField(props) {
  const [canBeJson] = useState(() => formatted(editable(props.value, true)) !== null);
  const [isJson, setJson] = useState(canBeJson);
  return html`
    <${isJson ? JsonField : BytesField} ...${props} />
    ${canBeJson && html`
      <label class="check">
        <input type="checkbox" name="As JSON" checked=${isJson} disabled=${!isJson && editable(props.value, true) === null} onChange=${() => setJson(!isJson)} />As JSON
      </label>`}`;
}

const ChoiceField = ({label, value, options, onChange}) => html`
  <label>${label}<${Select} label=${label} value=${value} options=${options.map(option => [option, option])} onChange=${onChange} /></label>`;

const fieldOf = ({options, isJson, isLong}) => (options ? ChoiceField : isJson ? JsonField : isLong ? ValueField : BytesField);

/**
 * A dialog with fields {label, value, placeholder, and options, isJson, isLong or isName}, if any. The action gets their bytes.
 * A field of one line must be filled in, unless it isOptional or has a placeholder.
 */
export function Form({text, fields = [], action, children, ...rest}) {
  const [edits, setEdits] = useState({});
  const values = fields.map(({label, options, value = options?.[0] ?? ''}) => edits[label] ?? String(value));
  return html`
    <${Dialog} ...${rest} action=${() => action(...values)}>
      ${text && html`<p>${text}</p>`}
      ${children}
      ${fields.map((field, at) => html`
        <${fieldOf(field)} key=${field.label} ...${field} value=${values[at]} onChange=${value => setEdits(last => ({...last, [field.label]: value}))} />`)}
    <//>`;
}

const Viewer = ({title, load, length, view = bytes => html`<${Content} bytes=${bytes} length=${length} />`}) => html`
  <${Dialog} title=${title}><${Loaded} from=${useLoad(load, [])}>${view}<//><//>`;

/** For a cell that is cut off. It shows the bytes that load({signal}) returns, or a view of its result. */
export const ShowAll = props => html`<${IconButton} icon="expand" label="Show all" onClick=${() => showDialog(html`<${Viewer} ...${props} />`)} />`;

export const ask = options => showDialog(html`<${Form} ...${options} />`);
