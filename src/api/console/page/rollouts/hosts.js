// The hosts that take part in the rollouts of a prefix. They poll the plan's key, so the members list them as its
// watchers. As for the driver, a host is one process. All of it is the hosts' own claim.
import {fieldOf} from '../bytes.js';
import {h} from '../dom.js';
import {count, duration, plural} from '../format.js';
import {hostOf} from '../keys/deliveries.js';
import {loadWatchers} from '../keys/watchers.js';
import {Source, empty, panel} from '../panel.js';
import {STAGED} from '../rules/known.js';
import {card, nameFilter, spelled, success, table, tally, visible, warning} from '../widgets.js';

/** @typedef {import('../keys/deliveries.js').Delivery & {id: string, name: string, idleMs: number}} Host */

const EVERY_MS = 1500;
/** A large fleet is asked less often. */
const EVERY_MS_PER_HOST = 1;
const ROWS_MAX = 100;
/** After this time the driver counts a host as lost. */
const SILENCE_MS_MAX = 10000;
/** The most urgent comes first. */
const STATES = ['failed', 'candidate', 'silent', 'base'];
const LABELS = ['Failed', 'Candidate', 'Silent', 'Base'];
const SUMS = ['failed', 'on the candidate', 'silent', 'on the base'];

/** @param {string} prefix @param {AbortSignal} signal */
async function loadHosts(prefix, signal) {
  const {watchers, total, caveat} = await loadWatchers({key: STAGED + prefix}, signal, true);
  /** @type {Map<string, Host>} */
  const hosts = new Map();
  for (const {delivery, idle_ms: idleMs = 0} of watchers) {
    if (!delivery?.rollout) continue;
    const name = fieldOf(delivery, 'host');
    const id = `${delivery.run} ${name}`;
    // A host that went to another member stays listed at the first one for a minute.
    if (idleMs < (hosts.get(id)?.idleMs ?? Infinity)) hosts.set(id, {...delivery, id, name, idleMs});
  }
  const {compare} = new Intl.Collator('en', {numeric: true});
  return {
    hosts: [...hosts.values()].sort((a, b) => compare(a.name, b.name)),
    caveats: [caveat, total > watchers.length && `${plural(total - watchers.length, 'watcher')} could not be listed.`],
  };
}

/** An index of STATES. @param {Host} host @param {string | undefined} id of the rollout */
function stateOf({rollout: {candidate, rejected} = {}, idleMs}, id) {
  if (rejected && rejected === id) return STATES.indexOf('failed');
  return STATES.indexOf(idleMs > SILENCE_MS_MAX ? 'silent' : candidate && candidate === id ? 'candidate' : 'base');
}

/** @param {Host} host @param {number} state */
function row(host, state) {
  const {rollout: {candidate, health} = {}, failure, idleMs} = host;
  const isSilent = idleMs > SILENCE_MS_MAX;
  const why = STATES[state] === 'failed'
    && [failure && [spelled(fieldOf(failure, 'message')), '. '], !candidate && 'It is back on the base. '];
  return [
    hostOf(host),
    h(`span.tag.${STATES[state]}`, null, LABELS[state]),
    isSilent || !health ? h('span.muted', null, isSilent ? 'unknown' : 'no check')
      : health === 'passing' ? success(health) : health === 'failing' ? warning(health) : visible(health),
    [why, STATES[state] === 'base' && candidate && 'It has the candidate of another rollout. ',
      isSilent && `Last seen ${duration(idleMs)} ago.`],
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
  const right = `write on ${STAGED}${prefix}`;
  return card('two-thirds.hosts', 'Hosts', filter.element, panel(source, right, ({hosts, caveats}) => {
    const groups = STATES.map(() => /** @type {Host[]} */ ([]));
    for (const host of hosts) groups[stateOf(host, rollout.data?.plan?.id)].push(host);
    const found = groups.flatMap((group, state) =>
      group.filter(({name}) => filter.matches(name)).map(host => ({host, state})));
    const shown = found.slice(0, ROWS_MAX);
    return [
      caveats.map(caveat => caveat && h('p.small', null, warning(caveat))),
      hosts.length ? [
        tally(STATES.map((kind, i) => ({kind, label: SUMS[i], n: groups[i].length}))),
        table(['Host', 'State', 'Health', 'Details'], shown.map(({host, state}) => row(host, state)),
          shown.map(({host}) => host.id)),
      ] : empty('No host takes part. A host joins with the options --follow and --rollout.'),
      found.length > shown.length
        && h('p.muted.small', null, `and ${count(found.length - shown.length)} more; find one by its name`),
    ];
  }));
}
