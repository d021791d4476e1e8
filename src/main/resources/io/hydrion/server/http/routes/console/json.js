// A JSON document, or the values at a path in it. The server formats them: JSON.parse would round large integers.
import {call} from './api.js';
import {decode, utf8, visibleJson} from './bytes.js';
import {ask} from './dialog.js';
import {Json} from './editor.js';
import {counted, size} from './format.js';
import {useLoad, useState} from './hooks.js';
import {changeIf} from './types.js';
import {Empty, html, Loaded, SearchField} from './ui.js';

const SHOWN_BYTES = 256 << 10;
const LAYOUT = ['INDENT', '  ', 'NEWLINE', '\n', 'SPACE', ' '];

/** The only element of a formatted array. Its strings have no line breaks. */
const unwrapped = array => array.split('\n').slice(1, -1).map(line => line.slice(2)).join('\n');

/** What has been typed, as a JSONPath. */
const jsonPath = typed => (/^\.?$/.test(typed) ? '$' : /^\$($|[.[])/.test(typed) ? typed : `$${/^[.[]/.test(typed) ? '' : '.'}${typed}`);

export function JsonValue({store, name}) {
  const [typed, setTyped] = useState('$');
  const page = useLoad(async ({signal}) => {
    const path = utf8(jsonPath(typed.trim()));
    const sizes = await call(['JSON.DEBUG', 'MEMORY', name, path], {store, signal});
    const bytes = sizes.reduce((sum, each) => sum + each, 0);
    const all = bytes > SHOWN_BYTES ? null : await call(['JSON.GET', name, ...LAYOUT, path], {store, signal});
    const matches = all === null ? sizes.length : JSON.parse(all).length;
    return {path, bytes, all, matches, text: all && visibleJson(decode(matches === 1 ? unwrapped(all) : all))};
  }, [typed]);
  const edit = ({path, all, text}) => ask({
    title: 'Edit the value', confirm: 'Save', fields: [{label: 'Value', value: utf8(text), isJson: true}],
    action: value => changeIf(['JSON.GET', name, ...LAYOUT, path], all, ['JSON.SET', name, path, value, 'XX'], store),
  });
  return html`
    <div class="toolbar">
      <${SearchField} class="wide mono" label="Path" placeholder="A path, such as $.items[0]" value=${typed} onChange=${setTyped} />
    </div>
    <${Loaded} from=${page} needs="+json.get +json.debug">${shown => shown.bytes > SHOWN_BYTES
      ? html`<${Empty} title="Too large to show">This takes ${size(shown.bytes)}. Give the path of a part.<//>`
      : html`
        <div class="toolbar">
          <span class="wide">${counted(shown.matches, 'value')}</span>
          ${shown.text && shown.matches === 1 && html`<button onClick=${() => edit(shown)}>Edit</button>`}
        </div>
        <${Json} text=${shown.text ?? ''} />`}
    <//>`;
}
