// The rollout of one prefix, or one that has ended: the step, the changed keys, the hosts, and Abort.
import {ApiError, hasStatus, request, write} from '../api.js';
import {field, fieldOf} from '../bytes.js';
import {dialog} from '../dialog.js';
import {h, update} from '../dom.js';
import {count, duration, plural} from '../format.js';
import {diffView} from '../keys/diff.js';
import {readKey} from '../keys/store.js';
import {lead} from '../ops/lead.js';
import {Source, empty, panel} from '../panel.js';
import {STAGED} from '../rules/known.js';
import {veiled} from '../rules/secrets.js';
import {keyLink, link, mayWrite} from '../session.js';
import {attempt, card, icon, spelled, table, time, visible, warning} from '../widgets.js';
import {loadEnd} from './ends.js';
import {hostsCard} from './hosts.js';
import {readPlan, stageOf} from './plans.js';

/**
 * @typedef {import('./plans.js').Plan} Plan
 * @typedef {{plan?: Plan, end?: import('./ends.js').End}} Rollout it runs if it has a plan and no end
 */

const EVERY_MS = 1500;
const CHANGES_MAX = 200;
const ABORT_CAUSE = 'somebody pressed Abort in the console';

/**
 * @param {string} prefix @param {number | undefined} ended @param {Rollout} known @param {AbortSignal} signal
 * @returns {Promise<Rollout>}
 */
async function loadRollout(prefix, ended, known, signal) {
  const plan = !ended && await readPlan(prefix);
  if (plan) return {plan};
  const end = await loadEnd(prefix, ended, known.end, signal);
  if (!end) return {};
  if (end === known.end && known.plan) return known;
  // The earlier plan may be secret, or gone from the history.
  return {end, plan: await readPlan(prefix, end.revision - 1).catch(() => undefined)};
}

/** @param {string} prefix @param {number | undefined} ended @param {Rollout} rollout */
function finding(prefix, ended, {plan, end}) {
  const folder = h('a', {href: link('keys', prefix)}, visible(prefix));
  if (!plan && !end) {
    return h('h1', null, ended ? 'The history does not have this rollout of ' : 'No rollout is running in ', folder);
  }
  const [by, note] = ['by', 'note'].map(name => plan && String(fieldOf(plan, name)));
  const origin = [note && ['“', visible(note), '”. '], by && ['Started by ', visible(by), '. ']];
  if (!end) {
    return [h('h1', null, 'Rolling out ', folder, `: ${plan && stageOf(plan)}`),
      h('p', null, origin, 'The keys themselves change only at the promotion.')];
  }
  const result = {promoted: `The keys changed in revision ${count(end.revision)}.`, aborted: 'It changed no key.'};
  return [
    h('h1', null, ended ? 'This rollout of ' : 'The last rollout of ', folder,
      end.outcome === 'ended' ? ' has ended' : ` was ${end.outcome}`),
    (end.cause || end.outcome === 'aborted') && h('p.cause', null,
      warning('Cause: ', spelled(end.cause || 'the client that aborted it has recorded none'))),
    h('p', null, origin,
      end.time && ['Ended', end.user && [' by ', visible(end.user)], ', ', time(end.time, end.revision), '. '],
      end.outcome !== 'ended' && result[end.outcome]),
    ended && h('p', null, 'The hosts are shown as they are now. ',
      h('a', {href: link('rollouts', prefix)}, 'Go to the latest rollout')),
  ];
}

/** @param {Rollout} rollout */
function steps({plan, end}) {
  if (plan?.hosts) return h('p', null, 'A manual canary on ', h('code', null, visible(plan.hosts.join(', '))));
  if (!plan?.steps.length) return null;
  const healthy = plan.bake_ms ? `must stay healthy for ${duration(plan.bake_ms)}` : 'running';
  const present = {promoted: 'passed', aborted: 'aborted here', ended: 'ended here'};
  return h('ol.steps', {'aria-label': 'Steps'}, plan.steps.map((size, i) => {
    const state = i + 1 < plan.step ? 'passed' : i + 1 > plan.step ? '' : end ? present[end.outcome] : healthy;
    return h(`li.${state === 'passed' ? 'passing' : !state ? 'base' : end ? 'failed' : 'candidate'}`,
      {'aria-current': !end && i + 1 === plan.step && 'step'},
      h('b', null, /^\d+$/.test(size) ? plural(Number(size), 'host') : [visible(size), ' of the hosts']),
      h('span.muted', null, state || (end ? 'not reached' : 'to come')));
  }));
}

