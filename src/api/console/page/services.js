// The screen Services: the services of the catalog that the user may read, or the instances of one.
import {get, url} from './api.js';
import {segment, shellQuote} from './bytes.js';
import {h} from './dom.js';
import {count, duration, plural} from './format.js';
import {lead, subjectPage} from './ops/lead.js';
import {Source, empty, panel} from './panel.js';
import {link, session} from './session.js';
import {card, nameFilter, spelled, success, table, tally, visible, warning} from './widgets.js';

/**
 * @typedef {Record<'Name' | 'Node' | 'Status' | 'Type' | 'Output' | 'Notes' | 'ServiceName', string>
 *   & {ModifyIndex: number}} Check
 * @typedef {{seconds: number, revision: number}} Mark the store's revision so many seconds ago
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
/** A longer reason is folded. */
const REASON_LENGTH_MAX = 200;
/** So many of the longest names fit into one filter. */
const NODES_IN_FILTER_MAX = 15;
/** The ages, in seconds, with which a check's last change is compared. */
const AGES = [10, 60, 600, 3600, 86400];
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
 * Returns the services that fail, in lower case. A check that names no service fails all services of its node.
 * @param {Check[]} failing @param {AbortSignal} signal
 */
async function loadIll(failing, signal) {
  const nodes = [...new Set(failing.filter(check => !check.ServiceName).map(check => check.Node))];
  let names = failing.map(check => check.ServiceName);
  while (nodes.length) {
    const filter = nodes.splice(0, NODES_IN_FILTER_MAX).map(node => `Node == ${JSON.stringify(node)}`).join(' or ');
    names = names.concat(Object.keys(await ask('catalog/services', signal, filter)));
  }
  return new Set(names.map(name => name.toLowerCase()));
}

/**
 * Loads the services, those with failing checks first. Reads the instances only of the services that are shown.
 * @param {(name: string) => boolean} matches @param {AbortSignal} signal
 */
async function loadServices(matches, signal) {
  /** @type {[Record<string, string[]>, Check[]]} */
  const [tags, failing] = await Promise.all(
    [ask('catalog/services', signal), ask('health/state/any', signal, 'Status != "passing"')]);
  const all = Object.keys(tags).sort();
  const ill = await loadIll(failing, signal);
  /** @param {string} name */
  const isIll = name => ill.has(name.toLowerCase());
  const found = all.filter(matches).sort((a, b) => Number(isIll(b)) - Number(isIll(a)));
  /** @type {Service[]} */
  const shown = await Promise.all(found.slice(0, SERVICES_MAX).map(async name => {
    // Skip the names "." and "..", which a browser would resolve as path segments.
    const amounts = amountsOf(/^\.\.?$/.test(name) ? [] : await loadInstances(name, signal));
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

/**
 * A check has no time, but the revision of its last change. Loads the marks that date the failing checks, the youngest
 * first. They end where the history does, and a user who may read no key gets none.
 * @param {Instance[]} instances @param {AbortSignal} signal
 */
async function loadMarks(instances, signal) {
  const failing = instances.flatMap(({Checks}) => Checks).filter(check => check.Status !== 'passing');
  /** @type {Mark[]} */
  const marks = [];
  for (const seconds of AGES) {
    const youngest = marks.at(-1)?.revision ?? Infinity;
    if (session.leaderless || !failing.some(check => check.ModifyIndex <= youngest)) break;
    const found = await get('revision', {at: `${seconds}s`}, signal).catch(() => undefined);
    if (!found) break;
    marks.push({seconds, revision: found.revision});
  }
  return marks;
}

/** @param {Check} check @param {Mark[]} marks */
function ageOf({ModifyIndex}, marks) {
  const passed = marks.findLast(({revision}) => ModifyIndex <= revision);
  if (passed) return `Unchanged for over ${duration(1000 * passed.seconds)}.`;
  return marks.length > 0 && `Changed in the last ${duration(1000 * marks[0].seconds)}.`;
}

/** Says why a check does not pass. Maintenance has its reason in the notes. @param {Check} check */
function reasonOf({Type, Output, Notes}) {
  const text = (Type === 'maintenance' ? Notes : Output).trim();
  if (!text) return h('p.muted', null, Type === 'ttl' ? 'No heartbeat yet, or one without a note' : 'No reason given');
  if (text.length <= REASON_LENGTH_MAX) return h('p.muted', null, spelled(text));
  return h('details.reason.muted', null, h('summary', null, spelled(text.slice(0, REASON_LENGTH_MAX)), '…'),
    h('pre', {tabindex: 0}, text.split(/\r?\n/).map(line => [spelled(line), '\n'])));
}

/** @param {Check} check @param {Mark[]} marks */
function checkItem(check, marks) {
  const state = [visible(check.Name), `: ${check.Status}`];
  if (check.Status === 'passing') return h('p', null, success(state));
  return [h('p', null, warning(state)), reasonOf(check), h('p.muted.small', null, ageOf(check, marks))];
}

/** @param {Instance} instance @param {Mark[]} marks */
function instanceRow({Node, Service, Checks}, marks) {
  const address = Service.Address || Node.Address;
  return [
    h('code', null, visible(Service.ID)),
    h('code', null, visible(address.includes(':') ? `[${address}]` : address), Service.Port > 0 && `:${Service.Port}`),
    visible(Node.Node),
    tagsOf(Service.Tags),
    Checks.length ? Checks.map(check => checkItem(check, marks)) : h('span.muted', null, 'no check'),
  ];
}

/** @param {string} name @param {AbortSignal} signal */
function oneService(name, signal) {
  /** @type {Source<{instances: Instance[], marks: Mark[]}>} */
  const source = new Source(signal, async until => {
    const instances = await loadInstances(name, until);
    source.everyMs = EVERY_MS + EVERY_MS_PER_ITEM * instances.length;
    return {instances: instances.sort((a, b) => stateOf(a) - stateOf(b)), marks: await loadMarks(instances, until)};
  }, EVERY_MS);
  const filter = nameFilter('Find an instance', () => source.redraw());
  return [
    lead('Service', source, ({instances}) => [
      h('h1', null, visible(name), ` has ${plural(instances.length, 'instance')}`),
      h('p', null, 'An instance is as healthy as its worst check. ', h('a', {href: link('services')}, 'All services')),
    ]),
    card('instances.prose', 'Instances', filter.element, panel(source, RIGHT, ({instances, marks}) => {
      if (!instances.length) return empty('This service is not registered, or you may not read it.');
      const found = instances.filter(({Node, Service}) =>
        [Service.ID, Service.Address, Node.Node].some(filter.matches));
      return [
        healthOf(amountsOf(instances)),
        table(['Instance', 'Address', 'Node', 'Tags', 'Checks'],
          found.slice(0, INSTANCES_MAX).map(instance => instanceRow(instance, marks))),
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
