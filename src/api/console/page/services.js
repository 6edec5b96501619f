// The screen Services: the services of the catalog that the user may read, or the instances of one.
import {get, url} from './api.js';
import {segment, shellQuote} from './bytes.js';
import {h} from './dom.js';
import {count, plural} from './format.js';
import {lead, subjectPage} from './ops/lead.js';
import {Source, empty, panel} from './panel.js';
import {link, session} from './session.js';
import {card, nameFilter, spelled, success, table, tally, visible, warning} from './widgets.js';

/**
 * @typedef {{Name: string, Status: string, Output: string, ServiceName: string}} Check
 * @typedef {{Node: {Node: string, Address: string}, Checks: Check[],
 *   Service: {ID: string, Address: string, Port: number, Tags: string[] | null}}} Instance
 * @typedef {{name: string, tags: string[], amounts: number[]}} Service it has an amount of instances for each state
 */

const EVERY_MS = 3000;
/** A large catalog is read less often. */
const EVERY_MS_PER_ITEM = 2;
const SERVICES_MAX = 30;
const INSTANCES_MAX = 100;
const TAGS_MAX = 6;
const OUTPUT_LENGTH_MAX = 200;
const RIGHT = 'read on a service';
/** The health states of an instance, the worst first. */
const STATES = ['critical', 'warning', 'passing', 'unchecked'];

/** @param {string} path @param {AbortSignal} signal @param {string} [filter] */
const ask = (path, signal, filter) => get(`v1/${path}`, {filter, stale: session.leaderless}, signal);
/** @param {string} name @param {AbortSignal} signal @returns {Promise<Instance[]>} */
const loadInstances = (name, signal) => ask(`health/service/${segment(name)}`, signal);

/**
 * Returns the index in STATES of an instance's worst check. An unknown status counts as critical.
 * @param {Instance} instance
 */
const stateOf = ({Checks}) =>
  Math.min(STATES.length - 1, ...Checks.map(({Status}) => Math.max(0, STATES.indexOf(Status))));
/** @param {Instance[]} instances */
const amountsOf = instances => STATES.map((_, state) => instances.filter(one => stateOf(one) === state).length);
/** @param {number[]} amounts */
const healthOf = amounts => tally(STATES.map((kind, i) => ({kind, label: kind, n: amounts[i]})));
/** @param {string[] | null} tags */
const tagsOf = tags => tags && h('div.demands', null,
  tags.slice(0, TAGS_MAX).map(tag => h('span.tag', null, visible(tag))), tags.length > TAGS_MAX && '…');

/**
 * Loads the services, those with failing checks first. Reads the instances only of the services that are shown.
 * @param {(name: string) => boolean} matches @param {AbortSignal} signal
 */
async function loadServices(matches, signal) {
  /** @type {[Record<string, string[]>, Check[]]} */
  const [tags, failing] = await Promise.all(
    [ask('catalog/services', signal), ask('health/state/any', signal, 'Status != "passing"')]);
  const all = Object.keys(tags).sort();
  const ill = new Set(failing.map(check => check.ServiceName.toLowerCase()));
  /** @param {string} name */
  const isIll = name => ill.has(name.toLowerCase());
  const found = all.filter(matches).sort((a, b) => Number(isIll(b)) - Number(isIll(a)));
  /** @type {Service[]} */
  const shown = await Promise.all(found.slice(0, SERVICES_MAX).map(async name => {
    // Skip the names "." and "..", which a browser would resolve as path segments.
    const amounts = amountsOf(/^\.\.?$/.test(name) ? [] : await loadInstances(name, signal));
    // The failing check may be that of a node, which names no service.
    if (amounts[0] || amounts[1]) ill.add(name.toLowerCase());
    return {name, tags: tags[name], amounts};
  }));
  const read = all.length + failing.length + shown.flatMap(({amounts}) => amounts).reduce((sum, n) => sum + n, 0);
  return {total: all.length, troubled: all.filter(isIll).length, shown, more: found.length - shown.length, read};
}

