// Who watches a key or a prefix, and who has been sent or has applied its newest version. Each node knows only its
// own watchers.
import {get} from '../api.js';
import {fieldOf, shellQuote} from '../bytes.js';
import {dialog} from '../dialog.js';
import {h} from '../dom.js';
import {count, plural} from '../format.js';
import {Source, empty, panel} from '../panel.js';
import {card, table, visible, warning} from '../widgets.js';
import {
  absenceOf, appliedOf, deliveryItem, failureOf, healthOf, hostOf, isFailing, isSilent, isUnhealthy,
} from './deliveries.js';
import {drafts} from './drafts.js';

/**
 * @typedef {{user?: string, from?: string, api: string, kind: string, revision: number, node?: string,
 *   idle_ms?: number, delivery?: import('./deliveries.js').Delivery}} Watcher
 * @typedef {{watchers: Watcher[], total: number, caveat: string, lost?: Watcher[]}} Audience
 * @typedef {{key: string} | {prefix: string}} Range
 */

const REFRESH_MS = 4000;
const CELLS_MAX = 120;
const NAMES_MAX = 4;
const DELIVERIES_MAX = 8;
/** The watchers to request per part. Parts differ in size, so this is well below a response's limit of 1,000. */
const PART_WATCHERS = 750;
const PARTS_MAX = 64;

/** @param {Audience[]} answers */
const merged = answers => ({
  watchers: answers.flatMap(({watchers}) => watchers),
  total: answers.reduce((sum, {total}) => sum + total, 0),
});

/**
 * Keeps only the newest report of each host. A host is listed once for each of its prefixes, and a member still lists
 * it for a minute after it has left.
 * @param {{watchers: Watcher[], total: number}} audience
 */
function distinct({watchers, total}) {
  /** @type {Map<unknown, Watcher>} */
  const newest = new Map();
  for (const one of watchers) {
    const id = one.delivery?.run ? `${one.delivery.run} ${fieldOf(one.delivery, 'host')}` : one;
    const known = newest.get(id) ?? one;
    const lead = (one.delivery?.serial ?? 0) - (known.delivery?.serial ?? 0)
      || (known.idle_ms ?? 0) - (one.idle_ms ?? 0);
    newest.set(id, lead > 0 ? one : known);
  }
  return {watchers: [...newest.values()], total: total - watchers.length + newest.size};
}

/** @param {Range} range @param {string} node @param {AbortSignal} signal */
async function askMember(range, node, signal) {
  let answer = await get('watchers', {...range, node, part: '1/1'}, signal);
  const {lost} = answer;
  const hasHosts = answer.watchers.some((/** @type {Watcher} */ one) => one.delivery);
  if (hasHosts && answer.total > answer.watchers.length) {
    const length = Math.min(PARTS_MAX, Math.ceil(answer.total / PART_WATCHERS));
    answer = merged(await Promise.all(
      Array.from({length}, (_, i) => get('watchers', {...range, node, part: `${i + 1}/${length}`}, signal))));
  }
  return {...answer, lost, watchers: answer.watchers.map((/** @type {Watcher} */ one) => ({...one, node}))};
}

/**
 * Loads the watchers from all members. A response has at most 1,000. If hosts are among them, the rest is loaded too,
 * because any host may be failing.
 * @param {Range} range @param {AbortSignal} signal @returns {Promise<Audience>}
 */
export async function loadWatchers(range, signal) {
  /** The smallest part is enough to learn the members. @type {{members: string[]}} */
  const {members} = await get('watchers', {...range, part: '1/1024'}, signal);
  const asked = members.map(node => askMember(range, node, signal));
  const answers = await Promise.all(asked.map(answer => answer.catch(() => null)));
  const silent = members.filter((_, i) => !answers[i]);
  // If all requests have failed, throw the error of the first.
  if (silent.length === members.length) await asked[0];
  const caveat = silent.length ? `No response from ${silent.join(', ')}.` : '';
  const lost = distinct({watchers: answers.flatMap(answer => answer?.lost ?? []), total: 0}).watchers;
  return {...distinct(merged(answers.filter(Boolean))), caveat, lost};
}

/** The revision that a watcher has applied, or else the one that it was sent. @param {Watcher} watcher */
export const reached = ({delivery, revision}) => delivery ? delivery.applied ?? 0 : revision;

/** What can be wrong with a host, the worst first. @type {[(watcher: Watcher) => boolean, string, string][]} */
const TROUBLES = [
  [({delivery}) => isUnhealthy(delivery), 'host fails its health check', 'hosts fail their health check'],
  [({delivery}) => Boolean(delivery && isFailing(delivery)), 'host cannot apply its keys',
    'hosts cannot apply their keys'],
  [one => Boolean(one.delivery) && isSilent(one), 'host is silent', 'hosts are silent'],
];

/** @param {Watcher} watcher */
const isTroubled = watcher => TROUBLES.some(([has]) => has(watcher));

