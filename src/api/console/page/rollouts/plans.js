// The plans of staged rollouts, and the notice that leads to a running one. The plan of PREFIX is the key
// .rollout/PREFIX, and the keys below it hold the candidate values.
import {hasStatus} from '../api.js';
import {isPrefix} from '../bytes.js';
import {h, update} from '../dom.js';
import {count, plural} from '../format.js';
import {listAll, readKey} from '../keys/store.js';
import {Source} from '../panel.js';
import {STAGED} from '../rules/known.js';
import {link} from '../session.js';
import {icon, visible} from '../widgets.js';

/**
 * @typedef {{name?: string, base: number, deleted?: boolean}} Change
 * @typedef {{prefix: string, lease?: string, id: string, known: boolean, steps: string[], step: number,
 *   bake_ms?: number, hosts?: string[], by?: string, note?: string, changes: Change[]}} Plan
 */

const NOTICE_EVERY_MS = 3000;
const NOTICES_MAX = 3;
const STAGED_KEYS_MAX = 20000;
const PLANS_MAX = 100;

/** @param {any} value @returns {any[]} */
const listOf = value => Array.isArray(value) ? value : [];

/**
 * Reads the rollout plan of a prefix. Users can write anything to its key, so no field is trusted to have its type.
 * @param {string} prefix @param {number} [revision] @returns {Promise<Plan | undefined>}
 */
export async function readPlan(prefix, revision) {
  const {value, lease} = await readKey(STAGED + prefix, revision);
  let plan;
  try {
    plan = JSON.parse(value ?? '');
  } catch {
    return undefined;
  }
  if (!plan?.format || typeof plan.id !== 'string') return undefined;
  const known = plan.format === 1;
  return {
    ...known && plan, prefix, lease, known, id: plan.id,
    steps: listOf(known && plan.steps).map(String),
    hosts: known && plan.hosts && !plan.steps ? listOf(plan.hosts).map(String) : undefined,
    changes: listOf(known && plan.changes).filter(change => typeof (change?.name ?? change?.name_base64) === 'string'),
  };
}

/** The running rollouts that can change a key or a folder. @param {string} name @param {AbortSignal} signal */
export async function loadPlans(name, signal) {
  const rows = await listAll({prefix: STAGED}, STAGED_KEYS_MAX, signal);
  const prefixes = rows.filter(({key}) => isPrefix(key)).map(({key}) => key.slice(STAGED.length))
    .filter(prefix => name.startsWith(prefix) || (/(^|\/)$/.test(name) && prefix.startsWith(name)));
  const plans = await Promise.all(prefixes.slice(0, PLANS_MAX).map(prefix => readPlan(prefix)));
  return plans.flatMap(plan => plan ?? []);
}

/** @param {Plan} plan */
export function stageOf({known, hosts, steps, step}) {
  if (!known) return 'a plan that this console cannot read';
  return hosts ? `held on ${plural(hosts.length, 'host')}` : `step ${count(step)} of ${count(steps.length)}`;
}

/**
 * Returns a notice of the running rollouts that affect `name`. It is hidden while there are none.
 * @param {string} name of a key or a folder @param {AbortSignal} signal
 */
export function rolloutNotice(name, signal) {
  const element = h('div.rolling');
  const source = new Source(signal, until => loadPlans(name, until), NOTICE_EVERY_MS);
  source.subscribe(() => {
    // Stop polling without the right, because each refusal may add a line to the audit log.
    if (hasStatus(source.error, 401, 403)) source.everyMs = 0;
    const plans = source.error ? [] : source.data ?? [];
    update(element, plans.slice(0, NOTICES_MAX).map(plan => h('p.row', {'data-id': plan.prefix}, icon('play'),
      h('span', null, h('b', null, 'A rollout is running'), ' in ', h('code', null, visible(plan.prefix)),
        `: ${stageOf(plan)}`),
      h('a.push', {href: link('rollouts', plan.prefix)}, 'Watch or abort'))),
    plans.length > NOTICES_MAX
      && h('p', null, h('a', {href: link('rollouts')}, `and ${count(plans.length - NOTICES_MAX)} more`)));
  });
  return element;
}
