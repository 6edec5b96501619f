// Asks every member how it is, and works out how many failures writes survive.
import {get, hasStatus} from '../api.js';
import {h} from '../dom.js';
import {duration, plural} from '../format.js';
import {quotaWarnings} from '../rules/quotas.js';

/**
 * @typedef {{id: string, httpAddr: string, role: string, version: string, leader: boolean, tooFarBehind: boolean,
 *   lag?: number, matchIndex?: number, lastContactMs?: number | null}} Member only the leader knows the last three
 * @typedef {{ready: boolean, not_ready?: {reason: string, message: string}, role: string, term: number,
 *   revision: number, uptime_ms: number, watchers: number, certificate_expires_ms?: number, raft: {no_space: boolean},
 *   clock_skew_ms?: number, state_differs?: boolean, other_cluster?: {address: string},
 *   quotas?: import('../rules/quotas.js').Quota[],
 *   disks: Record<string, {free_bytes: number, size_bytes: number} | undefined>}} Status
 * @typedef {{status: Status, reads?: import('./tiers.js').Reads, takenMs: number}} Report
 * @typedef {{label: string, detail: string, silent?: boolean}} Trouble
 * @typedef {Member & {report?: Report, stale: boolean, servesPage: boolean, trouble?: Trouble}} Node
 */

const SILENCE_MS_MAX = 3000;
const SKEW_MS_MAX = 1000;

/** The node that serves the page is no member, so it knows nothing of the cluster. */
export class Removed extends Error {}

/** A removed node may never hear of its removal, so the page remembers it. */
export const noteRemoval = () => sessionStorage.setItem('removed', 'true');

/** @param {number} voters */
export const quorum = voters => Math.floor(voters / 2) + 1;
/** @param {Node[]} nodes */
export const votersOf = nodes => nodes.filter(node => node.role === 'voter');
/** @param {Node[]} nodes */
export const readyOf = nodes => nodes.filter(node => !node.trouble);
/** How many more voters may fail. Negative without a quorum. @param {Node[]} voters */
export const margin = voters => readyOf(voters).length - quorum(voters.length);

/**
 * Sends a GET to one member. Returns undefined if it does not answer. The error `busy` says nothing about the member,
 * so it is thrown.
 * @param {string} path @param {Member} member @param {AbortSignal} signal
 */
export async function ask(path, member, signal) {
  try {
    return await get(path, {node: member.id}, signal);
  } catch (error) {
    if (!hasStatus(error, 404, 501, 503) || error.code === 'busy') throw error;
  }
}

/** @param {Member} member @param {AbortSignal} signal @returns {Promise<Report | undefined>} */
async function loadReport(member, signal) {
  const status = await ask('status', member, signal);
  return status && {status, reads: (await ask('tiers', member, signal))?.reads.recent[0], takenMs: Date.now()};
}

/** @param {Member} member @param {Status | undefined} status @returns {Trouble | undefined} */
function troubleOf(member, status) {
  const {lastContactMs, tooFarBehind} = member;
  const heard = (lastContactMs ?? Infinity) < SILENCE_MS_MAX;
  if (!status && !heard) return {label: 'No response', detail: 'does not respond', silent: true};
  if (tooFarBehind) return {label: 'Catching up', detail: 'receives a full copy of the data'};
  if (status?.not_ready?.reason === 'catching_up') return {label: 'Catching up', detail: 'is catching up'};
  if (status?.not_ready) return {label: 'Not ready', detail: `is not ready: ${status.not_ready.message}`};
}

/**
 * Loads all members with their status. A node that does not respond keeps its last report.
 * @param {Node[]} before @param {AbortSignal} signal
 */
