// Who watches a key or a prefix, and who has been sent its newest version. Each node knows only its own watchers.
import {get} from '../api.js';
import {fieldOf, shellQuote} from '../bytes.js';
import {dialog} from '../dialog.js';
import {h} from '../dom.js';
import {count, plural} from '../format.js';
import {Source, empty, panel} from '../panel.js';
import {may} from '../session.js';
import {card, table, visible, warning} from '../widgets.js';
import {drafts} from './drafts.js';

/**
 * @typedef {{user?: string, from?: string, api: string, kind: string, revision: number, node?: string}} Watcher
 * @typedef {{watchers: Watcher[], total: number, caveat: string}} Audience
 * @typedef {{key: string} | {prefix: string}} Range
 */

const REFRESH_MS = 4000;
const CELLS_MAX = 120;
const NAMES_MAX = 4;

/** @param {Range} range @param {AbortSignal} signal @returns {Promise<Audience>} */
export async function loadWatchers(range, signal) {
  if (!may('monitor')) {
    return {...await get('watchers', range, signal), caveat: 'This node only: the others need the right monitor.'};
  }
  /** @type {{members: {id: string}[]}} */
  const {members} = await get('members', {}, signal);
  /** @type {Promise<Audience>[]} */
  const asked = members.map(({id}) => get('watchers', {...range, node: id}, signal));
  const answers = await Promise.all(asked.map(answer => answer.catch(() => null)));
  const silent = members.filter((_, i) => !answers[i]).map(({id}) => id);
  // If all have failed, the first one says why.
  if (silent.length === members.length) return asked[0];
  return {
    watchers: answers.flatMap((answer, i) => answer?.watchers.map(one => ({...one, node: members[i].id})) ?? []),
    total: answers.reduce((sum, answer) => sum + (answer?.total ?? 0), 0),
    caveat: silent.length ? `No response from ${silent.join(', ')}.` : '',
  };
}

/** @param {Audience} audience @param {number} revision */
export function progress({watchers, total}, revision) {
  const sent = watchers.filter(watcher => watcher.revision >= revision).length;
  return [h('b', null, `${count(sent)} of ${count(watchers.length)}`), ` ${sent === 1 ? 'has' : 'have'} been sent `,
    'this version', total > watchers.length && `; ${count(total - watchers.length)} more are not listed`];
}

/** @param {Watcher} watcher */
const nameOf = watcher => h('code', {title: watcher.from}, visible(fieldOf(watcher, 'client') || 'unnamed'));

/** @param {Watcher[]} watchers */
function showAll(watchers) {
  dialog('Watchers', table(['Client', 'User', 'From', 'Node', 'API', '>Revision sent'], watchers.map(one =>
    [nameOf(one), visible(one.user ?? ''), one.from, one.node, `${one.api} ${one.kind}`, count(one.revision)])),
  {wide: true});
}

/** @param {Audience} audience @param {{revision: number}[]} versions newest first */
function summary(audience, versions) {
  /** @param {Watcher} watcher */
  const missed = watcher => versions.filter(({revision}) => revision > watcher.revision).length;
  const watchers = [...audience.watchers]
    .sort((a, b) => missed(b) - missed(a) || fieldOf(a, 'client').localeCompare(fieldOf(b, 'client')));
  return [
    h('p', null, versions.length ? progress(audience, versions[0].revision) : plural(audience.total, 'watcher')),
    versions.length > 0 && h('div.cells', {'aria-hidden': true},
      watchers.slice(0, CELLS_MAX).reverse().map(watcher => h(missed(watcher) ? 'i.behind' : 'i'))),
    watchers.slice(0, NAMES_MAX).map(watcher => h('div.row.small', null, nameOf(watcher), missed(watcher)
      ? h('span.push.care', null, `${plural(missed(watcher), 'version')} behind`)
      : h('span.push.muted', null, watcher.from))),
    h('button.link.corner', {click: () => showAll(watchers)}, 'Show all'),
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
