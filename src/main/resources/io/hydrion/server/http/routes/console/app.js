// The frame around the views: login, navigation, the theme, and whether the server answers.
import {render} from 'preact';
import {Failure, orElse, pipeline, request, setLogin} from './api.js';
import {preview} from './bytes.js';
import {DialogHost} from './dialog.js';
import {forgetKept, link, reloadAll, useAction, useEffect, useLoad, useRef, useRoute, useState} from './hooks.js';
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

/** The views that work in a store. The menu keeps the store that was last chosen in any of them. */
const IN_A_STORE = ['keys', 'workbench', 'search'];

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
    document.querySelectorAll('aside nav a')[event.key - 1].click();
  }
}

function swallow(event) {
  event.preventDefault();
  event.stopPropagation();
}

/**
 * A double click counts once: its second click would repeat a quick action, stop a slow one, or hit what the first has put there.
 * Buttons are turned off with aria-disabled, because a disabled one loses the focus.
 */
function filterClick(event) {
  const control = event.target.closest('button, a');
  if (control && (control.ariaDisabled === 'true' || (event.detail > 1 && !control.hasAttribute('data-repeats')))) {
    swallow(event);
  }
}

/** Enter counts once while it is held down, unless it adds lines. */
function filterKey(event) {
  if (event.key === 'Enter' && event.repeat && (event.ctrlKey || event.metaKey || !event.target.matches('textarea'))) {
    swallow(event);
  }
}

async function whoAmI(name) {
  const [reply] = await pipeline([['ACL', 'WHOAMI']]);
  const known = orElse(reply, null);
  return known === null ? name : preview(known);
}

const Brand = () => html`<div class="brand"><img src="console/icon.svg" alt="" />Hydrion</div>`;

function Login({reason, onLogin}) {
  const {run, isBusy, error = isBusy ? null : reason} = useAction(async (_, form) => {
    const name = form.get('user') || 'default';
    setLogin(name, form.get('password'));
    try {
      onLogin(await whoAmI(name));
    } catch (error) {
      setLogin(null);
      throw error;
    }
  });
  const submit = event => {
    event.preventDefault();
    run(new FormData(event.target));
  };
  return html`
    <form class="card login" onSubmit=${submit}>
      <${Brand} />
      <p>Log in as an ACL user of ${location.host}. You can see and do what that user can.</p>
      <label>User<input name="user" placeholder="default" autocomplete="username" autocapitalize="off" autofocus /></label>
      <label>Password<input name="password" type="password" autocomplete="current-password" /></label>
      ${error?.code === 'WRONGPASS' ? html`<${Notice} tone="bad" title="Wrong user or password" />` : error && html`<${Problem} error=${error} />`}
      ${!isSecureContext && html`<${Notice} tone="warning" title="This connection is not encrypted">Others on the network can read the password.<//>`}
      <button class="primary" aria-disabled=${isBusy}>Log in</button>
    </form>`;
}

function Guarded({children}) {
  const [error, retry] = useErrorBoundary(error => reportError(error));
  return error ? html`<${Problem} error=${error} retry=${retry} />` : children;
}

function Shell({user, onLogout}) {
  const route = useRoute();
  const {title, View} = VIEWS.find(({view}) => view === route.view) ?? {};
  const store = useRef();
  if (IN_A_STORE.includes(route.view)) {
    store.current = route.store;
  }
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
          <a href=${link({view, store: IN_A_STORE.includes(view) ? store.current : null})} aria-current=${view === route.view} aria-keyshortcuts=${at + 1}>
            <${Icon} name=${view} />${title}
          </a>`)}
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
addEventListener('click', filterClick, {capture: true});
addEventListener('keydown', filterKey, {capture: true});
document.body.replaceChildren();
render(html`<${App} />`, document.body);
