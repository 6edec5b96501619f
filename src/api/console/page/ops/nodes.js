// A card for each member.
import {h} from '../dom.js';
import {bytes, count, duration, sampled} from '../format.js';
import {link, may} from '../session.js';
import {fact, icon, menu, split, success, warning} from '../widgets.js';
import {sum} from './chart.js';
import {quorum} from './roster.js';
import {readRates} from './tiers.js';

/** @typedef {import('./roster.js').Node} Node */
/** @typedef {import('./roster.js').Roster} Roster */
/** @typedef {import('./members.js').Action} Action */
/** @typedef {(action: Action, node: Node) => unknown} Change */

/** @type {Record<string, string>} */
const ROLES = {voter: 'Voter', observer: 'Observer', spare: 'Joining'};

/** @param {{free_bytes: number} | undefined} disk */
const freeSpace = disk => disk ? bytes(disk.free_bytes) : 'unknown';

/** @param {number} leftMs */
const expiry = leftMs => leftMs > 0 ? `in ${duration(leftMs)}` : 'has expired';

/** @param {import('./roster.js').Report} report */
function facts({status, reads}) {
  const rates = reads ? readRates(reads) : [];
  return h('dl', null,
    fact('Reads', sum(rates) ? [split(rates), `${sampled(sum(rates))}/s`] : 'none'),
    fact('Watchers', count(status.watchers)),
    fact('Free on SSD', freeSpace(status.disks.data)),
    fact('Free on the hard disk', freeSpace(status.disks.cold)),
    !!status.certificate_expires_ms && fact('Certificate expires', expiry(status.certificate_expires_ms - Date.now())));
}

/**
 * @param {Node} node @param {number} lastIndex of the leader's log
 * @returns {[string, string, number]} the state of its log, a remark, and the share that it has
 */
function progress({leader, report, stale, working, lag, matchIndex, lastContactMs: ms}, lastIndex) {
  if (leader && report && !stale) return [`Revision ${count(report.status.revision)}`, `term ${report.status.term}`, 1];
  if (lag === undefined) return ['Progress unknown', '', 0];
  const contact = typeof ms === 'number' ? `answered ${ms < 1000 ? `${ms} ms` : duration(ms)} ago` : 'has not answered';
  if (!lag) return working ? ['Current', contact, 1] : ['Progress unknown', contact, 0];
  // If a member has not answered this leader, its lag counts only the entries since the election.
  return [`${matchIndex ? '' : 'At least '}${count(lag)} behind`, contact, Math.max(0, 1 - lag / lastIndex)];
}

/** @param {Node} node @param {Roster['health']} health */
function condition({id, working}, {findings, leader, writes_safe}) {
  if (!working) return warning('Not working');
  if (!leader) return warning('No leader');
  return writes_safe && !findings.some(({member}) => member === id) ? success('Ready') : warning('Needs attention');
}

/** @param {Node} node @param {Roster} roster @param {Change} change */
function nodeCard(node, {nodes, health}, change) {
  const {id, report, role, stale, working} = node;
  const roleName = role === 'voter' && working ? 'Follower' : ROLES[role];
  const [state, remark, share] = progress(node, nodes.find(({leader}) => leader)?.matchIndex || 1);
  /** @param {Action} action */
  const entry = action => h('button', {click: () => change(action, node)}, `${action}…`);
  return h(`section.card.node.${working ? '' : 'ill'}`, {'aria-label': id, 'data-id': id},
    h('div.row', null,
      h('h3', null, h('a', {href: link('overview', id)}, id)),
      id === health.leader ? h('span.tag.strong', null, 'Leader') : h('span.tag', null, roleName),
      h('span.push', null, condition(node, health)),
      may('admin') && menu(`Actions for ${id}`, icon('more'),
        role === 'voter' && entry('Demote'), role === 'observer' && entry('Promote'), entry('Remove'))),
    h('p.muted.small', null, h('code', null, node.httpAddr), node.version && ` · ${node.version}`,
      report && !stale && ` · up ${duration(report.status.uptime_ms)}`),
    h('div.row.progress', null, h('b', null, state), h('span.push.muted.small', null, remark)),
    h('div.gauge', null, h('i', {'--w': share})),
    report && h('div', {'data-state': stale && 'stale'}, facts(report),
      stale && h('p.age', null, warning(`Stale: ${duration(Date.now() - report.takenMs)} old.`))));
}

/** @param {Roster} roster @param {Change} change */
export function nodeGroups(roster, change) {
  const {voters, voters_working} = roster.health;
  /** @param {string} title @param {string} remark @param {string} role */
  function group(title, remark, role) {
    const cards = roster.nodes.filter(node => node.role === role).map(node => nodeCard(node, roster, change));
    return cards.length > 0 && h('div', {'--n': cards.length, 'data-id': role},
      h('div.row', null, h('h2', null, title), h('span.muted', null, remark)), h('div.nodes', null, cards));
  }
  const tally = `${voters_working} of ${voters} working; a write needs ${quorum(voters)}`;
  return h('div.node-groups', null, group('Voters', tally, 'voter'),
    group('Observers', 'all data, no vote', 'observer'), group('Joining', 'no vote yet', 'spare'));
}