/** @param {AbortSignal} signal */
function allServices(signal) {
  const filter = nameFilter('Find a service', () => source.refresh());
  /** @type {Source<Awaited<ReturnType<loadServices>>>} */
  const source = new Source(signal, async until => {
    const catalog = await loadServices(filter.matches, until);
    source.everyMs = EVERY_MS + EVERY_MS_PER_ITEM * catalog.read;
    return catalog;
  }, EVERY_MS);
  const register = `curl -X PUT ${shellQuote(url('v1/agent/service/register'))} -d '{"Name":"web","Port":80}'`;
  return [
    lead('Services', source, ({total, troubled}) => [
      h('h1', null, plural(total, 'service'), troubled > 0
        && [', and ', h('em.care', null, `${count(troubled)} ${troubled === 1 ? 'has' : 'have'} a failing check`)]),
      h('p', null, 'Programs register through Consul’s API. You see the services that you may read.'),
    ]),
    card('services.prose', 'Catalog', filter.element, panel(source, RIGHT, ({total, shown, more}) => [
      total ? table(['Service', 'Instances', 'Tags'], shown.map(({name, tags, amounts}) => [
        h('a', {href: link('services', name)}, h('code', null, visible(name))), healthOf(amounts), tagsOf(tags),
      ]), shown.map(({name}) => name)) : empty('No service is registered.', register),
      more > 0 && h('p.muted.small', null, `and ${count(more)} more; find one by its name`),
    ])),
  ];
}

/** @param {Instance} instance */
function instanceRow({Node, Service, Checks}) {
  const address = Service.Address || Node.Address;
  return [
    h('code', null, visible(Service.ID)),
    h('code', null, visible(address.includes(':') ? `[${address}]` : address), Service.Port > 0 && `:${Service.Port}`),
    visible(Node.Node),
    tagsOf(Service.Tags),
    Checks.length ? Checks.map(({Name, Status, Output}) => h('p', null,
      (Status === 'passing' ? success : warning)(visible(Name), `: ${Status}`), ' ',
      Status !== 'passing' && h('span.muted', null, spelled(Output.trim().slice(0, OUTPUT_LENGTH_MAX)))))
      : h('span.muted', null, 'no check'),
  ];
}

/** @param {string} name @param {AbortSignal} signal */
function oneService(name, signal) {
  /** @type {Source<Instance[]>} */
  const source = new Source(signal, async until => {
    const instances = await loadInstances(name, until);
    source.everyMs = EVERY_MS + EVERY_MS_PER_ITEM * instances.length;
    return instances.sort((a, b) => stateOf(a) - stateOf(b));
  }, EVERY_MS);
  const filter = nameFilter('Find an instance', () => source.redraw());
  return [
    lead('Service', source, instances => [
      h('h1', null, visible(name), ` has ${plural(instances.length, 'instance')}`),
      h('p', null, 'An instance is as healthy as its worst check. ', h('a', {href: link('services')}, 'All services')),
    ]),
    card('instances.prose', 'Instances', filter.element, panel(source, RIGHT, instances => {
      if (!instances.length) return empty('This service is not registered, or you may not read it.');
      const found = instances.filter(({Node, Service}) =>
        [Service.ID, Service.Address, Node.Node].some(filter.matches));
      return [
        healthOf(amountsOf(instances)),
        table(['Instance', 'Address', 'Node', 'Tags', 'Checks'], found.slice(0, INSTANCES_MAX).map(instanceRow)),
        found.length > INSTANCES_MAX
          && h('p.muted.small', null, `and ${count(found.length - INSTANCES_MAX)} more; find one by its name`),
      ];
    })),
  ];
}

/** @param {AbortSignal} signal */
export default function servicesPage(signal) {
  return subjectPage('services', signal, (name, until) => name ? oneService(name, until) : allServices(until));
}
