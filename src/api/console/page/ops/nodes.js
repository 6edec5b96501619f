// A card for each member.
import {h} from '../dom.js';
import {bytes, count, duration, sampled} from '../format.js';
import {link, may} from '../session.js';
import {fact, icon, menu, split, success, warning} from '../widgets.js';
import {sum} from './chart.js';
import {quorum, readyOf, votersOf} from './health.js';
import {changeMember} from './members.js';
import {readRates} from './tiers.js';

/** @typedef {import('./health.js').Node} Node */

const CERTIFICATE_WARNING_MS = 30 * 86400e3;
const FREE_SHARE_MIN = 0.1;
/** @type {Record<string, string>} */
const ROLES = {voter: 'Voter', observer: 'Observer', spare: 'Joining'};

/** @param {{free_bytes: number, size_bytes: number} | undefined} disk */
function freeSpace(disk) {
  if (!disk) return 'unknown';
  return disk.free_bytes < FREE_SHARE_MIN * disk.size_bytes ? warning(bytes(disk.free_bytes)) : bytes(disk.free_bytes);
}

/** @param {number} leftMs */
function expiry(leftMs) {
  const text = leftMs > 0 ? `in ${duration(leftMs)}` : 'has expired';
  return leftMs < CERTIFICATE_WARNING_MS ? warning(text) : text;
}

/** @param {import('./health.js').Report} report */
function facts({status, reads}) {
  const rates = reads ? readRates(reads) : [];
  return h('dl', null,
    fact('Reads', sum(rates) ? [split(rates), `${sampled(sum(rates))}/s`] : 'none'),
    fact('Watchers', count(status.watchers)),
    fact('Free on SSD', freeSpace(status.disks.data)),
    fact('Free on the hard disk', freeSpace(status.disks.cold)),
    !!status.certificate_expires_ms && fact('Certificate expires', expiry(status.certificate_expires_ms - Date.now())));
}

/** @param {Node} node @returns {[string, string, number]} the state of its log, a remark, and the share that it has */
function progress({leader, report, stale, trouble, lag, matchIndex = 0, lastContactMs: ms}) {
  if (leader && report && !stale) return [`Revision ${count(report.status.revision)}`, `term ${report.status.term}`, 1];
  if (lag === undefined) return ['Progress unknown', '', 0];
  const contact = typeof ms === 'number' ? `answered ${ms < 1000 ? `${ms} ms` : duration(ms)} ago` : 'has not answered';
  return [lag || trouble ? `${count(lag)} behind` : 'Current', contact, matchIndex / (matchIndex + lag || 1)];
}

/** @param {Node} node @param {Node[]} nodes @param {() => unknown} changed */
function nodeCard(node, nodes, changed) {
  const {id, leader, report, role, stale, trouble} = node;
  const roleName = role === 'voter' && !trouble ? 'Follower' : ROLES[role];
  const [state, remark, share] = progress(node);
  /** @param {Parameters<typeof changeMember>[0]} action */
  const entry = action => h('button', {click: () => changeMember(action, node, nodes).then(changed)}, `${action}…`);
  return h(`section.card.node.${trouble ? 'ill' : ''}`, {'aria-label': id, 'data-id': id},
    h('div.row', null,
      h('h3', null, h('a', {href: link('overview', id)}, id)),
      leader && !trouble?.silent ? h('span.tag.strong', null, 'Leader') : h('span.tag', null, roleName),
      h('span.push', null, trouble ? warning(trouble.label) : success('Ready')),
      may('admin') && menu(`Actions for ${id}`, icon('more'),
        role === 'voter' && entry('Demote'), role === 'observer' && entry('Promote'), entry('Remove'))),
    h('p.muted.small', null, h('code', null, node.httpAddr), node.version && ` · ${node.version}`,
      report && !stale && ` · up ${duration(report.status.uptime_ms)}`),
    h('div.row.progress', null, h('b', null, state), h('span.push.muted.small', null, remark)),
    h('div.gauge', null, h('i', {'--w': share})),
    report && h('div', {'data-state': stale && 'stale'}, facts(report),
      stale && h('p.age', null, warning(`Stale: ${duration(Date.now() - report.takenMs)} old.`))));
}

/** @param {Node[]} nodes @param {() => unknown} changed */
export function nodeGroups(nodes, changed) {
  const voters = votersOf(nodes);
  /** @param {string} title @param {string} remark @param {string} role */
  function group(title, remark, role) {
    const cards = nodes.filter(node => node.role === role).map(node => nodeCard(node, nodes, changed));
    return cards.length > 0 && h('div', {'--n': cards.length, 'data-id': role},
      h('div.row', null, h('h2', null, title), h('span.muted', null, remark)), h('div.nodes', null, cards));
  }
  const tally = `${readyOf(voters).length} of ${voters.length} ready; a write needs ${quorum(voters.length)}`;
  return h('div.node-groups', null, group('Voters', tally, 'voter'),
    group('Observers', 'all data, no vote', 'observer'), group('Joining', 'no vote yet', 'spare'));
}
