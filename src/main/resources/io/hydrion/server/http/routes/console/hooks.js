// Loading, polling, actions and URL routing.
import {useEffect, useRef, useState} from './preact-hooks.js';

export {useEffect, useLayoutEffect, useMemo, useRef, useState} from './preact-hooks.js';

const RETRY_MILLIS = 2000;
const QUIET_MILLIS_MAX = 60_000;

/** Transient errors, as in a failover. */
export const isTransient = failure =>
  ['OFFLINE', 'CLUSTERDOWN', 'TRYAGAIN', 'LOADING', 'MASTERDOWN', 'BUSY', 'RATELIMIT'].includes(failure.code);

/** Waits, and then until the tab can be seen. Throws once the signal has been aborted. */
export async function pause(millis, signal) {
  await new Promise(resolve => setTimeout(resolve, millis));
  while (document.hidden && !signal.aborted) {
    await new Promise(resolve => document.addEventListener('visibilitychange', resolve, {once: true}));
  }
  signal.throwIfAborted();
}

/** Loads again all that is shown. Whatever changes data calls this, so no view needs to know what another one shows. */
export const reloadAll = () => dispatchEvent(new Event('outdated'));

export const useOutdated = listener => useEffect(() => {
  addEventListener('outdated', listener);
  return () => removeEventListener('outdated', listener);
}, []);

let [loadsRunning, quietUntil, reloadTimer] = [0, 0, null];

async function timed(loading) {
  const began = Date.now();
  loadsRunning++;
  try {
    return await loading;
  } finally {
    loadsRunning--;
    quietUntil = Math.max(quietUntil, Date.now() + Math.min(10 * (Date.now() - began), QUIET_MILLIS_MAX));
  }
}

/**
 * As reloadAll, for changes that may come all the time, such as expiries. It interrupts no load and no dialog.
 * To spare the server, it also waits ten times as long as the last loads took.
 */
export function reloadSoon() {
  reloadTimer ??= setInterval(() => {
    if (loadsRunning === 0 && Date.now() >= quietUntil && !document.querySelector('dialog')) {
      clearInterval(reloadTimer);
      reloadTimer = null;
      reloadAll();
    }
  }, 500);
}

/**
 * Calls load({signal, previous, publish}) when the inputs change, at the polling interval, and on reloadAll.
 * Only a denial or too large a reply ends the polling: it would fill the log of denials, or the network.
 */
export function useLoad(load, inputs, every, {ignoresChanges} = {}) {
  const id = JSON.stringify(inputs);
  const [state, setState] = useState({});
  const [round, setRound] = useState(0);
  const reload = () => setRound(last => last + 1);
  useOutdated(() => ignoresChanges || reload());
  useEffect(() => {
    const abort = new AbortController();
    const signal = abort.signal;
    let previous;
    const publish = (data, isDone = false) => signal.aborted || setState({id, data: (previous = data), isDone});
    (async () => {
      for (let wait = 0; wait !== undefined; ) {
        await pause(wait, signal);
        try {
          const loading = load({signal, previous, publish});
          publish(await (every ? loading : timed(loading)), true);
          wait = every;
        } catch (error) {
          signal.throwIfAborted();
          wait = isTransient(error) ? RETRY_MILLIS : ['NOPERM', 'TOOLARGE'].includes(error.code) ? undefined : every;
          setState({id, data: wait && previous, error});
        }
      }
    })().catch(error => signal.aborted || reportError(error));
    return () => abort.abort();
  }, [id, round]);
  return {...(state.id === id && state), reload};
}

/** As useLoad, but the last data stays until that for new inputs arrives. The controls in it thus keep the focus. */
export function useLoadInPlace(load, inputs) {
  const state = useLoad(load, inputs);
  const last = useRef();
  if (state.data !== undefined || state.error) {
    last.current = state.data;
  }
  return {...state, data: last.current};
}

/**
 * Something that the user starts. run(input) calls action(signal, input), unless that is still running.
 * The signal is aborted by stop(), and when the component goes away.
 */
export function useAction(action) {
  const running = useRef(null);
  const [state, setState] = useState({});
  const stop = () => running.current?.abort();
  useEffect(() => stop, []);
  const run = async input => {
    if (!running.current) {
      running.current = new AbortController();
      setState({isBusy: true});
      setState(await action(running.current.signal, input).then(() => ({}), error => ({error})));
      running.current = null;
    }
  };
  return {...state, run, stop};
}

const kept = new Map();

/** As useState, but the value outlives its view. */
export function useKept(name, initial) {
  const [value, setValue] = useState(kept.get(name) ?? initial);
  kept.set(name, value);
  return [value, setValue];
}

/** Clears the retained values, so that the next user cannot see them. */
export const forgetKept = () => kept.clear();

/** The view and the parameters in a URL such as #/keys?store=pages. */
function readRoute() {
  const [, view, query] = /^#?\/?([^?]*)\??(.*)/.exec(location.hash);
  return {...Object.fromEntries(new URLSearchParams(query)), view: view || 'overview'};
}

export function useRoute() {
  const [route, setRoute] = useState(readRoute);
  useEffect(() => {
    const update = () => setRoute(readRoute());
    update();
    addEventListener('hashchange', update);
    return () => removeEventListener('hashchange', update);
  }, []);
  return route;
}

export function link({view, ...parameters}) {
  const query = String(new URLSearchParams(Object.entries(parameters).filter(([, value]) => value != null)));
  return `#/${view}${query && '?'}${query}`;
}

/** The URL of this page with other parameters. */
export const linkWith = changes => link({...readRoute(), ...changes});

export function go(changes) {
  location.hash = linkWith(changes);
}
