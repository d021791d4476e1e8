// SQL and JSON with highlighting, by CodeMirror. Its files are plain scripts, which add to a global.
import './codemirror.js';
import './codemirror-brackets.js';
import './codemirror-json.js';
import './codemirror-placeholder.js';
import './codemirror-runmode.js';
import './codemirror-sql.js';
import {useLayoutEffect, useMemo, useRef} from './hooks.js';
import {html} from './ui.js';

const {CodeMirror} = globalThis;

/** Longer text is shown without colours, as each token is an element. */
const HIGHLIGHTED_MAX = 64 << 10;

// Its larger dialects take everyday names of columns for keywords.
const SQL = CodeMirror.resolveMode('text/x-sql');
const MORE_KEYWORDS = `all case cast cross describe else end except exists explain filter full if inner intersect interval left
  nulls offset outer over partition right then using when window with`.split(/\s+/);
const MODES = {
  sql: {...SQL, keywords: {...SQL.keywords, ...Object.fromEntries(MORE_KEYWORDS.map(word => [word, true]))}, backslashStringEscapes: false},
  json: 'application/json',
};

/** A read-only JSON view. */
export function Json({text}) {
  const tokens = useMemo(() => {
    const parts = [];
    if (text.length <= HIGHLIGHTED_MAX) {
      CodeMirror.runMode(text, MODES.json, (token, style) => parts.push(style ? html`<span class=${style.replace(/\S+/g, 'cm-$&')}>${token}</span>` : token));
    }
    return parts.length ? parts : text;
  }, [text]);
  return html`<pre class="value" tabindex="0">${tokens}</pre>`;
}

/** Underlines the token at an error, and puts its message below that line. Returns a function that removes both. */
function showError(editor, {message, index, line, column}) {
  const place = index === undefined ? editor.clipPos({line: line - 1, ch: column - 1}) : editor.posFromIndex(index);
  const {start, end} = editor.getTokenAt({line: place.line, ch: place.ch + 1}, true);
  const mark = editor.markText({line: place.line, ch: start}, {line: place.line, ch: end}, {className: 'mistake'});
  const note = Object.assign(document.createElement('div'), {className: 'note', role: 'alert', textContent: message});
  const widget = editor.addLineWidget(place.line, note);
  if (index === undefined) { // it comes from the server, not from what is being typed
    editor.scrollIntoView(place, 40);
  }
  return () => {
    mark.clear();
    widget.clear();
  };
}

/**
 * A field for text in a language. An error has a message, and an index or a line and a column from 1.
 * While there is one, the form around the field cannot be submitted.
 */
export function Editor({language, label, value, placeholder, error, isMain, onChange, onRun}) {
  const [box, editor, handlers] = [useRef(), useRef(), useRef()];
  handlers.current = {onChange, onRun};
  useLayoutEffect(() => {
    const run = () => (handlers.current.onRun ?? (() => box.current.closest('form').requestSubmit()))();
    editor.current = CodeMirror(box.current, {
      value, placeholder, mode: MODES[language], screenReaderLabel: label, inputStyle: 'textarea',
      theme: 'console', lineNumbers: true, lineWrapping: true, matchBrackets: true, dragDrop: false,
      extraKeys: {'Ctrl-Enter': run, 'Cmd-Enter': run, Tab: false, 'Shift-Tab': false, Esc: false}, // these three leave the field
    });
    editor.current.getInputField().toggleAttribute('data-main', !!isMain);
    editor.current.on('change', (_, {origin}) => origin === 'setValue' || handlers.current.onChange(editor.current.getValue()));
    const observer = new ResizeObserver(() => editor.current.refresh()); // a dialog has no size before it opens
    observer.observe(box.current);
    return () => observer.disconnect();
  }, []);
  useLayoutEffect(() => {
    if (value !== editor.current.getValue()) {
      editor.current.setValue(value);
    }
  }, [value]);
  useLayoutEffect(() => {
    editor.current.getInputField().setCustomValidity(error?.message ?? '');
    return error ? showError(editor.current, error) : undefined;
  }, [error]);
  return html`<div class="editor ${language}" ref=${box} />`;
}
