// Shows the server's judgement of the cluster, which is that of `tierkv health`.
import {h, stylesheet} from '../dom.js';
import {plural} from '../format.js';
import {warning} from '../widgets.js';

/**
 * @typedef {{code: string, member: string | null, message: string, advice: string, against_changes: boolean}} Finding
 * @typedef {{writes_safe: boolean, failure_tolerance: number, leader: string | null, voters: number,
 *   voters_working: number, findings: Finding[], members: {id: string, working: boolean}[]}} Health
 */

await stylesheet('ops/findings.css');

/** @param {Finding[]} findings */
export const findingList = findings => findings.length > 0 && h('ul.findings', {tabindex: 0, 'aria-label': 'Findings'},
  findings.map(({member, message, advice}) =>
    h('li', null, warning(`${member ?? 'cluster'}: ${message}`), h('p', null, advice))));

/** @param {Health} health */
function headline({writes_safe, failure_tolerance: tolerance, voters, voters_working}) {
  if (!writes_safe) return ['Writes are ', h('em.care', null, 'not safe')];
  if (tolerance > 0) return ['Writes survive ', h('em.good', null, `the failure of ${plural(tolerance, 'node')}`)];
  const more = voters_working < voters ? 'more ' : '';
  return ['Writes go on, but ', h('em.care', null, `one ${more}failure would stop them`)];
}

/** @param {Health} health */
function remark({leader, voters, voters_working, findings, members}) {
  // From here, a node that is cut off looks the same as a majority that is down.
  if (!leader) return 'This is the view of one node. If it is cut off, the others may still have a leader.';
  if (findings.length) return `Working voters: ${voters_working} of ${voters}.`;
  return voters < 3 ? 'It takes three voters to survive a failure.' : `All ${members.length} nodes are ready.`;
}

/** @param {Health} health */
export const summary = health => [h('h1', null, headline(health)), h('p', null, remark(health))];