/** @param {Watcher[]} watchers */
const troubles = watchers => TROUBLES.map(([has, one, many]) => watchers.some(has)
  && [' ', h('b.trouble', null, warning(plural(watchers.filter(has).length, one, many)))]);

/** @param {Audience} audience @param {number} revision */
export function progress({watchers, total}, revision) {
  const parts = ['applied', 'been sent'].flatMap(verb => {
    const group = watchers.filter(({delivery}) => Boolean(delivery) === (verb === 'applied'));
    const n = group.filter(watcher => reached(watcher) >= revision).length;
    const share = h('b', null, `${count(n)} of ${count(group.length)}`);
    return group.length ? [[share, ` ${n === 1 ? 'has' : 'have'} ${verb}`]] : [];
  });
  return [parts[0], ' this version', parts[1] && [', and ', parts[1], ' it'],
    total > watchers.length && `; ${count(total - watchers.length)} more are not listed`, troubles(watchers)];
}

/** @param {Watcher} watcher */
const nameOf = watcher => h('code', {title: watcher.from}, visible(fieldOf(watcher, 'client') || 'unnamed'));

/** @param {Watcher[]} watchers @param {(watcher: Watcher) => boolean} isBehind */
function showAll(watchers, isBehind) {
  const reports = watchers.some(one => one.delivery) ? ['Host', 'Applied'] : [];
  const heads = [...reports, 'Client', 'User', 'From', 'Node', 'API', '>Revision sent'];
  dialog('Watchers', table(heads, watchers.map(one => [
    ...one.delivery ? [[hostOf(one.delivery), ' ', visible(one.delivery.command)],
      [appliedOf(one.delivery, isBehind(one)), healthOf(one.delivery), failureOf(one.delivery)]]
      : reports.map(() => null),
    nameOf(one), visible(one.user ?? ''), one.from, one.node, [`${one.api} ${one.kind}`, absenceOf(one)],
    count(one.revision),
  ])), {wide: true});
}

/** @param {Audience} audience @param {{revision: number}[]} versions of a key, newest first */
function summary(audience, versions) {
  /** @param {Watcher} watcher */
  const missed = watcher => versions.filter(({revision}) => revision > reached(watcher)).length;
  /** @param {Watcher} watcher */
  const isBehind = watcher => missed(watcher) > 0 || Boolean(watcher.delivery && isFailing(watcher.delivery));
  /** @param {Watcher} watcher */
  const order = watcher => watcher.delivery ? fieldOf(watcher.delivery, 'host') : fieldOf(watcher, 'client');
  const watchers = [...audience.watchers].sort((a, b) => Number(isTroubled(b)) - Number(isTroubled(a))
    || Number(isBehind(b)) - Number(isBehind(a)) || missed(b) - missed(a) || order(a).localeCompare(order(b)));
  const [reporting, others] = [watchers.filter(one => one.delivery), watchers.filter(one => !one.delivery)];
  return [
    h('p', null, versions.length ? progress(audience, versions[0].revision)
      : [plural(audience.total, 'watcher'), troubles(watchers)]),
    versions.length > 0 && h('div.cells', {'aria-hidden': true},
      watchers.slice(0, CELLS_MAX).reverse()
        .map(one => h(missed(one) ? 'i.behind' : isTroubled(one) ? 'i.failed' : 'i'))),
    reporting.slice(0, DELIVERIES_MAX).map(one => one.delivery && deliveryItem(one.delivery, isBehind(one), one)),
    reporting.length > DELIVERIES_MAX
      && h('p.muted.small', null, `and ${count(reporting.length - DELIVERIES_MAX)} more`),
    others.slice(0, NAMES_MAX).map(watcher => [h('div.row.small', null, nameOf(watcher), missed(watcher)
      ? h('span.push.care', null, `${plural(missed(watcher), 'version')} behind`)
      : h('span.push.muted', null, watcher.from)), absenceOf(watcher)]),
    h('button.link.corner', {click: () => showAll(watchers, isBehind)}, 'Show all'),
  ];
}

/**
 * @param {Range} range @param {AbortSignal} signal
 * @param {Source<{versions: {revision: number}[]}>} [history] of the key
 */
export function watchersCard(range, signal, history) {
  const source = new Source(signal, until => loadWatchers(range, until), REFRESH_MS);
  const line = `tierkv watch ${'key' in range ? shellQuote(range.key) : `--prefix ${shellQuote(range.prefix)}`}`;
  history?.subscribe(() => source.redraw());
  drafts.addEventListener('published', () => source.refresh(), {signal});
  return card('watchers', 'Watchers', null, panel(source, 'write', audience => [
    audience.total ? summary(audience, history?.data?.versions ?? []) : empty('Nobody is watching.', line),
    audience.caveat && h('p.small', null, warning(audience.caveat)),
  ]));
}
