// What an undo would do, and which keys it has left as they are.
import {fieldOf} from '../bytes.js';
import {dialog} from '../dialog.js';
import {h, update} from '../dom.js';
import {count, plural} from '../format.js';
import {keyLink} from '../session.js';
import {visible, warning} from '../widgets.js';
import {byline} from './parts.js';
import {absent} from './store.js';
import {versionDiff} from './version_diff.js';

/** @typedef {import('../dom.js').Child} Child */
/** @typedef {import('./undo.js').Plan} Plan */
/** @typedef {import('./undo.js').Verdict} Verdict */

const DIFFS_AT_FIRST = 10;
const NAMES_AT_FIRST = 10;
/** @type {Record<string, string>} */
const REASONS = {
  has_lease: 'has a lease', has_lock: 'has a lock', has_ttl: 'has a TTL',
  had_lease: 'had a lease', had_lock: 'had a lock', had_ttl: 'had a TTL',
  keeps_lease: 'keeps its lease', keeps_lock: 'keeps its lock', keeps_ttl: 'keeps its TTL',
  loses_lease: 'loses its lease', loses_ttl: 'loses its TTL',
  forbidden: 'needs a user with the right write', secret: 'was secret, and needs a user with the right admin',
  unknown: 'has changed so often that its versions of that time are gone',
};

/**
 * Returns a function that draws the first items of a list, and a button for more.
 * @param {number} limit @param {(verdict: Verdict) => Child} draw @param {() => void} redraw
 */
function shortList(limit, draw, redraw) {
  function showMore() {
    limit *= 4;
    redraw();
  }
  return (/** @type {Verdict[]} */ all) => [all.slice(0, limit).map(draw), all.length > limit && h('div.file', null,
    h('button.link', {click: showMore}, `Show more (${count(all.length - limit)} left)`))];
}

/** @param {Verdict} verdict */
function changeView(verdict) {
  const {action, reason, drops_mark: dropsMark} = verdict;
  const key = fieldOf(verdict);
  const [now, then] = [verdict.now, verdict.then]
    .map(row => row ? {...row, key, value: fieldOf(row, 'value')} : absent(key));
  return h('div', null,
    h('div.file', null, h('span.key', null, visible(key)),
      action === 'delete' && h('span.tag.del', null, 'delete'), !now.revision && h('span.tag.ins', null, 'comes back'),
      reason && warning(`This key ${REASONS[reason]}`), dropsMark && warning('A rule drops its byte-order mark')),
    versionDiff(now, then));
}

/** @param {Verdict} verdict @param {boolean} isLink */
function untouchedView(verdict, isLink) {
  const {reason = '', now, last, rule, message} = verdict;
  const key = fieldOf(verdict);
  const why = rule ? visible(`would break the rule “${rule}”: ${message}. The command line has --force for this`)
    : REASONS[reason] ?? (now ? `written in revision ${count(now.revision)}` : 'deleted');
  return h('div.file', null, h('a.key', {href: isLink && keyLink(key)}, visible(key)), h('span.push', null, why),
    last && (last.time || last.user) && ['by ', byline(last)]);
}

/** Returns the function that draws the keys that an undo does not change. @param {() => void} redraw */
function untouchedLists(redraw, areLinks = false) {
  const [staying, leftOut] = [0, 1].map(() => shortList(NAMES_AT_FIRST, one => untouchedView(one, areLinks), redraw));
  return (/** @type {Pick<Plan, 'stay' | 'leave'>} */ {stay, leave}) => [
    stay.length > 0 && h('section.staying', null,
      h('p', null, warning(`${plural(stay.length, 'key stays as it is', 'keys stay as they are')}:`)),
      h('div.framed', {tabindex: 0}, staying(stay))),
    leave.length > 0 && h('section.left-out', null,
      h('p', null, warning(`Leaves out ${plural(leave.length, 'key')} with a lease, a lock or a TTL:`)),
      h('div.framed', {tabindex: 0}, leftOut(leave))),
  ];
}

/** @param {Verdict[]} changes */
function summary(changes) {
  if (!changes.length) return 'Nothing would change.';
  const deleted = changes.filter(({action}) => action === 'delete').length;
  const created = changes.filter(({now}) => !now).length;
  return `This changes ${plural(changes.length - deleted - created, 'key')}, brings back ${count(created)} and `
    + `deletes ${count(deleted)}, in one revision.`;
}

/** Returns the function that draws a plan. @param {() => void} redraw */
export function planView(redraw) {
  const diffs = shortList(DIFFS_AT_FIRST, changeView, redraw);
  const untouched = untouchedLists(redraw);
  return (/** @type {Plan} */ {reviewed, changes, stay, leave, unchecked, partial}) => [
    h('p', null, summary(changes), partial && ' It covers only the keys that you may read.'),
    unchecked && h('p', null, warning('Not permitted. This needs the right write on each key.')),
    reviewed.query.include_transient
      && h('p', null, warning('This key had a lease, a lock or a TTL, and will now be permanent.')),
    untouched({stay, leave}),
    changes.length > 0 && h('div.framed.undone', {tabindex: 0}, diffs(changes)),
  ];
}

/**
 * Lists the keys that an undo has left. A link leads away from the list, and Back returns to it, until the user
 * closes it.
 * @param {string} title @param {Pick<Plan, 'stay' | 'leave'>} left
 */
export async function showLeft(title, left) {
  const lists = h('div.panel');
  const draw = untouchedLists(() => update(lists, draw(left)), true);
  update(lists, draw(left));
  const hint = h('p.muted', null, 'Open a key to edit or restore it. The browser’s Back returns to this list.');
  const moved = () => new Promise(resolve => addEventListener('hashchange', resolve, {once: true}));
  const place = location.hash;
  for (;;) {
    await Promise.race([dialog(title, [h('div.undo', null, lists), hint], {wide: true, mustBeRead: true}), moved()]);
    if (location.hash === place) return;
    lists.closest('dialog')?.close();
    while (location.hash !== place) await moved();
  }
}
