// The screen Rollouts: the running and the latest ones, or the one that the address names: PREFIX, or PREFIX?REVISION
// for the one that ended in that revision.
import {fieldOf, isPrefix} from '../bytes.js';
import {h, stylesheet} from '../dom.js';
import {count, plural} from '../format.js';
import {lead, subjectPage} from '../ops/lead.js';
import {Source, empty, panel} from '../panel.js';
import {STAGED} from '../rules/known.js';
import {link, route} from '../session.js';
import {card, spelled, success, table, time, visible, warning} from '../widgets.js';
import {loadEnds} from './ends.js';
import {loadPlans, stageOf} from './plans.js';
import {rolloutView} from './rollout.js';

// This stylesheet has the styles of diffs.
await stylesheet('keys/keys.css');

const EVERY_MS = 3000;
const ENDS_AT_ONCE = 30;

/** @param {string} prefix @param {number} [end] */
const rolloutLink = (prefix, end) =>
  h('a', {href: link('rollouts', prefix) + (end ? `?${end}` : '')}, h('code', null, visible(prefix)));

/** @param {import('./plans.js').Plan[]} plans */
const finding = ({length}) => [
  h('h1', null, length ? plural(length, 'rollout is', 'rollouts are') : 'No rollout is', ' running'),
  h('p', null, 'A rollout gives a change to a few hosts first, and takes it back if they fail.'),
];

/** @param {import('./plans.js').Plan[]} plans */
function planTable(plans) {
  if (!plans.length) {
    return empty('Start one from the command line:', 'tierkv import web.yaml --into web/ --rollout 1,10%,100%');
  }
  return table(['Prefix', 'Stage', '>Keys', 'Note'], plans.map(plan =>
    [rolloutLink(plan.prefix), stageOf(plan), count(plan.changes.length), visible(String(fieldOf(plan, 'note')))]),
  plans.map(({prefix}) => prefix));
}

/** @param {import('./ends.js').End[]} ends */
function endTable(ends) {
  if (!ends.length) return empty('The recent history has no rollout.');
  return table(['Prefix', 'Result', 'Ended', 'Cause'], ends.map(({prefix, revision, outcome, time: ended, cause}) => [
    rolloutLink(prefix, revision), {promoted: success, aborted: warning, ended: String}[outcome](outcome),
    ended && time(ended, revision), spelled(cause),
  ]), ends.map(({revision}) => String(revision)));
}

/** @param {AbortSignal} signal */
function allRollouts(signal) {
  const plans = new Source(signal, until => loadPlans('', until), EVERY_MS);
  let wanted = ENDS_AT_ONCE;
  /** @type {Source<import('./ends.js').Ends>} */
  const earlier = new Source(signal, until => loadEnds(wanted, earlier.data, until), EVERY_MS);
  function showOlder() {
    wanted += ENDS_AT_ONCE;
    earlier.refresh();
  }
  return [
    lead('Rollouts', plans, finding),
    card('prose', 'Running', null, panel(plans, `read on ${STAGED}`, planTable)),
    card('prose.ends', 'Earlier', null, panel(earlier, `read on ${STAGED}`, ({ends, next}) =>
      [endTable(ends), next && h('p', null, h('button', {click: showOlder}, 'Older'))])),
  ];
}

/** @param {AbortSignal} signal */
export default function rolloutsPage(signal) {
  return subjectPage('rollouts', signal, (prefix, until) => !prefix ? allRollouts(until)
    : rolloutView(isPrefix(prefix) ? prefix : `${prefix}/`, Number(route().view) || undefined, until));
}
