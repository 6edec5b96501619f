// Reads keys and their history. Reads of keys use `peek`, so that viewing a value does not move it between tiers.
import {hasStatus, read} from '../api.js';
import {fieldOf, isUtf8, segment, sizeOf} from '../bytes.js';
import {rules} from '../rules/known.js';
import {may} from '../session.js';

/**
 * @typedef {{key: string, revision: number, size?: number, tier?: import('../widgets.js').Tier, heat?: number,
 *   flags?: string, lease?: string, lock?: unknown, expires_ms?: number}} Row
 * @typedef {Row & {value: string | null, hasFolder?: boolean}} Entry an absent key has revision 0 and no value
 * @typedef {{revision: number, time?: string, user?: string, from?: string, by?: string, note?: string,
 *   deleted?: boolean}} Version
 * @typedef {{next?: number, oldest?: number, oldest_time?: string}} Reach
 * @typedef {Record<import('../widgets.js').Tier, {keys: number, bytes: number}> & {next?: string}} Usage
 */

const TEXT_BYTES_MAX = 1 << 20;
const LINE_LENGTH_MAX = 100000;
/** How many empty pages of the history to skip. A page is empty if its revisions changed only other keys. */
const EMPTY_PAGES_MAX = 3;

/** Browsers and proxies rewrite these keys in a path, however they are encoded. They travel in the query. */
const UNFIT_FOR_PATH = /(^|\/)\.{0,2}(\/|$)|[\\%;\p{Cc}\p{Cs}]/u;

/** @param {any} row @returns {Row} */
export const rowOf = row => ({...row, key: fieldOf(row)});
/**
 * Names the lock, lease or TTL that limits a key's life, or returns an empty string.
 * @param {Row} row
 */
export const endOf = ({lock, lease, expires_ms}) => lock ? 'a lock' : lease ? 'a lease' : expires_ms ? 'a TTL' : '';
/** @param {string} key */
export const folderOf = key => key.slice(0, key.lastIndexOf('/') + 1);
/** The folders that lead to a name, outermost first. @param {string} name */
export const foldersOf = name => [...name.matchAll(/\//g)].map(slash => name.slice(0, slash.index + 1));

/** Says why a value is not shown as text, if so. @param {string} value */
export function whyNotText(value) {
  if (!isUtf8(value)) return 'is not UTF-8';
  if (sizeOf(value) > TEXT_BYTES_MAX) return 'exceeds 1 MiB';
  return value.split('\n').some(line => line.length > LINE_LENGTH_MAX) ? 'has a line above 100 KB' : '';
}

/** One page of a list, without values. @param {import('../api.js').Query} query @param {AbortSignal} [signal] */
export const list = (query, signal) => read('key', {peek: true, values: 'false', ...query}, signal);

/**
 * Reads one key with a list request. A key sorts first among the keys that have it as their prefix.
 * @param {string} key @param {import('../api.js').Query} query
 */
export async function listOne(key, query) {
  /** @type {{keys: unknown[]}} */
  const {keys} = await list({prefix: key, limit: 1, ...query});
  return keys.map(rowOf).find(row => row.key === key);
}

/**
 * Lists a whole prefix, but stops once it has more than `max` keys.
 * @param {{prefix: string}} range @param {number} max @param {AbortSignal} signal
 * @returns {Promise<Row[]>}
 */
export async function listAll(range, max, signal) {
  let page = await list({...range, limit: Math.min(max + 1, 10000)}, signal);
  const rows = page.keys;
  while (page.next && rows.length <= max) {
    page = await list({next: page.next}, signal);
    rows.push(...page.keys);
  }
  return rows.map(rowOf);
}

/** @param {string} key @param {import('../api.js').Query} query */
async function readByPath(key, query) {
  const answer = await read(`key/${segment(key)}`, query);
  if (fieldOf(answer) !== key) throw new Error('the response is for another key: a proxy has changed the path');
  return answer;
}

/** @param {string} key @returns {Entry} */
export const absent = key => ({key, revision: 0, value: null});

/** Says why the user cannot read the earlier values of a key, if so. @param {string} key */
export function whyNoPast(key) {
  const rule = !may('admin') && rules.secretOf(key);
  return rule ? `earlier values need the right admin, because the rule “${rule.name}” makes “${key}” secret` : '';
}

/** Reads a key as it is, or as it was. @param {string} key @param {number} [revision] @returns {Promise<Entry>} */
export async function readKey(key, revision) {
  await rules.load();
  if (revision !== undefined && whyNoPast(key)) throw new Error(whyNoPast(key));
  try {
    const row = await (UNFIT_FOR_PATH.test(key) ? listOne(key, {revision, values: 'true'})
      : readByPath(key, {revision, meta: true, peek: true}));
    return row ? {...row, key, value: fieldOf(row, 'value')} : absent(key);
  } catch (error) {
    if (hasStatus(error, 404)) return absent(key);
    throw error;
  }
}

/**
 * @param {{prefix: string, limit: number, before?: number, start?: string}} query @param {AbortSignal} [signal]
 * @returns {Promise<Reach & {revisions: (Version & {changes: {type: string, version?: number}[], more?: number})[]}>}
 */
export async function readRevisions(query, signal) {
  let page = await read('history', {...query, values: 'false'}, signal);
  for (let left = EMPTY_PAGES_MAX; left && page.next && !page.revisions.length; left--) {
    page = await read('history', {...query, values: 'false', before: page.next}, signal);
  }
  return page;
}

/**
 * @param {string} key @param {{limit: number, before?: number}} query @param {AbortSignal} [signal]
 * @returns {Promise<Reach & {versions: Version[]}>}
 */
export async function readVersions(key, query, signal) {
  try {
    return await read('history', {key, ...query, values: 'false'}, signal);
  } catch (error) {
    if (hasStatus(error, 404)) return {...error.body, versions: []};
    throw error;
  }
}
