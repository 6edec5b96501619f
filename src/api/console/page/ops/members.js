// The dialogs that change the members. Each first names its effect on the majority, and the findings that speak
// against it. None forces a change.
import {write} from '../api.js';
import {segment, shellQuote} from '../bytes.js';
import {dialog} from '../dialog.js';
import {h} from '../dom.js';
import {plural} from '../format.js';
import {panel} from '../panel.js';
import {announce, command, labeled, success, warning} from '../widgets.js';
import {findingList} from './findings.js';
import {noteRemoval, quorum, votersOf} from './roster.js';

/** @typedef {import('./roster.js').Node} Node */
/** @typedef {import('./roster.js').Roster} Roster */
/** @typedef {keyof CHANGES} Action */

const TLS_FLAGS = ' --tls-certificate NAME.pem --tls-key NAME.key --tls-authority ca.pem';
/** Changes of the membership ignore an idempotency key, so they are not repeated. */
const ONCE = {patienceMs: 0};
const CHANGES = {
  Promote: {method: 'POST', path: '/promote', outcome: 'becomes a voter'},
  Demote: {method: 'POST', path: '/demote', outcome: 'becomes an observer: it keeps all data, but has no vote'},
  Remove: {method: 'DELETE', path: '', outcome: 'leaves the cluster, and stops serving clients'},
};

/** @param {Node[]} voters after the change */
function effect(voters) {
  if (!voters.length) return warning('No voter would be left, so the cluster will refuse this.');
  const needs = `A write then needs ${quorum(voters.length)} of ${plural(voters.length, 'voter')}.`;
  const margin = voters.filter(node => node.working).length - quorum(voters.length);
  if (margin > 0) return success(`${needs} Writes survive ${plural(margin, 'failure')}.`);
  return warning(needs, margin ? ' Too few of them work.' : ' One failure would stop all writes.');
}

/**
 * Returns the effect of a change, and the findings against it. A fault of the member that leaves is no objection.
 * @param {Action} action @param {string} id of the member @param {Roster} roster
 */
function outlook(action, id, {nodes, health}) {
  const joins = action === 'Promote';
  const objections = health.findings.filter(finding => finding.against_changes && (joins || finding.member !== id));
  return [
    h('p', null, effect(nodes.filter(node => node.id === id ? joins : node.role === 'voter'))),
    objections.length > 0 && h('h3.objections', null, 'Against this change'),
    findingList(objections),
  ];
}

/** @param {Action} action @param {Node} node @param {import('../panel.js').Source<Roster>} roster */
export function changeMember(action, node, roster) {
  const {method, path, outcome} = CHANGES[action];
  const others = votersOf(roster.data?.nodes ?? []).filter(({id}) => id !== node.id);
  const losesPage = action === 'Remove' && node.servesPage;
  return dialog(`${action} ${node.id}?`, [
    h('p', null, `${node.id} ${outcome}.`, node.leader && ' Another voter becomes the leader.'),
    losesPage && others.length > 0 && warning('This node serves this page. ',
      `Afterwards, open the console on ${others.map(({httpAddr}) => httpAddr).join(' or ')}.`),
    panel(roster, 'monitor', data => outlook(action, node.id, data)),
  ], {
    action,
    async submit() {
      await write(method, `members/${segment(node.id)}${path}`, ONCE).catch(error => {
        throw new Error(error.message.replace(/ \(force=true.*\)/, ''), {cause: error});
      });
      if (losesPage) noteRemoval();
      announce(success(`${action}d ${node.id}`));
    },
  });
}

/** @param {Node[]} nodes */
export function transfer(nodes) {
  const title = 'Transfer leadership';
  const candidates = votersOf(nodes).filter(node => node.working && !node.leader);
  if (!candidates.length) return dialog(title, warning('No other voter is ready to lead.'));
  return dialog(title, [
    h('p', null, 'Writes wait for a moment. The voters and their majority stay the same.'),
    labeled('New leader', h('select', {name: 'id'}, candidates.map(({id}) => h('option', null, id)))),
  ], {
    action: 'Transfer',
    async submit(fields) {
      const {leader} = await write('POST', 'transfer', {...ONCE, body: Object.fromEntries(fields)});
      announce(success(`${leader} is the leader`));
    },
  });
}

/** @param {Node[]} nodes */
const hasTls = nodes => nodes.some(node => node.report?.status.certificate_expires_ms);
/** @param {Node[]} nodes */
const endpoints = nodes =>
  shellQuote(votersOf(nodes).map(node => (hasTls(nodes) ? 'https://' : '') + node.httpAddr).join());

/** @param {Node[]} nodes */
export const showBackup = nodes => dialog('Back up', [
  h('p', null, 'This stores the state of the cluster in one file, while writes go on. Run it as an administrator.'),
  command(`tierkv --endpoints ${endpoints(nodes)} backup today.tierkv`),
  h('p', null, 'To verify the file later:'),
  command('tierkv backup --check today.tierkv'),
]);

/** @param {Node[]} nodes */
export function showJoin(nodes) {
  const voters = votersOf(nodes).length + 1;
  const tls = hasTls(nodes);
  return dialog('Add a node', [
    tls && [h('p', null, 'Create its certificate:'), command('tierkv certificates node NAME HOST')],
    h('p', null, 'Run this on the new machine, with its NAME and HOST:'),
    command('tierkvd --data-dir /var/lib/tierkv --node-id NAME --http-listen HOST:8091 --raft-listen HOST:8089 '
      + `--join ${endpoints(nodes)}${tls ? TLS_FLAGS : ''}`),
    h('p', null, `The node receives the data, then votes. A write then needs ${quorum(voters)} of ${voters} voters. `,
      'With ', h('code', null, '--observer'), ' it gets no vote.'),
    !tls && h('p.muted', null, 'Without TLS, it needs ', h('code', null, '--insecure'), ' beyond loopback, and ',
      h('code', null, '--join-token-file'), ' if rights are checked.'),
  ]);
}
