// The frame around the views: login, navigation, the theme, and whether the server answers.
import {render} from 'preact';
import {Failure, orElse, pipeline, request, setLogin} from './api.js';
import {escaped} from './bytes.js';
import {DialogHost} from './dialog.js';
import {forgetKept, link, reloadAll, useEffect, useLoad, useRoute, useState} from './hooks.js';
import {Empty, html, Icon, IconButton, Notice, Problem} from './ui.js';
import {useErrorBoundary} from './preact-hooks.js';
import {Activity} from './activity.js';
import {Cluster} from './cluster.js';
import {Events} from './events.js';
import {Keys} from './keys.js';
import {Live} from './live.js';
import {Overview} from './overview.js';
import {Search} from './search.js';
import {Stores} from './stores.js';
import {Workbench} from './workbench.js';

const VIEWS = [
  ['Overview', Overview], ['Keys', Keys], ['Stores', Stores], ['Cluster', Cluster],
  ['Workbench', Workbench], ['Search', Search], ['Events', Events], ['Activity', Activity], ['Live', Live],
].map(([title, View]) => ({title, View, view: title.toLowerCase()}));

const root = document.documentElement;

function switchTheme() {
  const isDark = root.dataset.theme ? root.dataset.theme === 'dark' : matchMedia('(prefers-color-scheme: dark)').matches;
  localStorage.setItem('theme', (root.dataset.theme = isDark ? 'light' : 'dark'));
}

/** 1 to 9 choose a view, and / goes to its main field. */
function shortcut(event) {
  if (event.ctrlKey || event.metaKey || event.altKey || event.target.closest('input, textarea, select, dialog')) {
    return;
  } else if (event.key === '/') {
    event.preventDefault();
    document.querySelector('main [data-main]')?.focus();
  } else if (VIEWS[event.key - 1]) {
    location.hash = link({view: VIEWS[event.key - 1].view});
  }
}

async function whoAmI(name) {
  const [reply] = await pipeline([['ACL', 'WHOAMI']]);
  const known = orElse(reply, null);
  return known === null ? name : escaped(known);
}

const Brand = () => html`<div class="brand"><img src="console/icon.svg" alt="" />Hydrion</div>`;

function Login({reason, onLogin}) {
  const [{isBusy, error}, setState] = useState({error: reason});
  const submit = async event => {
    event.preventDefault();
    const form = new FormData(event.target);
    const name = form.get('user') || 'default';
    setState({isBusy: true});
    setLogin(name, form.get('password'));
    try {
      onLogin(await whoAmI(name));
    } catch (error) {
      setLogin(null);
      setState({error});
    }
  };
  return html`
    <form class="card login" onSubmit=${submit}>
      <${Brand} />
      <p>Log in as an ACL user of ${location.host}. You can see and do what that user can.</p>
      <label>User<input name="user" placeholder="default" autocomplete="username" autocapitalize="off" autofocus /></label>
      <label>Password<input name="password" type="password" autocomplete="current-password" /></label>
      ${error?.code === 'WRONGPASS' ? html`<${Notice} tone="bad" title="Wrong user or password" />` : error && html`<${Problem} error=${error} />`}
      ${!isSecureContext && html`<${Notice} tone="warning" title="This connection is not encrypted">Others on the network can read the password.<//>`}
      <button class="primary" disabled=${isBusy}>Log in</button>
    </form>`;
}

function Guarded({children}) {
  const [error, retry] = useErrorBoundary(error => reportError(error));
  return error ? html`<${Problem} error=${error} retry=${retry} />` : children;
}

function Shell({user, onLogout}) {
  const route = useRoute();
  const {title, View} = VIEWS.find(({view}) => view === route.view) ?? {};
  const health = useLoad(() => request('health', {signal: AbortSignal.timeout(5000)}), [], 3000);
  useEffect(() => health.error && reloadAll, [!health.error]); // when the server is back
  useEffect(() => {
    addEventListener('keydown', shortcut);
    return () => removeEventListener('keydown', shortcut);
  }, []);
  useEffect(() => {
    document.title = `${title ?? 'Not found'} · Hydrion`;
  }, [title]);
  return html`
    <aside>
      <${Brand} />
      <nav aria-label="Views">
        ${VIEWS.map(({title, view}, at) => html`
          <a href=${link({view})} aria-current=${view === route.view} aria-keyshortcuts=${at + 1}><${Icon} name=${view} />${title}</a>`)}
      </nav>
      <div class="session">
        <div><i class="dot ${health.error ? 'bad' : 'good'}" /><span>${location.host}</span></div>
        <div>
          <span><b>${user}</b></span>
          <button class="link" onClick=${onLogout}>Log out</button>
          <${IconButton} icon="theme" label="Light or dark" onClick=${switchTheme} />
        </div>
      </div>
    </aside>
    <main>
      ${health.error && html`
        <${Notice} tone="bad offline" title="Disconnected">
          ${location.host} does not answer, so what you see may be old. The console reconnects when the server is back. In a cluster, any other node serves it too.
        <//>`}
      <${Guarded} key=${route.view}>
        ${View ? html`<${View} route=${route} />` : html`<${Empty} title="There is no such view">Choose one from the menu.<//>`}
      <//>
    </main>
    <${DialogHost} />`;
}

function App() {
  const [{user, reason}, setSession] = useState({}); // user is null while nobody is logged in
  const logOut = reason => {
    setLogin(null);
    forgetKept();
    setSession(last => ({user: null, reason: last.user ? reason : last.reason}));
  };
  useEffect(() => {
    addEventListener('unauthorized', () => logOut(new Failure('ERR The server no longer accepts your login.')));
    whoAmI('default').then(
      user => setSession({user}),
      error => setSession({user: null, reason: error.code === 'WRONGPASS' ? null : error}));
  }, []);
  return user === null
    ? html`<${Login} key=${!reason} reason=${reason} onLogin=${user => setSession({user})} />`
    : user !== undefined && html`<${Shell} user=${user} onLogout=${() => logOut(null)} />`;
}

root.dataset.theme = localStorage.getItem('theme') ?? '';
document.body.replaceChildren();
render(html`<${App} />`, document.body);
