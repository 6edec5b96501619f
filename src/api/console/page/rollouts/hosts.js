// Shows the hosts that take part in the rollouts of a prefix. Hosts poll the plan's key, so the members list them as
// its watchers. Each process counts as one host. The server does not verify their reports.
import {fieldOf} from '../bytes.js';
import {h} from '../dom.js';
import {count, duration, plural} from '../format.js';
import {hostOf, isFailing, isSilent, isUnhealthy, whereOutputIs} from '../keys/deliveries.js';
import {loadWatchers} from '../keys/watchers.js';
import {Source, empty, panel} from '../panel.js';
import {STAGED} from '../rules/known.js';
import {card, nameFilter, spelled, success, table, tally, visible, warning} from '../widgets.js';

/** @typedef {import('../keys/deliveries.js').Delivery & {id: string, name: string, idle_ms: number}} Host */

const EVERY_MS = 1500;
/** A large fleet is asked less often. */
const EVERY_MS_PER_HOST = 1;
const ROWS_MAX = 100;
/** The states of a host, the most urgent first. */
const STATES = {
  failed: {label: 'Failed', sum: 'failed', kind: 'failed'},
  unhealthy: {label: 'Unhealthy', sum: 'unhealthy', kind: 'failed'},
  behind: {label: 'Behind', sum: 'behind', kind: 'failed'},
  silent: {label: 'Silent', sum: 'silent', kind: 'silent'},
  candidate: {label: 'Candidate', sum: 'on the candidate', kind: 'candidate'},
  base: {label: 'Base', sum: 'on the base', kind: 'base'},
};

/** @param {string} prefix @param {AbortSignal} signal */
async function loadHosts(prefix, signal) {
  const {watchers, total, caveat, lost = []} = await loadWatchers({key: STAGED + prefix}, signal);
  // A lost host may have come back on another member.
  const present = new Set(watchers.map(({delivery}) => delivery && fieldOf(delivery, 'host')));
  const missing = lost.filter(({delivery}) => !present.has(fieldOf(delivery, 'host')));
  /** @type {Host[]} */
  const hosts = [...watchers, ...missing].flatMap(({delivery, idle_ms: idleMs = 0}) => {
    if (!delivery?.rollout) return [];
    const name = fieldOf(delivery, 'host');
    return {...delivery, id: `${delivery.run} ${name}`, name, idle_ms: idleMs};
  });
  const {compare} = new Intl.Collator('en', {numeric: true});
  return {
    hosts: hosts.sort((a, b) => compare(a.name, b.name)),
    caveats: [caveat, total > watchers.length && `${plural(total - watchers.length, 'watcher')} could not be listed.`],
  };
}

/** @param {Host} host @param {string | undefined} id of the rollout */
function stateOf(host, id) {
  if (id && host.rollout?.rejected === id) return STATES.failed;
  if (isSilent(host)) return STATES.silent;
  if (isUnhealthy(host)) return STATES.unhealthy;
  if (isFailing(host)) return STATES.behind;
  return id && host.rollout?.candidate === id ? STATES.candidate : STATES.base;
}

/**
 * Describes whether a failed host has recovered: it must have reloaded the base values, and be healthy with them.
 * @param {Host} host
 */
function returnOf(host) {
  const {candidate, rejected, health = 'passing'} = host.rollout ?? {};
  if (candidate === rejected || isFailing(host)) return 'It is not back on the base. ';
  // Say nothing yet if the host may still be reloading. It does not poll during a reload.
  if (candidate || host.idle_ms) return '';
  return health === 'passing' ? 'It is back on the base. ' : 'It has the base again, but has not recovered. ';
}

/** @param {Host} host @param {string | undefined} id of the rollout */
function row(host, id) {
  const {rollout: {candidate, health, failed_checks: failedChecks = 0} = {}, failure} = host;
  const state = stateOf(host, id);
  const hasFailed = state === STATES.failed;
  return [
    hostOf(host),
    h(`span.tag.${state.kind}`, null, state.label),
    isSilent(host) || !health ? h('span.muted', null, isSilent(host) ? 'unknown' : 'no check')
      : health === 'passing' ? success(health) : health === 'failing' ? warning(health) : visible(health),
    [failure && (hasFailed || isFailing(host)) && [spelled(fieldOf(failure, 'message')), '. '],
      hasFailed && returnOf(host),
      (hasFailed || isFailing(host) || isUnhealthy(host)) && whereOutputIs(host),
      candidate && (id && candidate !== id ? 'It has the candidate of another rollout. '
        : !hasFailed && state !== STATES.candidate && 'It has the candidate. '),
      candidate && candidate === id && failedChecks > 0
        && warning(`${plural(failedChecks, 'health check')} failed with it. `),
      isSilent(host) && `Last seen ${duration(host.idle_ms)} ago.`],
  ];
}

/**
 * @param {string} prefix @param {AbortSignal} signal
 * @param {Source<{plan?: import('./plans.js').Plan}>} rollout the running one, or else the last
 */
export function hostsCard(prefix, signal, rollout) {
  /** @type {Source<Awaited<ReturnType<loadHosts>>>} */
  const source = new Source(signal, async until => {
    const fleet = await loadHosts(prefix, until);
    source.everyMs = EVERY_MS + EVERY_MS_PER_HOST * fleet.hosts.length;
    return fleet;
  }, EVERY_MS);
  const filter = nameFilter('Find a host', () => source.redraw());
  rollout.subscribe(() => source.redraw());
  const right = `write on ${STAGED}${prefix}, or read on it and on ${prefix}`;
  return card('two-thirds.hosts', 'Hosts', filter.element, panel(source, right, ({hosts, caveats}) => {
    const id = rollout.data?.plan?.id;
    const groups = Object.values(STATES)
      .map(state => ({...state, members: hosts.filter(host => stateOf(host, id) === state)}));
    const found = groups.flatMap(({members}) => members.filter(({name}) => filter.matches(name)));
    const shown = found.slice(0, ROWS_MAX);
    return [
      caveats.map(caveat => caveat && h('p.small', null, warning(caveat))),
      hosts.length ? [
        tally(groups.map(({kind, sum, members}) => ({kind, label: sum, n: members.length}))),
        table(['Host', 'State', 'Health', 'Details'], shown.map(host => row(host, id)), shown.map(host => host.id)),
      ] : empty('No host takes part. A host joins with the options --follow and --rollout.'),
      found.length > shown.length
        && h('p.muted.small', null, `and ${count(found.length - shown.length)} more; find one by its name`),
    ];
  }));
}
