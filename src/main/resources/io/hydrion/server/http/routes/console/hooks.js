// Loading, polling and URL routing.
import {useEffect, useState} from './preact-hooks.js';

export {useEffect, useLayoutEffect, useMemo, useRef, useState} from './preact-hooks.js';

const RETRY_MILLIS = 2000;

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

/**
 * Calls load({signal, previous, publish}) when the inputs change, and at the polling interval.
 * Only a denial or too large a reply ends the polling: it would fill the log of denials, or the network.
 */
export function useLoad(load, inputs, every) {
  const id = JSON.stringify(inputs);
  const [state, setState] = useState({});
  const [round, setRound] = useState(0);
  const reload = () => setRound(last => last + 1);
  useEffect(() => {
    const abort = new AbortController();
    const signal = abort.signal;
    let previous;
    const publish = (data, isDone = false) => signal.aborted || setState({id, data: (previous = data), isDone});
    (async () => {
      for (let wait = 0; wait !== undefined; ) {
        await pause(wait, signal);
        try {
          publish(await load({signal, previous, publish}), true);
          wait = every;
        } catch (error) {
          signal.throwIfAborted();
          wait = isTransient(error) ? RETRY_MILLIS : ['NOPERM', 'TOOLARGE'].includes(error.code) ? undefined : every;
          setState({id, data: wait && previous, error});
        }
      }
      addEventListener('outdated', reload, {signal});
    })().catch(error => signal.aborted || reportError(error));
    return () => abort.abort();
  }, [id, round]);
  return {...(state.id === id && state), reload};
}

/** Loads again whatever does not poll. */
export const reloadAll = () => dispatchEvent(new Event('outdated'));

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
