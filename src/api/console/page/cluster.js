// The Cluster screen: whether writes are safe, the members, the leader's last hour, events, locks and leases.
import {get} from './api.js';
import {h, update} from './dom.js';
import {micros, short} from './format.js';
import {findingList, summary} from './ops/findings.js';
import {hourCard, hourSource} from './ops/hour.js';
import {lead} from './ops/lead.js';
import {lockCards} from './ops/locks.js';
import {changeMember, showBackup, showJoin, transfer} from './ops/members.js';
import {nodeChoice} from './ops/node_choice.js';
import {nodeGroups} from './ops/nodes.js';
import {ask, loadRoster, Removed, withoutLeader} from './ops/roster.js';
import {panel, Source} from './panel.js';
import {may, onSession, session, setSession} from './session.js';
import {card, icon, table, time} from './widgets.js';

/** @typedef {import('./ops/hour.js').NodeEvent & {node: string}} Event */

const NODES_EVERY_MS = 2000;
const EVENTS_EVERY_MS = 10000;
const ECHO_MS_MAX = 5000;
const LINE_KINDS = ['ink', 'dashed', 'dotted'];

/**
 * Whether `event` duplicates another node's event. Every node reports elections and member changes.
 * @param {Event} event @param {Event} earlier
 */
function echoes({type, message, node, time_ms}, earlier) {
  return message === earlier.message && node !== earlier.node
    && (type === 'election' || type === 'member' && time_ms - earlier.time_ms < ECHO_MS_MAX);
}

/** Merges the events of the nodes that answer, newest first. @param {AbortSignal} signal */
async function loadEvents(signal) {
  /** @type {{members: import('./ops/roster.js').Member[]}} */
  const {members} = await get('members', {}, signal);
  /** @type {({events: import('./ops/hour.js').NodeEvent[]} | undefined)[]} */
  const reports = await Promise.all(members.map(member => ask('status/events', member, signal)));
  return reports.flatMap((report, i) => report?.events.map(event => ({...event, node: members[i].id})) ?? [])
    .sort((a, b) => b.time_ms - a.time_ms)
    .filter((event, i, all) => !all.some((other, j) => j > i && echoes(event, other)));
}

/** @param {Event[]} events */
const eventTable = events => table(['Time', 'Seen by', 'What happened'],
  events.map(({time_ms, node, message}) => [time(time_ms), node, message]),
  events.map(({time_ms, node}) => `${time_ms} ${node}`));

/** @param {AbortSignal} signal */
function lastHour(signal) {
  const {whose} = nodeChoice(signal, () => void hour.refresh(), '');
  /** @type {ReturnType<typeof hourSource>} */
  const hour = hourSource(signal, whose);
  return [
    hourCard('third', 'Writes a second', hour, {
      layers: () => [{name: 'whole cluster', kind: 'ink', of: step => step.writes}],
      format: short,
    }),
    hourCard('third', 'Write latency on the leader', hour, {
      layers: () => [
        {name: '99th percentile', kind: 'ink', of: step => step.write_p99_us},
        {name: 'median', kind: 'dashed', of: step => step.write_p50_us},
      ],
      format: micros,
    }),
    hourCard('third', 'Log entries behind', hour, {
      layers: steps => [...new Set(steps.flatMap(step => Object.keys(step.lag ?? {})))].sort()
        .map((name, i) => ({name, kind: LINE_KINDS[i] ?? 'other', of: step => step.lag?.[name]})),
      format: short,
    }),
  ];
}

/**
 * Returns the heading after a failed load. The previous verdict could be falsely reassuring.
 * @param {Error} error
 */
const noFinding = error =>
  h('h1', null, error instanceof Removed ? 'This node was removed' : 'The state of the cluster is unknown');

/** @param {AbortSignal} signal */
export default function cluster(signal) {
  /** @type {Source<import('./ops/roster.js').Roster>} */
  const roster = new Source(signal, signal => loadRoster(roster.data?.nodes ?? [], signal), NODES_EVERY_MS);
  const events = new Source(signal, loadEvents, EVENTS_EVERY_MS);
  const changed = () => Promise.all([roster.refresh(), events.refresh()]);
  const tools = h('div.tools');
  onSession(['leaderless'], signal, () => roster.redraw());
  roster.subscribe(() => {
    if (session.leaderless) roster.data &&= withoutLeader(roster.data);
    if (roster.error) setSession('health', undefined);
    else if (roster.data) setSession('health', roster.data.health);
    const nodes = roster.data?.nodes;
    update(tools, nodes && [
      h('button', {click: () => showBackup(nodes)}, 'Back up…'),
      may('admin') && h('button', {click: () => transfer(nodes).then(changed)}, 'Transfer leadership…'),
      h('button', {click: () => showJoin(nodes)}, icon('plus'), 'Add a node…'),
    ]);
  });
  return h('main.page.ops', null,
    lead('Cluster', roster, ({health}) => roster.error ? noFinding(roster.error) : summary(health), tools),
    panel(roster, 'monitor', data => [
      findingList(data.health.findings),
      nodeGroups(data, (action, node) => changeMember(action, node, roster).then(changed)),
    ]),
    lastHour(signal),
    card('half.listing.events', 'Events', null, panel(events, 'monitor', eventTable)),
    lockCards(signal));
}
