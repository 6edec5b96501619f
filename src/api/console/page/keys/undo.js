// Restores and reverts. The server computes them (POST /undo): a dry run fills the review, and the real run repeats
// the dry run's revisions. So a key that is written after the review stays.
import {hasStatus, request} from '../api.js';
import {encode, field, fieldOf, shellQuote, sizeOf} from '../bytes.js';
import {dialog} from '../dialog.js';
import {h} from '../dom.js';
import {count, plural} from '../format.js';
import {Source, panel} from '../panel.js';
import {rules} from '../rules/known.js';
import {announce, command, labeled, success, visible, warning} from '../widgets.js';
import {versionDiff} from './version_diff.js';
import {NOTE_BYTES_MAX} from './publish.js';
import {absent} from './store.js';

/** @typedef {import('../dom.js').Child} Child */
/** @typedef {import('../api.js').Query} Query */
/** @typedef {{query: Query, body?: unknown}} Undo the request that chooses the changes */
/**
 * What an undo does with one key.
 * @typedef {{action: 'put' | 'delete' | 'stay' | 'leave', reason?: string, drops_mark?: boolean, now?: any,
 *   then?: any}} Verdict
 */
/** @typedef {{reviewed: Undo, changes: Verdict[], stay: Verdict[], leave: Verdict[], unchecked: boolean}} Plan */

const DIFFS_AT_FIRST = 10;
const NAMES_AT_FIRST = 10;
/** @type {Record<string, string>} */
const REASONS = {
  has_lease: 'has a lease', has_lock: 'has a lock', has_ttl: 'has a TTL',
  had_lease: 'had a lease', had_lock: 'had a lock', had_ttl: 'had a TTL',
  keeps_lease: 'keeps its lease', keeps_lock: 'keeps its lock', keeps_ttl: 'keeps its TTL',
  loses_lease: 'loses its lease', loses_ttl: 'loses its TTL',
};

/** @param {string} name */
const named = name => h('code', null, visible(name));
/** @param {string} prefix */
const keysUnder = prefix => prefix ? ['the keys under ', named(prefix)] : 'all keys';

/** @param {Undo} undo @param {AbortSignal} signal @returns {Promise<Plan>} */
async function dryRun({query, body}, signal) {
  /** @type {Plan} */
  const plan = {reviewed: {query, body}, changes: [], stay: [], leave: [], unchecked: false};
  const lists = {put: plan.changes, delete: plan.changes, stay: plan.stay, leave: plan.leave};
  let next;
  do {
    /** @type {{since: number, until: number, next?: string, unchecked?: boolean, keys: Verdict[]}} */
    const page = await request('POST', 'undo',
      {query: {...plan.reviewed.query, dry_run: true, values: true, next}, body, signal});
    if (!query.revert) plan.reviewed.query = {...query, [query.to ? 'to' : 'since']: page.since, until: page.until};
    for (const verdict of page.keys) {
      // Drop the values of keys that do not change: they are not shown, and nothing bounds their total size.
      const list = lists[verdict.action];
      list.push(list === plan.changes ? verdict
        : {...verdict, now: verdict.now && {revision: verdict.now.revision}, then: undefined});
    }
    plan.unchecked ||= Boolean(page.unchecked);
    next = page.next;
  } while (next);
  return plan;
}

/** @param {Undo} undo @param {AbortSignal} signal @returns {Promise<Plan | 'too large'>} */
async function loadPlan(undo, signal) {
  await rules.load();
  try {
    return await dryRun(undo, signal);
  } catch (error) {
    if (hasStatus(error, 413) && error.code === 'needs_steps') return 'too large';
    if (hasStatus(error, 409) && error.code === 'ended') {
      return dryRun({query: {...undo.query, include_transient: true}}, signal);
    }
    // Only the server's message says which right is missing.
    throw hasStatus(error, 403) ? new Error(error.message, {cause: error}) : error;
  }
}

/** Returns the command that runs an undo in several revisions. @param {Query} query */
function commandOf({revert, to, since, until, changed_by, prefix}) {
  const options = Object.entries({prefix, since, until, author: changed_by})
    .filter(([, value]) => value !== undefined).map(([name, value]) => `--${name} ${shellQuote(String(value))}`);
  return ['tierkv', to ? 'rollback' : 'revert', ...options, to ?? revert, prefix === '' && '--force', '--in-steps']
    .filter(Boolean).join(' ');
}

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

