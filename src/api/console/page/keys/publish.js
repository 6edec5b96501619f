// Turns drafts into one transaction, which applies only if no key has changed since its draft began.
import {hasStatus, request} from '../api.js';
import {encode, field, hex} from '../bytes.js';

/** @typedef {import('./drafts.js').Draft} Draft */

const RETRY_MS = 1000;
/** Well within the five minutes for which the cluster remembers an idempotency key. */
const PATIENCE_MS = 120000;

/** @param {Draft} draft */
function operation({key, revision, value, flags, expires_ms}) {
  if (value === null) return field('delete', key);
  const ttl = expires_ms && `${Math.max(1, expires_ms - Date.now())}ms`;
  return {...field('put', key), ...field('value', value), ...revision ? {keep: true} : {flags, ttl}};
}

/** @param {Draft[]} drafts */
const transaction = drafts => ({
  if: drafts.map(({key, revision}) => ({...field('key', key), ...revision ? {revision} : {exists: false}})),
  then: drafts.map(operation),
});

/**
 * Checks rights and conditions, and returns up to `max` drafts whose key has changed. A dry run does not say which
 * condition failed, so this bisects.
 * @param {Draft[]} drafts @param {number} max @param {AbortSignal} signal @returns {Promise<Draft[]>}
 */
export async function outdated(drafts, max, signal) {
  if (!drafts.length || !max) return [];
  const body = transaction(drafts.map(draft => ({...draft, value: draft.value && ''})));
  if ((await request('POST', 'txn', {query: {dry_run: true}, body, signal})).succeeded) return [];
  if (drafts.length === 1) return drafts;
  const half = drafts.length >> 1;
  const first = await outdated(drafts.slice(0, half), max, signal);
  return [...first, ...await outdated(drafts.slice(half), max - first.length, signal)];
}

/** The server names an operation by its index, and the user by its key. @param {any} error @param {Draft[]} drafts */
function explained(error, drafts) {
  if (hasStatus(error, 413) && !error.body) return new Error('a proxy in front of the node refuses so large a body');
  return new Error(String(error.message).replace(/(?:if|then)\[(\d+)\]/, (_, i) => `key “${drafts[i].key}”`));
}

/**
 * Repeats the same request until its outcome is known. The idempotency key makes it apply at most once.
 * @param {Draft[]} drafts @param {string} note @param {() => void} repeating
 * @returns {Promise<{succeeded: boolean, revision: number}>}
 */
export async function publish(drafts, note, repeating) {
  const body = transaction(drafts);
  const headers = {
    'idempotency-key': Array.from(crypto.getRandomValues(new Uint8Array(16)), byte => hex(byte)).join(''),
    ...note && {'tierkv-note': encode(note)},
  };
  const deadline = Date.now() + PATIENCE_MS;
  while (Date.now() < deadline) {
    try {
      return await request('POST', 'txn', {body, headers});
    } catch (error) {
      if (!hasStatus(error, 0, 502, 503, 504)) throw explained(error, drafts);
    }
    repeating();
    await new Promise(resolve => setTimeout(resolve, RETRY_MS));
  }
  throw new Error('it is unknown whether the drafts were published. The review will tell when the cluster is back');
}
