// Requests to the node that served the page. Paths have no leading slash, because a proxy may add one of its own.
import {encode, randomHex} from './bytes.js';
import {session, setSession} from './session.js';

/** @typedef {Record<string, string | number | boolean | undefined>} Query `true` is a bare name, `false` nothing */
/** @typedef {{query?: Query, body?: unknown, headers?: Record<string, string>, signal?: AbortSignal}} Options */

const READ_MS_MAX = 12000;
// The timeout of a write must cover a membership change, which may take 30 s.
const WRITE_MS_MAX = 35000;
const RETRY_MS = 1000;
/** How long a write is repeated. It is short, because the user waits in a dialog. */
const PATIENCE_MS = 4000;

export class ApiError extends Error {
  /** @param {number} status 0 if the node did not respond @param {any} body */
  constructor(status, body) {
    super(body?.error?.message ?? (status ? `the response has status ${status}` : 'the node does not respond'));
    this.status = status;
    this.body = body;
    /** @type {string} */
    this.code = body?.error?.code ?? 'unreachable';
  }
}

/** @param {unknown} error @param {number[]} statuses @returns {error is ApiError} */
export const hasStatus = (error, ...statuses) => error instanceof ApiError && statuses.includes(error.status);

/** @param {string} path @param {Query} query */
export function url(path, query = {}) {
  const parameters = Object.entries(query).filter(([, value]) => value !== undefined && value !== false)
    .map(([name, value]) => value === true ? name : `${name}=${encode(String(value))}`).join('&');
  return new URL(`../${path}${parameters && '?'}${parameters}`, location.href).href;
}

/**
 * Returns a successful response with its body unread, or throws an ApiError.
 * @param {string} method @param {string} path @param {Options} options
 */
export async function open(method, path, {query, body, headers, signal}) {
  const token = sessionStorage.getItem('token');
  const response = await fetch(url(path, query), {
    method,
    signal,
    // Bypass the cache, which would make equal requests of several tabs wait for each other.
    cache: 'no-store',
    body: JSON.stringify(body),
    headers: {
      'tierkv-forward': 'true',
      'tierkv-client': 'console',
      ...token && {authorization: `Bearer ${token}`},
      ...headers,
    },
  }).catch(() => Promise.reject(new ApiError(0, null)));
  if (response.headers.has('tierkv-term')) setSession('leaderless', !response.headers.has('tierkv-leader'));
  if (response.ok) return response;
  // An anonymous user with some rights gets 401 for the others, and may go on.
  const anonymous = !token && session.identity?.by === 'none' && session.identity.checked;
  if (response.status === 401 && !anonymous && token === sessionStorage.getItem('token')) setSession('refused', true);
  throw new ApiError(response.status, await response.json().catch(() => null));
}

/**
 * Parses a response. A key's flags become a string, because a number cannot hold 64 bits.
 * @param {string} json
 */
const parse = json => JSON.parse(json.replace(/,"flags":(\d+)/g, ',"flags":"$1"'));

/**
 * Sends JSON and returns JSON, or throws an ApiError.
 * @param {string} method @param {string} path @param {Options} options @returns {Promise<any>}
 */
export async function request(method, path, options = {}) {
  const timeout = AbortSignal.timeout(method === 'GET' ? READ_MS_MAX : WRITE_MS_MAX);
  const signal = options.signal ? AbortSignal.any([timeout, options.signal]) : timeout;
  const response = await open(method, path, {...options, signal});
  return response.text().then(parse).catch(() => Promise.reject(new ApiError(0, null)));
}

/**
 * A `request` that changes something. It is repeated while the cluster does not respond, and its idempotency key makes
 * it apply at most once. If the outcome stays unknown, the error says so.
 * @param {string} method @param {string} path
 * @param {Options & {patienceMs?: number, repeating?: () => void}} options a `patienceMs` of 0 sends it only once
 */
export async function write(method, path, {patienceMs = PATIENCE_MS, repeating, ...options} = {}) {
  const headers = {'idempotency-key': randomHex(16), ...options.headers};
  let mayHaveApplied = false;
  let deadlineMs = 0;
  for (;;) {
    try {
      return await request(method, path, {...options, headers});
    } catch (error) {
      // These statuses say nothing about an earlier attempt. Any other is the response to the write itself.
      if (!hasStatus(error, 0, 401, 403, 429, 500, 502, 503, 504)) throw error;
      const isOutage = [0, 502, 503, 504].includes(error.status);
      mayHaveApplied ||= (isOutage || error.status === 500) && error.body?.error?.outcome !== 'not applied';
      deadlineMs ||= Date.now() + patienceMs;
      if (!isOutage || error.code === 'result_forgotten' || Date.now() >= deadlineMs) {
        if (mayHaveApplied) error.message += '. The change may have been made: check that before you repeat it';
        throw error;
      }
    }
    repeating?.();
    await new Promise(resolve => setTimeout(resolve, RETRY_MS));
  }
}

/** @param {string} path @param {Query} [query] @param {AbortSignal} [signal] */
export const get = (path, query, signal) => request('GET', path, {query, signal});

/**
 * A `get` for paths with read levels. Without a leader, it reads the node's own state.
 * @param {string} path @param {Query} [query] @param {AbortSignal} [signal]
 */
export async function read(path, query, signal) {
  try {
    if (!session.leaderless) return await get(path, query, signal);
  } catch (error) {
    if (!session.leaderless) throw error;
  }
  return get(path, {...query, level: 'stale'}, signal);
}
