// Loads the members of the cluster: the server's judgement of them, and the figures for their cards.
import {get, hasStatus} from '../api.js';

/**
 * @typedef {{id: string, httpAddr: string, role: string, version: string, leader: boolean,
 *   lag?: number, matchIndex?: number, lastContactMs?: number | null}} Member only the leader knows the last three
 * @typedef {{role: string, term: number, revision: number, uptime_ms: number, watchers: number,
 *   certificate_expires_ms?: number,
 *   disks: Record<string, {free_bytes: number, size_bytes: number} | undefined>}} Status
 * @typedef {{status: Status, reads?: import('./tiers.js').Reads, takenMs: number}} Report
 * @typedef {Member & {report?: Report, stale: boolean, servesPage: boolean, working: boolean}} Node
 * @typedef {{nodes: Node[], health: import('./findings.js').Health}} Roster
 */

/** The node that serves the page is no member, so it knows nothing of the cluster. */
export class Removed extends Error {}

/** A removed node may never hear of its removal, so the page remembers it. */
export const noteRemoval = () => sessionStorage.setItem('removed', 'true');

/** @param {number} voters */
export const quorum = voters => Math.floor(voters / 2) + 1;
/** @param {Node[]} nodes */
export const votersOf = nodes => nodes.filter(node => node.role === 'voter');

/**
 * Takes the leader out of a roster. Every response tells that the leader is gone, but a new roster takes seconds: it
 * waits for the silent members.
 * @param {Roster} roster @returns {Roster}
 */
export const withoutLeader = ({nodes, health}) => ({
  nodes: nodes.map(node => ({...node, leader: false, lag: undefined})),
  health: {...health, leader: null, writes_safe: false},
});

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

/**
 * A node that does not respond keeps its last report.
 * @param {Node[]} before @param {AbortSignal} signal @returns {Promise<Roster>}
 */
export async function loadRoster(before, signal) {
  /** @type {{members: Member[]}} */
  const {members} = await get('members', {}, signal).catch(error => {
    // A node that is being removed lists no members.
    if (error.status === 503 && before.length && sessionStorage.getItem('removed')) return {members: before};
    throw error;
  });
  const known = members.filter(({id}) => id);
  const self = await get('status', {}, signal);
  /** @type {[Roster['health'], (Report | undefined)[]]} */
  const [health, fresh] = await Promise.all([
    get('status/health', {}, signal),
    Promise.all(known.map(member => loadReport(member, signal))),
  ]);
  const leader = known.find((_, i) => fresh[i]?.status.role === 'leader');
  /** @type {Member[] | undefined} */
  const progress = leader && (await ask('members', leader, signal))?.members;
  if (progress?.some(({id}) => id === self.id)) sessionStorage.removeItem('removed');
  if (self.not_ready?.reason === 'removed' || sessionStorage.getItem('removed')) {
    const others = known.filter(({id}) => id !== self.id).map(({httpAddr}) => httpAddr);
    throw new Removed(`This node is no member. Open the console on one of these: ${others.join(', ')}.`);
  }
  const nodes = known.map((own, i) => ({
    ...progress?.find(({id}) => id === own.id) ?? own,
    report: fresh[i] ?? before.find(({id}) => id === own.id)?.report,
    stale: !fresh[i],
    servesPage: own.id === self.id,
    working: health.members.some(({id, working}) => id === own.id && working),
  }));
  return {nodes: nodes.sort((a, b) => a.id.localeCompare(b.id, 'en', {numeric: true})), health};
}
