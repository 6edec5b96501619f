// The dialogs that change the members. Each names its effect on the majority first, and none forces a change.
import {request} from '../api.js';
import {segment, shellQuote} from '../bytes.js';
import {dialog} from '../dialog.js';
import {h} from '../dom.js';
import {plural} from '../format.js';
import {announce, command, labeled, success, warning} from '../widgets.js';
import {margin, noteRemoval, quorum, readyOf, votersOf} from './health.js';

/** @typedef {import('./health.js').Node} Node */

const TLS_FLAGS = ' --tls-certificate NAME.pem --tls-key NAME.key --tls-authority ca.pem';
const CHANGES = {
  Promote: {method: 'POST', path: '/promote', outcome: 'becomes a voter'},
  Demote: {method: 'POST', path: '/demote', outcome: 'becomes an observer: it keeps all data, but has no vote'},
  Remove: {method: 'DELETE', path: '', outcome: 'leaves the cluster, and stops serving clients'},
};

/** @param {Node[]} voters after the change */
function effect(voters) {
  if (!voters.length) return warning('No voter would be left, so the cluster will refuse this.');
  const needs = `A write then needs ${quorum(voters.length)} of ${plural(voters.length, 'voter')}.`;
  if (margin(voters) > 0) return success(`${needs} Writes survive ${plural(margin(voters), 'failure')}.`);
  return warning(needs, margin(voters) ? ' Too few of them are ready.' : ' One failure would stop all writes.');
}

/** @param {keyof CHANGES} action @param {Node} node @param {Node[]} nodes */
export function changeMember(action, node, nodes) {
  const {method, path, outcome} = CHANGES[action];
  const others = votersOf(nodes).filter(voter => voter !== node);
  const losesPage = action === 'Remove' && node.servesPage;
  return dialog(`${action} ${node.id}?`, [
    h('p', null, `${node.id} ${outcome}.`, node.leader && ' Another voter becomes the leader.'),
    losesPage && others.length > 0 && warning('This node serves this page. ',
      `Afterwards, open the console on ${others.map(({httpAddr}) => httpAddr).join(' or ')}.`),
    effect(action === 'Promote' ? [...others, node] : others),
  ], {
    action,
    async submit() {
      await request(method, `members/${segment(node.id)}${path}`).catch(error => {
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
  const candidates = readyOf(votersOf(nodes)).filter(node => !node.leader);
  if (!candidates.length) return dialog(title, warning('No other voter is ready to lead.'));
  return dialog(title, [
    h('p', null, 'Writes wait for a moment. The voters and their majority stay the same.'),
    labeled('New leader', h('select', {name: 'id'}, candidates.map(({id}) => h('option', null, id)))),
  ], {
    action: 'Transfer',
    async submit(fields) {
      const {leader} = await request('POST', 'transfer', {body: Object.fromEntries(fields)});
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