/** @param {Verdict} verdict */
function untouchedView(verdict) {
  const {reason = '', now} = verdict;
  return h('div.file', null, h('span.key', null, visible(fieldOf(verdict))), h('span.push.muted', null,
    REASONS[reason] ?? (now ? `written in revision ${count(now.revision)}` : 'deleted')));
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
function planView(redraw) {
  const diffs = shortList(DIFFS_AT_FIRST, changeView, redraw);
  const [staying, leftOut] = [0, 1].map(() => shortList(NAMES_AT_FIRST, untouchedView, redraw));
  return (/** @type {Plan} */ {reviewed, changes, stay, leave, unchecked}) => [
    h('p', null, summary(changes)),
    unchecked && h('p', null, warning('Not permitted. This needs the right write on each key.')),
    reviewed.query.include_transient
      && h('p', null, warning('This key had a lease, a lock or a TTL, and will now be permanent.')),
    stay.length > 0 && h('section.staying', null,
      h('p', null, warning(`${plural(stay.length, 'key stays', 'keys stay')}, because of later writes:`)),
      h('div.framed', {tabindex: 0}, staying(stay))),
    leave.length > 0 && h('section.left-out', null,
      h('p', null, warning(`Leaves out ${plural(leave.length, 'key')} with a lease, a lock or a TTL:`)),
      h('div.framed', {tabindex: 0}, leftOut(leave))),
    changes.length > 0 && h('div.framed.undone', {tabindex: 0}, diffs(changes)),
  ];
}

/**
 * Runs a reviewed undo. Returns the keys that the review has shown as changing, but that do not change.
 * @param {Plan} plan @param {string} note @returns {Promise<Verdict[]>}
 */
async function apply({reviewed, changes}, note) {
  if (sizeOf(note) > NOTE_BYTES_MAX) throw new Error(`a note has at most ${NOTE_BYTES_MAX} bytes`);
  /** @type {{revision?: number, changed: number, keys: Verdict[]}} */
  const {revision, changed, keys} = await request('POST', 'undo',
    {...reviewed, headers: note ? {'tierkv-note': encode(note)} : {}}).catch(error => {
    if (!hasStatus(error, 0, 502, 503, 504)) throw error;
    throw new Error(`${error.message}. It is safe to try again: only the keys that still differ are written`);
  });
  announce(revision ? success(`Wrote ${plural(changed, 'key')} as revision ${count(revision)}`)
    : warning('Nothing was left to write.'));
  const promised = new Set(changes.map(verdict => fieldOf(verdict)));
  return keys.filter(verdict => ['stay', 'leave'].includes(verdict.action) && promised.has(fieldOf(verdict)));
}

/**
 * Shows what an undo would do, and runs it if the user agrees.
 * @param {string} title @param {'Restore' | 'Revert'} action @param {Child} aim @param {Undo} undo
 * @returns {Promise<boolean>} whether it was run
 */
async function review(title, action, aim, undo) {
  const open = new AbortController();
  const source = new Source(open.signal, signal => loadPlan(undo, signal));
  const draw = planView(() => source.redraw());
  const body = panel(source, 'read', plan => plan !== 'too large' ? draw(plan)
    : [h('p', null, 'This is too much for one revision. Use the command line:'), command(commandOf(undo.query))]);
  const note = h('input', {placeholder: 'Optional', autocomplete: 'off'});
  const runnable = () => typeof source.data === 'object' && source.data.changes.length > 0 && !source.data.unchecked;
  /** @type {Verdict[]} */
  let overtaken = [];
  const closed = dialog(title, [h('p', null, aim), h('div.undo', null, body), labeled('Note for the history', note)], {
    wide: true,
    action,
    async submit() {
      overtaken = await apply(/** @type {Plan} */ (source.data), note.value);
    },
  });
  source.subscribe(() => note.form?.querySelector('[type=submit]')?.toggleAttribute('disabled', !runnable()));
  const isDone = await closed;
  open.abort();
  if (overtaken.length) {
    dialog(`${plural(overtaken.length, 'key has', 'keys have')} changed since the review`,
      [h('p', null, 'These keys stay as they are:'), h('div.framed', {tabindex: 0}, overtaken.map(untouchedView))]);
  }
  return isDone;
}

/** @param {string} key */
const only = key => ({keys: [field('key', key)]});

/** @param {string} key @param {import('./store.js').Version} version */
export const restoreKey = (key, {revision: to, deleted}) => review('Restore a key', 'Restore',
  ['Returns ', named(key), ` to revision ${count(to)}.`],
  // The server never deletes a key that is named by `key`.
  deleted ? {query: {prefix: key, to}, body: only(key)} : {query: {key, to}});

/** @param {string} prefix @param {number} to */
export const restorePrefix = (prefix, to) => review(`Restore to revision ${count(to)}`, 'Restore',
  ['Takes back all later changes of ', keysUnder(prefix), '.'], {query: {prefix, to}});

/** @param {string} key @param {number} revert */
export const revertKey = (key, revert) => review('Revert one change', 'Revert',
  [`Takes back what revision ${count(revert)} did to `, named(key), '.'], {query: {revert}, body: only(key)});

/** @param {string} prefix @param {number} revert */
export const revertRevision = (prefix, revert) => review(`Revert revision ${count(revert)}`, 'Revert',
  ['Takes back what this revision did to ', keysUnder(prefix), '.'], {query: {revert, prefix: prefix || undefined}});

/** Asks for an author and a span of time, and reviews the revert of those changes. @param {string} prefix */
export async function revertAuthor(prefix) {
  const title = 'Revert an author’s changes';
  const [author, since, until] = [{required: true}, {required: true, value: '1h'}, {placeholder: 'now'}]
    .map(attributes => h('input', {spellcheck: 'false', ...attributes}));
  const isChosen = await dialog(title, [
    labeled('User or author', author), labeled('Since', since), labeled('Until', until),
    h('p.muted', null, 'Give an age such as 10m, a time such as 2027-01-06T09:30:00Z, or a revision.'),
  ], {action: 'Review'});
  const query = {prefix, changed_by: author.value, since: since.value.trim(), until: until.value.trim() || undefined};
  return isChosen && review(title, 'Revert', ['Takes back what ', named(author.value), ' did to ', keysUnder(prefix),
    ` since ${query.since}, until ${query.until ?? 'now'}.`], {query});
}
