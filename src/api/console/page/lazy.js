// Loads modules on demand. A browser never retries a failed import, so none begins while the node is down.
import {open} from './api.js';
import {Source} from './panel.js';

const PROBE_MS_MAX = 12000;

/**
 * Returns a function that loads the module once. While the node is down it throws an ApiError, and may be called again.
 * @template Module @param {() => Promise<Module>} load calls `import` @returns {() => Promise<Module>}
 */
export function lazy(load) {
  /** @type {Promise<Module> | undefined} */
  let loading;
  return async () => {
    if (!loading) await open('HEAD', 'ui/', {signal: AbortSignal.timeout(PROBE_MS_MAX)});
    return loading ??= load();
  };
}

/**
 * Waits through an outage for a module of `lazy`. Never settles once the signal has fired.
 * @template Module
 * @param {() => Promise<Module>} load @param {AbortSignal} signal @param {() => unknown} [delayed] after each failure
 * @returns {Promise<Module>}
 */
export function whenLoaded(load, signal, delayed) {
  const source = new Source(signal, load);
  return new Promise((resolve, reject) => source.subscribe(() => {
    if (source.data) resolve(source.data);
    else if (source.isRetrying) delayed?.();
    else if (source.error) reject(source.error);
  }));
}
