// How rollouts ended. Nothing records that but the history: a promotion deletes the plan and writes the real keys in
// one revision, and an abort only deletes the plan, with its cause as the note.
import {hasStatus} from '../api.js';
import {fieldOf} from '../bytes.js';
import {readRevisions} from '../keys/store.js';
import {STAGED} from '../rules/known.js';
import {isPrefix, readPlan} from './plans.js';

/**
 * @typedef {import('../keys/store.js').Version} Version
 * @typedef {Version & {prefix: string, outcome: 'promoted' | 'aborted' | 'ended', cause: string}} End
 */

const REVISIONS_MAX = 60;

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
  if (!plan) return 'its lease ran out: the import died, or --hold passed';
  return plan.hosts ? 'nobody promoted it within --hold' : 'the import died or lost the cluster';
}

/**
 * The latest ends of the rollouts in and below a prefix, newest first.
 * @param {string} below @param {End[]} known @param {AbortSignal} signal @returns {Promise<End[]>}
 */
export async function loadEnds(below, known, signal) {
  const {revisions} = await readRevisions({prefix: STAGED + below, limit: REVISIONS_MAX}, signal);
  // A plan sorts before its candidates.
  const ends = revisions.filter(({changes: [first]}) => first?.type === 'delete' && isPrefix(fieldOf(first)));
  return Promise.all(ends.map(async ({changes: [first], ...version}) => {
    const prefix = fieldOf(first).slice(STAGED.length);
    const same = known.find(({revision}) => revision === version.revision);
    if (same) return same;
    const outcome = await outcomeOf(prefix, version.revision, signal);
    return {...version, prefix, outcome, cause: outcome === 'promoted' ? '' : await causeOf(prefix, version)};
  }));
}
