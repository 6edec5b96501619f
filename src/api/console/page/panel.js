// A source loads data and keeps it fresh. A panel shows a source: loading, empty, not permitted, stale or current.
import {hasStatus} from './api.js';
import {h, keep, update} from './dom.js';
import {duration, sentence} from './format.js';
import {onSession, session} from './session.js';
import {command, icon, warning} from './widgets.js';

/** @typedef {import('./dom.js').Child} Child */

const RETRY_MS = 2000;

/** Whether the console may send requests that the user did not ask for. */
export const isLive = () => !document.hidden && !session.paused && !session.refused;

/** @template Data */
export class Source {
  /**
   * The last data that was loaded. It is kept after a failure, except for status 403.
   * @type {Data | undefined}
   */
  data;
  /** Why the last load failed. @type {Error | undefined} */
  error;
  loadedMs = 0;
  /** @type {(() => void)[]} */
  #listeners = [];
  #attempt = new AbortController();
  #timer = 0;

  /**
   * Loads now, after a failure, and every `everyMs` unless that is 0. Rests in a hidden tab and while paused.
   * @param {AbortSignal} signal ends the source
   * @param {(signal: AbortSignal) => Promise<Data>} load
   */
  constructor(signal, load, everyMs = 0) {
    this.signal = signal;
    this.load = load;
    this.everyMs = everyMs;
    const resume = () => (everyMs || this.error) && this.#poll();
    document.addEventListener('visibilitychange', resume, {signal});
    onSession(['paused', 'refused', 'leaderless'], signal, resume);
    queueMicrotask(() => this.refresh());
  }

  /** Whether the last load failed for a reason that passes, such as an outage. */
  get isRetrying() {
    return hasStatus(this.error, 0, 429, 502, 503, 504);
  }

  #poll() {
    if (isLive()) this.refresh();
  }

  /** Calls `listener` now, and after each load. @param {() => void} listener */
  subscribe(listener) {
    this.#listeners.push(listener);
    listener();
  }

  /** Draws the panels again, without a request. */
  redraw() {
    for (const listener of this.#listeners) listener();
  }

  /** Drops the data and loads again. Call it when the request's parameters have changed. */
  reset() {
    this.data = this.error = undefined;
    this.redraw();
    return this.refresh();
  }

  /** Loads now, in place of a load that is under way. */
  async refresh() {
    clearTimeout(this.#timer);
    this.#attempt.abort();
    if (this.signal.aborted) return;
    this.#attempt = new AbortController();
    const signal = AbortSignal.any([this.signal, this.#attempt.signal]);
    const [result] = await Promise.allSettled([this.load(signal)]);
    if (signal.aborted) return;
    if (result.status === 'fulfilled') {
      [this.data, this.error, this.loadedMs] = [result.value, undefined, Date.now()];
    } else {
      this.error = result.reason;
      if (hasStatus(this.error, 403)) this.data = undefined;
      if (this.error instanceof TypeError) reportError(this.error);
    }
    const delayMs = this.isRetrying ? RETRY_MS : this.everyMs;
    if (delayMs) this.#timer = setTimeout(() => this.#poll(), delayMs);
    this.redraw();
  }
}

/** The empty state, for a panel's `render`. @param {Child} text @param {string} [line] the command that fills it */
export const empty = (text, line) => h('div.blank', {'data-id': 'empty'}, h('p', null, text), line && command(line));

/** @param {Error | undefined} error @param {string} right @returns {[string, Child]} */
function withoutData(error, right) {
  if (!error) return ['loading', h('div.skeleton', null, h('span.unseen', null, 'Loading'), h('i'), h('i'), h('i'))];
  if (!hasStatus(error, 401, 403)) return ['failed', h('div.blank', null, warning(sentence(error.message)))];
  return ['forbidden', h('div.blank', null, icon('lock'),
    h('p', null, 'Not permitted. This needs the right ', h('b', null, right), '.'))];
}

/**
 * Shows a source. The result of `render` is patched in with `update`. `data-state` names the state.
 * @template Data
 * @param {Source<Data>} source @param {string} right that the source needs @param {(data: Data) => Child} render
 */
export function panel(source, right, render) {
  const element = keep(h('div.panel'));
  source.subscribe(() => {
    const {data, error, loadedMs} = source;
    const [state, content] = data === undefined ? withoutData(error, right) : [error ? 'stale' : 'ready', render(data)];
    element.dataset.state = state;
    update(element, state === 'stale' && h('p.age', {'data-id': 'age'},
      warning(`Stale: ${duration(Date.now() - loadedMs)} old. ${sentence(error?.message ?? '')}`)), content);
  });
  return element;
}
