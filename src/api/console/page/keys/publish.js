// Turns drafts into one transaction, which applies only if no key has changed since its draft began.
import {hasStatus, request, write} from '../api.js';
import {encode, field, fieldOf, sizeOf} from '../bytes.js';
import {rules} from '../rules/known.js';

/** @typedef {import('./drafts.js').Draft} Draft */
/**
 * @typedef {{message: string, key?: string, rule?: string, line?: number, column?: number, pointer?: string}} Refusal
 */

const NOTE_BYTES_MAX = 200;
/**
 * How long a write retries. This is well within the five minutes for which the cluster remembers an idempotency key.
 */
const PATIENCE_MS = 120000;
export const REPEATING = 'No confirmation yet. Trying again: the change applies at most once.';

/** @param {Draft} draft */
function operation({key, revision, value, baseFlags}) {
  if (value === null) return field('delete', key);
  return {...field('put', key), ...field('value', value), flags: baseFlags, ...revision && {keep: true}};
}

/** @param {Draft} draft */
const condition = ({key, revision}) => ({...field('key', key), ...revision ? {revision} : {exists: false}});
/** @param {Draft[]} drafts */
const transaction = drafts => ({if: drafts.map(condition), then: drafts.map(operation)});
/** @param {unknown} body @param {AbortSignal} signal @returns {Promise<boolean>} whether the conditions hold */
const dryRun = async (body, signal) => (await request('POST', 'txn', {query: {dry_run: true}, body, signal})).succeeded;

/**
 * Returns up to `max` drafts whose key has changed. A dry run does not say which condition failed, so this bisects.
 * @param {Draft[]} drafts @param {number} max @param {AbortSignal} signal @returns {Promise<Draft[]>}
 */
async function outdated(drafts, max, signal) {
  if (!max || await dryRun({if: drafts.map(condition), then: []}, signal)) return [];
  if (drafts.length === 1) return drafts;
  const half = drafts.length >> 1;
  const first = await outdated(drafts.slice(0, half), max, signal);
  return [...first, ...await outdated(drafts.slice(half), max - first.length, signal)];
}

/**
 * Turns an error into a refusal for the user. If the server names an operation by its index, the message names the key
 * instead.
 * @param {any} error @param {Draft[]} drafts @returns {Refusal}
 */
function explained(error, drafts) {
  if (hasStatus(error, 413) && !error.body) return {message: 'a proxy in front of the node refuses so large a body'};
  const details = error.body?.error ?? {};
  if (details.rule !== undefined) return {...details, key: fieldOf(details)};
  const [index, at] = /(?:if|then)\[(\d+)\]/.exec(details.place ?? '') ?? [];
  const key = drafts[Number(at)]?.key;
  return {key, message: index ? error.message.replace(index, () => `key “${key}”`) : error.message};
}

/**
 * Asks whether the drafts together add a violation of a schema, such as a missing required field.
 * @param {Draft[]} drafts @param {AbortSignal} signal @returns {Promise<Refusal | undefined>}
 */
async function wholeRefusal(drafts, signal) {
  const guarded = (rules.all ?? []).filter(rule => rule.has_schema).map(rule => rule.prefix ?? '');
  const keys = drafts.filter(({key}) => guarded.some(prefix => key.startsWith(prefix))).map(({key, value, baseFlags}) =>
    ({...field('key', key), ...value !== null && {...field('value', value), flags: baseFlags}}));
  if (!keys.length) return undefined;
  const {fits, rule, pointer, message} = await request('POST', 'check/schemas', {body: {keys}, signal});
  return fits ? undefined
    : {rule, message: `together the fields break rule “${rule}”${pointer ? ` at ${pointer}` : ''}: ${message}`};
}

/**
 * Checks the drafts against rights, limits, rules, conditions and whole schemas. The server reports only its first
 * refusal.
 * @param {Draft[]} drafts @param {number} conflictsMax @param {AbortSignal} signal
 * @returns {Promise<{refusal?: Refusal, conflicts: Draft[]}>}
 */
export async function rehearse(drafts, conflictsMax, signal) {
  let refusal;
  try {
    if (!drafts.length || await dryRun(transaction(drafts), signal)) {
      return {refusal: await wholeRefusal(drafts, signal), conflicts: []};
    }
  } catch (error) {
    if (!hasStatus(error, 400, 413, 422) && !(hasStatus(error, 429) && error.code === 'quota_exceeded')) throw error;
    refusal = explained(error, drafts);
    // Unless a rule refused, skip the search for conflicts: the conditions alone may exceed a limit too.
    if (refusal.rule === undefined) return {refusal, conflicts: []};
  }
  return {refusal, conflicts: await outdated(drafts, conflictsMax, signal)};
}

/**
 * Returns the options for a write that has a note, and outlasts an election.
 * @param {string} note @param {() => void} repeating is called while the cluster does not respond
 */
export function patiently(note, repeating) {
  if (sizeOf(note) > NOTE_BYTES_MAX) throw new Error(`a note has at most ${NOTE_BYTES_MAX} bytes`);
  return {...note && {headers: {'tierkv-note': encode(note)}}, patienceMs: PATIENCE_MS, repeating};
}

/**
 * @param {Draft[]} drafts @param {string} note @param {() => void} repeating
 * @returns {Promise<{succeeded: boolean, revision: number}>}
 */
export function publish(drafts, note, repeating) {
  return write('POST', 'txn', {body: transaction(drafts), ...patiently(note, repeating)}).catch(error => {
    throw new Error(explained(error, drafts).message, {cause: error});
  });
}
