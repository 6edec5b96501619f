// Restores and reverts. The server computes them (POST /undo): a dry run fills the review, and the real run repeats
// the dry run's revisions. So a key that is written after the review stays.
import {hasStatus, request, write} from '../api.js';
import {field, fieldOf, shellQuote} from '../bytes.js';
import {dialog} from '../dialog.js';
import {h, update} from '../dom.js';
import {count, moment, plural} from '../format.js';
import {Source, panel} from '../panel.js';
import {rules} from '../rules/known.js';
import {announce, command, labeled, success, visible, warning} from '../widgets.js';
import {REPEATING, patiently} from './publish.js';
import {readRevisions} from './store.js';
import {planView, showLeft} from './undo_views.js';

/** @typedef {import('../dom.js').Child} Child */
/** @typedef {import('../api.js').Query} Query */
/** @typedef {{query: Query, body?: unknown}} Undo the request that chooses the changes */
/**
 * What an undo does with one key.
 * @typedef {{action: 'put' | 'delete' | 'stay' | 'leave', reason?: string, drops_mark?: boolean, now?: any,
 *   then?: any, last?: import('./store.js').Version, rule?: string, message?: string}} Verdict
 */
/**
 * @typedef {{reviewed: Undo, changes: Verdict[], stay: Verdict[], leave: Verdict[], unchanged: number,
 *   unchecked?: boolean, partial?: boolean}} Plan
 */

const AUTHORS_NAMED_MAX = 10;

/** @param {string} name */
const named = name => h('code', null, visible(name));
/** @param {string} prefix */
const keysUnder = prefix => prefix ? ['the keys under ', named(prefix)] : h('b', null, 'all keys');

/** @param {Undo} undo @param {AbortSignal} [signal] @returns {Promise<Plan>} */
async function dryRun({query, body}, signal) {
  /** @type {Plan} */
  const plan = {reviewed: {query, body}, changes: [], stay: [], leave: [], unchanged: 0};
  const lists = {put: plan.changes, delete: plan.changes, stay: plan.stay, leave: plan.leave};
  let next;
  do {
    /** @type {{since: number, until: number, next?: string, keys: Verdict[]} & Plan} */
    const page = await request('POST', 'undo',
      {query: {...plan.reviewed.query, dry_run: true, values: true, next}, body, signal});
    if (!query.revert) plan.reviewed.query = {...query, [query.to ? 'to' : 'since']: page.since, until: page.until};
    for (const verdict of page.keys) {
      // Drop the values of keys that do not change: they are not shown, and nothing bounds their total size.
      const list = lists[verdict.action];
      list.push(list === plan.changes ? verdict
        : {...verdict, now: verdict.now && {revision: verdict.now.revision}, then: undefined});
    }
    plan.unchanged += page.unchanged;
    plan.unchecked ||= page.unchecked;
    plan.partial ||= page.partial;
    next = page.next;
  } while (next);
  return plan;
}

/** @param {Undo} undo @param {AbortSignal} [signal] @returns {Promise<Plan | 'too large'>} */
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
 * Runs a reviewed undo. Returns what it has written, and the keys that it has left.
 * @param {Plan} plan @param {ReturnType<patiently>} options
 */
async function apply(plan, options) {
  /** @type {{revision?: number, changed: number, stayed: number, left_out: number, keys: Verdict[]}} */
  const {revision, changed, stayed, left_out, keys} = await write('POST', 'undo', {...plan.reviewed, ...options})
    .catch(error => {
      throw hasStatus(error, 404, 409, 410, 413, 422) ? new Error(`nothing was written: ${error.message}`) : error;
    });
  const [stay, leave] = ['stay', 'leave'].map(action => keys.filter(verdict => verdict.action === action));
  // A repeated or very long response does not name all keys.
  const isComplete = stay.length + leave.length >= stayed + left_out;
  return {
    text: revision ? `Wrote ${plural(changed, 'key')} as revision ${count(revision)}` : 'Nothing was left to write',
    left: isComplete ? {stay, leave} : await dryRun(plan.reviewed).catch(() => plan),
  };
}

/**
 * Shows what an undo would do, and runs it if the user chooses its button.
 * @param {string} title @param {'Restore' | 'Revert'} action @param {Child} aim @param {Undo} undo
 * @param {Plan | 'too large'} [loaded] @returns {Promise<boolean>} whether it was run
 */
