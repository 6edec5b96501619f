// A folder: its values, where its data lies, its history, and who watches it.
import {get} from '../api.js';
import {encode} from '../bytes.js';
import {h} from '../dom.js';
import {bytes, count, plural} from '../format.js';
import {Source, empty, panel} from '../panel.js';
import {rolloutNotice} from '../rollouts/plans.js';
import {rulesCard} from '../rules/parts.js';
import {link} from '../session.js';
import {MEDIUM, TIERS, card, copy, icon, mark, menu, split} from '../widgets.js';
import {drafts} from './drafts.js';
import {act, curl, firstWrite, title} from './parts.js';
import {Revisions} from './revisions.js';
import {valuesCard} from './values.js';
import {watchersCard} from './watchers.js';

/** @typedef {import('./store.js').Usage} Usage */

const REFRESH_MS = 5000;
/** A folder with more keys than this is not counted again periodically. */
const RECOUNT_KEYS_MAX = 10000;

/** @param {Usage} usage */
const keysIn = usage => TIERS.reduce((sum, tier) => sum + usage[tier].keys, 0);

/** @param {string} prefix @param {AbortSignal} signal */
function usageCard(prefix, signal) {
  let whole = false;
  /** @type {Source<Usage>} */
  const source = new Source(signal, async until => {
    /** @type {Usage} */
    const sum = await get('tiers/usage', {prefix}, until);
    while (whole && sum.next) {
      /** @type {Usage} */
      const page = await get('tiers/usage', {prefix, next: sum.next}, until);
      for (const tier of TIERS) {
        sum[tier].keys += page[tier].keys;
        sum[tier].bytes += page[tier].bytes;
      }
      sum.next = page.next;
    }
    source.everyMs = keysIn(sum) > RECOUNT_KEYS_MAX ? 0 : REFRESH_MS;
    return sum;
  });
  function countAll() {
    whole = true;
    source.reset();
  }
  drafts.addEventListener('published', () => source.refresh(), {signal});
  const right = 'read on the whole prefix';
  return card('usage', 'Where the keys lie', h('span.muted', null, 'on this node'), panel(source, right, usage => {
    const total = keysIn(usage);
    const line = firstWrite(prefix);
    if (!total) return empty(line ? 'No keys here. Choose New, or run:' : 'No keys here.', line);
    return [
      split(TIERS.map(tier => usage[tier].keys)),
      TIERS.map(tier => h('div.row', null, mark(tier), MEDIUM[tier],
        h('span.push', null, plural(usage[tier].keys, 'key')), h('span.n.muted', null, bytes(usage[tier].bytes)))),
      usage.next && h('p.muted.small', null, `These are the first ${count(total)} keys. `,
        h('button.link', {click: countAll}, 'Count all')),
    ];
  }));
}

/** @param {string} prefix @param {AbortSignal} signal */
export function folderView(prefix, signal) {
  const revisions = new Revisions(prefix, signal, REFRESH_MS);
  drafts.addEventListener('published', () => revisions.turnTo(), {signal});
  const tools = h('div.push.tools', null,
    h('button', {click: () => copy(curl(`key?prefix=${encode(prefix)}`))}, icon('copy'), 'Copy as curl'),
    prefix && menu('More actions', icon('more'),
      h('button', {click: act(actions => actions.newKey(prefix))}, 'New key here…'),
      h('button', {click: act(actions => actions.deletePrefix(prefix))}, 'Delete this folder…')));
  return {
    middle: [
      h('div.row.top', null, title(prefix), tools),
      rolloutNotice(prefix, signal),
      valuesCard(prefix, signal),
      card('sheet.recent', 'History', h('a.push', {href: link('changes', prefix)}, 'Follow live'), revisions.element),
    ],
    right: [rulesCard({prefix}, signal), usageCard(prefix, signal), watchersCard({prefix}, signal)],
  };
}
