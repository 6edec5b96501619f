// Learns of changes under a prefix. This is the console's only stream, and a hidden tab holds none: a browser has
// only six connections to a node without TLS.
import {open} from './api.js';
import {isLive} from './panel.js';
import {onSession} from './session.js';

const TICK_MS = 1000;
const EVENTS_PER_TICK_MAX = 100;
/** How long to poll after a stream was refused, broke, or was too busy. */
const POLLING_MS = 30000;

/**
 * Watches the prefix, and calls `heard` when data arrives. Returns when the stream ends, or brings too many
 * events.
 * @param {string} prefix @param {AbortSignal} signal @param {() => void} heard
 */
async function listen(prefix, signal, heard) {
  const {body} = await open('GET', 'watch',
    {query: {prefix, values: 'false'}, headers: {accept: 'text/event-stream'}, signal});
  const reader = body?.pipeThrough(new TextDecoderStream()).getReader();
  let [sinceMs, events] = [0, 0];
  while (reader && events <= EVENTS_PER_TICK_MAX) {
    const {done, value} = await reader.read();
    if (done) return;
    if (Date.now() - sinceMs > TICK_MS) [sinceMs, events] = [Date.now(), 0];
    events += value.split('\n\n').length - 1;
    heard();
  }
}

/**
 * Calls `refresh` after changes, at most once a second. Without a stream, it calls it every second.
 * @param {string} prefix @param {AbortSignal} signal @param {() => Promise<unknown>} refresh
 */
export async function follow(prefix, signal, refresh) {
  /** @type {AbortController | undefined} */
  let stream;
  let changed = false;
  let pollUntilMs = 0;

  async function hold() {
    stream = new AbortController();
    await Promise.allSettled([listen(prefix, AbortSignal.any([signal, stream.signal]), () => {
      changed = true;
    })]);
    if (!stream.signal.aborted) pollUntilMs = Date.now() + POLLING_MS;
    stream.abort();
    stream = undefined;
  }

  const rest = () => isLive() || stream?.abort();
  document.addEventListener('visibilitychange', rest, {signal});
  onSession(['paused'], signal, rest);
  while (!signal.aborted) {
    if (isLive() && !stream && Date.now() > pollUntilMs) hold();
    if (isLive() && (changed || !stream)) {
      changed = false;
      await refresh();
    }
    await new Promise(resolve => setTimeout(resolve, TICK_MS));
  }
}
