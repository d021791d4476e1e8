// Commands and SQL.
import {Commands} from './commands.js';
import {Sql} from './sql.js';
import {html, Loaded, Page, StorePicker, Tabs, useStores} from './ui.js';

export function Workbench({route}) {
  const stores = useStores();
  const store = route.store ?? stores.data?.[0]?.[0] ?? '';
  const tab = route.tab === 'sql' ? 'sql' : 'commands';
  const tools = html`
    <${StorePicker} stores=${stores.data ?? []} store=${store} />
    <${Tabs} name="tab" value=${tab} options=${{commands: 'Commands', sql: 'SQL'}} />`;
  return html`
    <${Page} title="Workbench" about="Run commands and queries as your user." tools=${tools}>
      <${Loaded} from=${stores}>
        ${() => (tab === 'sql' ? html`<${Sql} key=${`${store} ${route.table}`} store=${store} table=${route.table} />` : html`<${Commands} store=${store} />`)}
      <//>
    <//>`;
}