async function review(title, action, aim, undo, loaded) {
  const open = new AbortController();
  const source = new Source(open.signal, async signal => loaded ?? loadPlan(undo, signal));
  const draw = planView(() => source.redraw());
  const body = panel(source, 'read', plan => plan !== 'too large' ? draw(plan)
    : [h('p', null, 'This is too much for one revision. Use the command line:'), command(commandOf(undo.query))]);
  const note = h('input',
    {placeholder: 'Optional', autocomplete: 'off', keydown: event => event.key === 'Enter' && event.preventDefault()});
  const progress = h('p', {role: 'status'});
  const runnable = () => typeof source.data === 'object' && source.data.changes.length > 0 && !source.data.unchecked;
  async function submit() {
    const options = patiently(note.value, () => update(progress, warning(REPEATING)));
    update(progress, warning('Writing now. This cannot be cancelled.'));
    const {text, left} = await apply(/** @type {Plan} */ (source.data), options).finally(() => update(progress));
    closed.then(() => left.stay.length || left.leave.length ? showLeft(text, left) : announce(success(text)));
  }
  const closed = dialog(title,
    [h('p', null, aim), h('div.undo', null, body), labeled('Note for the history', note), progress],
    {wide: true, mustBeRead: true, action, submit});
  source.subscribe(() => note.form?.querySelector('[type=submit]')?.toggleAttribute('disabled', !runnable()));
  addEventListener('beforeunload', event => note.form?.ariaBusy && event.preventDefault(), {signal: open.signal});
  return closed.finally(() => open.abort());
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

/**
 * Reads one end of a span. `at` names it to the server, and `before` names the point just before it.
 * @param {string} text a revision or a time as the console shows them, a time without date or zone, or an age
 */
function pointOf(text) {
  const digits = /^(?:#|.+@)?(\d[\d,]*)$/.exec(text)?.[1];
  if (digits) {
    const at = Number(digits.replaceAll(',', ''));
    return {at, before: Math.max(0, at - 1), label: `revision ${count(at)}`};
  }
  if (/^\d[\d.a-z]*[a-z]$/.test(text)) return {at: text, before: text, label: `${text} ago`};
  const [isTime, date] = /^(\d{4}-\d\d-\d\d[T ])?\d\d?:\d\d/.exec(text) ?? [];
  const then = new Date(date ? text : `${new Date().toDateString()} ${text}`);
  if (!date && then > new Date()) then.setDate(then.getDate() - 1);
  const ms = then.getTime();
  if (!isTime || !ms) throw new Error(`“${text}” is not a revision, a time or an age`);
  return {at: moment(ms), before: moment(ms - 1), label: moment(ms)};
}

/** Says who has changed keys in a span in which the wanted author has not. @param {Query} query of a dry run */
async function whoElse({prefix, since, until, changed_by}) {
  const {revisions} = await readRevisions({prefix: String(prefix), before: Number(until) + 1, limit: 100});
  const names = new Set(revisions.filter(({revision}) => revision > Number(since))
    .flatMap(entry => [fieldOf(entry, 'by'), entry.user]).filter(Boolean));
  return `“${changed_by}” has changed nothing under this prefix in this span. `
    + (names.size ? `The latest changes there are by “${[...names].slice(0, AUTHORS_NAMED_MAX).join('”, “')}”`
      : 'Check the prefix, or begin earlier');
}

/** The fields of `revertAuthor`. They outlast its dialog, so that a second attempt begins with the same input. */
const [author, scope, first, last] = [{required: true}, {}, {required: true, value: '1h'}, {placeholder: 'now'}]
  .map(attributes => h('input', {spellcheck: 'false', ...attributes}));

/** Asks for an author and a span, and reviews the revert of those changes. @param {string} shownPrefix */
export function revertAuthor(shownPrefix) {
  const title = 'Revert an author’s changes';
  // Only another filter of the screen replaces what the user has typed.
  if (scope.defaultValue !== shownPrefix) scope.value = scope.defaultValue = shownPrefix;
  async function submit() {
    const [from, to] = [pointOf(first.value.trim()), last.value.trim() ? pointOf(last.value.trim()) : undefined];
    const undo = {query: {prefix: scope.value, changed_by: author.value, since: from.before, until: to?.at}};
    const plan = await loadPlan(undo);
    if (plan !== 'too large' && !plan.unchanged && ![plan.changes, plan.stay, plan.leave].flat().length) {
      throw new Error(await whoElse(plan.reviewed.query));
    }
    const aim = ['Takes back what ', named(author.value), ' did to ', keysUnder(scope.value),
      ` from ${from.label} to ${to?.label ?? 'now'}, both included.`];
    closed.then(isDone => isDone && review(title, 'Revert', aim, undo, plan));
  }
  const closed = dialog(title, [
    labeled('User or author (case matters)', author), labeled('Prefix (empty for all keys)', scope),
    labeled('First change (included)', first), labeled('Last change (included)', last),
    h('p.muted', null, 'Paste a time or revision from the list, or type a time such as 23:10 or an age such as 10m.'),
  ], {action: 'Review', submit});
}