export async function loadNodes(before, signal) {
  /** @type {Member[]} */
  const known = (await get('members', {}, signal)).members.filter((/** @type {Member} */ {id}) => id);
  const self = await get('status', {}, signal);
  const fresh = await Promise.all(known.map(member => loadReport(member, signal)));
  const leader = known.find((_, i) => fresh[i]?.status.role === 'leader');
  /** @type {Member[] | undefined} */
  const progress = leader && (await ask('members', leader, signal))?.members;
  if (progress?.some(({id}) => id === self.id)) sessionStorage.removeItem('removed');
  if (self.not_ready?.reason === 'removed' || sessionStorage.getItem('removed')) {
    const others = known.filter(({id}) => id !== self.id).map(({httpAddr}) => httpAddr);
    throw new Removed(`This node is no member. Open the console on one of these: ${others.join(', ')}.`);
  }
  return known.map((own, i) => {
    const member = progress?.find(({id}) => id === own.id) ?? own;
    const report = fresh[i] ?? before.find(({id}) => id === own.id)?.report;
    return {...member, report, stale: !fresh[i], servesPage: own.id === self.id,
      trouble: troubleOf(member, fresh[i]?.status)};
  }).sort((a, b) => a.id.localeCompare(b.id, 'en', {numeric: true}));
}

/**
 * Returns warnings that can apply even to a ready node: differing data, and clock skew.
 * @param {Node} node
 */
function doubtsOf({id, report, stale}) {
  if (stale || !report) return '';
  const {clock_skew_ms: skew = 0, state_differs: differs} = report.status;
  const clock = `The clock of ${id} is ${duration(Math.abs(skew))} ${skew < 0 ? 'behind' : 'ahead'}. `;
  const data = `The data of ${id} differs from that of most nodes. `;
  return (differs ? data : '') + (Math.abs(skew) > SKEW_MS_MAX ? clock : '');
}

/** @param {Node[]} nodes @returns {[string, 'good' | 'care', string]} the start, and the tone and text of the rest */
function verdict(nodes) {
  const voters = votersOf(nodes);
  const responding = voters.filter(node => !node.trouble?.silent);
  const leader = voters.find(node => node.leader);
  const statuses = nodes.flatMap(({report, stale}) => report && !stale ? [report.status] : []);
  const other = statuses.find(status => status.other_cluster)?.other_cluster;
  if (other) return ['Writes are not safe: ', 'care', `another cluster of the same origin runs at ${other.address}`];
  if (statuses.some(status => status.state_differs)) return ['Writes are not safe: ', 'care', 'the nodes disagree'];
  // From here, a node that is cut off looks the same as a majority that is down.
  if (responding.length < quorum(voters.length)) {
    return ['This node ', 'care', `cannot reach ${voters.length - responding.length} of ${voters.length} voters`];
  }
  if (!leader) return ['Writes wait: ', 'care', 'this node knows no leader'];
  if (leader.stale) return ['This node knows a leader, but ', 'care', 'has no report from it'];
  if (leader.report?.status.raft.no_space) return ['Writes have stopped: ', 'care', 'the leader\'s disk is full'];
  if (margin(voters) > 0) return ['Writes survive ', 'good', `the failure of ${plural(margin(voters), 'node')}`];
  const more = readyOf(voters).length < voters.length ? 'more ' : '';
  return ['Writes go on, but ', 'care', `one ${more}failure would stop them`];
}

/** @param {Node[]} nodes */
export function finding(nodes) {
  const [start, tone, rest] = verdict(nodes);
  const troubles = nodes.map(({id, trouble}) => trouble ? `${id} ${trouble.detail}. ` : '').join('');
  const calm = votersOf(nodes).length < 3 ? 'It takes three voters to survive a failure.'
    : `All ${nodes.length} nodes are ready.`;
  const outlook = !nodes.some(node => node.leader) && 'Unless the others have a leader, all writes have stopped. ';
  const doubts = nodes.map(doubtsOf).join('');
  const quotas = nodes.find(node => node.leader && !node.stale)?.report?.status.quotas;
  return [h('h1', null, start, h(`em.${tone}`, null, rest)), h('p', null, outlook, doubts, troubles || calm),
    quotaWarnings(quotas)];
}