/** @param {string} key @param {import('./plans.js').Change} change @param {number | undefined} revision */
async function showChange(key, {deleted}, revision) {
  const [base, candidate] = await Promise.all([readKey(key, revision), readKey(STAGED + key, revision)]);
  if (!deleted && candidate.value === null) throw new Error('the candidate is gone: the rollout has ended');
  dialog('From the base to the candidate', [h('p.key', null, visible(key)),
    h('div.framed', {tabindex: 0}, veiled(key, () => diffView(base.value, candidate.value, 3)))], {wide: true});
}

/** @param {Rollout} rollout */
function changeTable({plan, end}) {
  if (!plan?.changes.length) return empty('No changes to show.');
  const shown = plan.changes.slice(0, CHANGES_MAX);
  return [table(['Key', 'Change', '~Actions'], shown.map(change => {
    const name = fieldOf(change, 'name');
    const click = attempt(() => showChange(plan.prefix + name, change, end && end.revision - 1));
    return [h('a.key', {href: keyLink(plan.prefix + name)}, visible(name)),
      change.deleted ? h('span.tag.del', null, 'deleted')
        : change.base ? h('span.tag', null, 'changed') : h('span.tag.ins', null, 'new'),
      h('button.link', {'aria-label': `Compare ${name}`, click}, 'Compare…')];
  })), plan.changes.length > shown.length
    && h('p.muted.small', null, `and ${count(plan.changes.length - shown.length)} more`)];
}

/**
 * Aborts a rollout. Deletes the plan before revoking its lease, because a revocation cannot carry a note.
 * @param {string} prefix @param {string} [lease]
 */
async function discard(prefix, lease) {
  // Renew the lease to check the rights, which are the same as for revoking it. Without them, the candidate values
  // would stay behind.
  await request('POST', `lease/${lease}`);
  const body = {if: [{...field('key', STAGED + prefix), lease}], then: [field('delete', STAGED + prefix)]};
  const {succeeded} = await write('POST', 'txn', {body, headers: {'tierkv-note': ABORT_CAUSE}});
  await write('DELETE', `lease/${lease}`).catch(error => hasStatus(error, 404) || Promise.reject(error));
  if (!succeeded) throw new ApiError(404, null);
}

/** @param {Plan} plan */
const abort = ({prefix, lease}) => dialog('Abort this rollout?',
  h('p', null, 'All hosts return to the present keys of ', h('code', null, visible(prefix)),
    ', and the candidate is discarded. To try it again, start a new rollout.'), {
    action: 'Abort the rollout',
    submit: () => discard(prefix, lease).catch(error => {
      if (hasStatus(error, 404)) throw new Error('this rollout has already ended');
      if (!hasStatus(error, 401, 403)) throw error;
      throw new Error(`nothing was aborted: that needs the right write on all keys in ${STAGED}${prefix}`);
    }),
  });

/** @param {Plan} plan @param {() => unknown} refresh */
function abortButton(plan, refresh) {
  if (mayWrite(STAGED + plan.prefix)) return h('button.primary', {click: () => abort(plan).then(refresh)}, 'Abort…');
  return h('span.row.muted', null, icon('lock'),
    h('span', null, 'Abort needs the right write on ', h('code', null, visible(STAGED + plan.prefix))));
}

/**
 * @param {string} prefix @param {number | undefined} ended the revision that has ended the rollout; else the latest
 * @param {AbortSignal} signal
 */
export function rolloutView(prefix, ended, signal) {
  /** @type {Source<Rollout>} */
  const source = new Source(signal, until => loadRollout(prefix, ended, source.data ?? {}, until), EVERY_MS);
  const [tools, progress] = [h('div'), h('div.progression')];
  source.subscribe(() => {
    const {plan, end} = source.data ?? {};
    update(tools, plan?.lease && !end && abortButton(plan, () => source.refresh()));
    update(progress, steps({plan, end}));
  });
  return [
    lead('Rollout', source, rollout => finding(prefix, ended, rollout), tools),
    progress,
    hostsCard(prefix, signal, source),
    card('third.staged', 'Changed keys', null, panel(source, `read on ${STAGED}${prefix}`, changeTable)),
  ];
}
