// How rollouts ended. Nothing records that but the history: a promotion deletes the plan and writes the real keys in
// one revision, and an abort only deletes the plan, with its cause as the note.
import {hasStatus} from '../api.js';
import {fieldOf, isPrefix} from '../bytes.js';
import {readRevisions, readVersions} from '../keys/store.js';
import {STAGED} from '../rules/known.js';
import {readPlan} from './plans.js';

/**
 * @typedef {import('../keys/store.js').Version} Version
 * @typedef {Version & {prefix: string, outcome: 'promoted' | 'aborted' | 'ended', cause: string}} End
 * @typedef {{ends: End[], newest: number, next?: number}} Ends all ends from the revision `next` up to `newest`
 */

const PAGE_REVISIONS = 60;
/** One load reads at most this many pages. The next load goes on from there. */
const PAGES_MAX = 10;

/** @param {string} prefix @param {number} revision @param {AbortSignal} signal @returns {Promise<End['outcome']>} */
async function outcomeOf(prefix, revision, signal) {
  try {
    const {revisions} = await readRevisions({prefix, limit: 1, before: revision + 1}, signal);
    return revisions[0]?.revision === revision ? 'promoted' : 'aborted';
  } catch (error) {
    if (hasStatus(error, 401, 403, 410)) return 'ended';
    throw error;
  }
}

/**
 * Returns why a rollout ended.
 * @param {string} prefix @param {Version} end
 */
async function causeOf(prefix, {revision, time, user, from, note = ''}) {
  if (note || user || from || !time) return note;
  // The earlier plan may be secret, or gone from the history.
  const plan = await readPlan(prefix, revision - 1).catch(() => undefined);
  if (!plan) return 'its lease was revoked or ran out';
  const neglect = plan.hosts ? 'nobody promoted it within --hold' : 'the import stopped renewing it';
  return `its lease was revoked, or ${neglect}`;
}

/**
 * @param {string} prefix @param {Version} version that has deleted the plan @param {AbortSignal} signal
 * @returns {Promise<End>}
 */
async function endOf(prefix, version, signal) {
  const outcome = await outcomeOf(prefix, version.revision, signal);
  return {...version, prefix, outcome, cause: outcome === 'promoted' ? '' : await causeOf(prefix, version)};
}

/**
 * Returns the end of a prefix's rollout in `revision`, or else its latest end.
 * @param {string} prefix @param {number | undefined} revision @param {End | undefined} known
 * @param {AbortSignal} signal
 */
export async function loadEnd(prefix, revision, known, signal) {
  const query = {limit: 1, before: revision && revision + 1};
  const {versions: [version]} = await readVersions(STAGED + prefix, query, signal);
  if (!version?.deleted || (revision && version.revision !== revision)) return undefined;
  return version.revision === known?.revision ? known : endOf(prefix, version, signal);
}

/**
 * Returns the latest ends of all rollouts, newest first. Of the revisions that `known` covers, it reads only one page.
 * @param {number} wanted @param {Ends | undefined} known @param {AbortSignal} signal @returns {Promise<Ends>}
 */
export async function loadEnds(wanted, known, signal) {
  /** @type {End[]} */
  const ends = [];
  let newest = known?.newest ?? 0;
  /** @type {number | undefined} */
  let next;
  for (let left = PAGES_MAX; left && ends.length < wanted; left--) {
    const page = await readRevisions({prefix: STAGED, limit: PAGE_REVISIONS, before: next}, signal);
    // A plan sorts before its candidates.
    const found = page.revisions.filter(({changes: [first]}) => first?.type === 'delete' && isPrefix(fieldOf(first)));
    ends.push(...await Promise.all(found.map(({changes: [first], ...version}) =>
      known?.ends.find(({revision}) => revision === version.revision)
        ?? endOf(fieldOf(first).slice(STAGED.length), version, signal))));
    newest = Math.max(newest, page.revisions[0]?.revision ?? page.next ?? 0);
    const reached = next = page.next;
    if (known && reached && reached <= known.newest && reached > (known.next ?? 0)) {
      ends.push(...known.ends.filter(({revision}) => revision < reached));
      next = known.next;
    }
    if (!next) break;
  }
  return {ends: ends.slice(0, wanted), newest, next: ends.length > wanted ? ends[wanted - 1].revision : next};
}
