// Users and their API tokens.
import {randomHex} from '../bytes.js';
import {dialog} from '../dialog.js';
import {h} from '../dom.js';
import {duration, plural} from '../format.js';
import {empty} from '../panel.js';
import {session} from '../session.js';
import {command, labeled, table, visible, warning} from '../widgets.js';
import {rowAction} from './lead.js';
import {ANONYMOUS, change, checkboxes, nameField, nameOf, pathOf, remove, save, tags} from './rights.js';

/**
 * @typedef {{id: string, label?: string, expires_ms?: number}} Token
 * @typedef {{name: string, roles: string[], password: boolean, tokens: Token[], issuer?: string}} User
 * @typedef {import('../access.js').Access} Access
 */

const DROP_PASSWORD = 'Remove the password';
const DAY_MS = 24 * 3600 * 1000;
const TOKEN_DAYS = [1, 7, 30, 90, 365];

/** @param {Access} access @param {User} [user] */
export const editUser = ({roles, enabled}, user) => dialog(user ? 'Edit user' : 'Add a user', [
  nameField(user),
  labeled(user?.password ? 'Password (leave empty to keep it)' : 'Password (optional)',
    h('input', {name: 'password', type: 'password', autocomplete: 'new-password'})),
  user?.password && checkboxes('drop', [DROP_PASSWORD], []),
  h('fieldset', null, h('legend', null, 'Roles'), checkboxes('role', roles.map(({name}) => name), user?.roles ?? [])),
  !enabled && warning('The first administrator turns on the checks for all clients. Give that user a password.'),
], {
  action: 'Save',
  submit(fields) {
    if (fields.has('drop') && fields.get('password')) throw new Error('type a new password or remove it, not both');
    const password = fields.has('drop') ? null : fields.get('password') || undefined;
    const chosen = fields.getAll('role').map(String);
    const opened = nameOf(user, fields) === ANONYMOUS ? chosen.filter(role => !user?.roles.includes(role)) : [];
    return save('users', user, fields, {roles: chosen, password},
      opened.map(role => `Everybody who can reach the cluster gets the role “${role}”, without signing in.`));
  },
});

/** @param {Access} access */
export function addToken(access) {
  const users = access.users.filter(({issuer}) => !issuer);
  if (!users.length) return dialog('Create a token', h('p', null, 'A token belongs to a user. Add a user first.'));
  return dialog('Create a token', [
    labeled('User', h('select', {name: 'user', required: true},
      h('option', {value: ''}, 'Choose…'), users.map(({name}) => h('option', {value: name}, name)))),
    labeled('Label (optional)', h('input', {name: 'label', autocomplete: 'off'})),
    labeled('Expires', h('select', {name: 'ttl_ms'}, h('option', {value: ''}, 'Never'),
      TOKEN_DAYS.map(days => h('option', {value: days * DAY_MS}, `In ${plural(days, 'day')}`)))),
  ], {
    action: 'Create',
    async submit(fields) {
      const path = `${pathOf('users', String(fields.get('user')))}/tokens`;
      const label = String(fields.get('label')).trim() || undefined;
      // No node stores a secret. So the page makes it, or a lost response would leave a token that nobody knows.
      const body = {label, ttl_ms: Number(fields.get('ttl_ms')) || undefined, secret: `tkv_${randomHex(32)}`};
      const {token} = await change('Created a token', 'POST', path, {body});
      await dialog('The new token', [command(token), warning('Copy it now. It is shown only once.')]);
    },
  });
}

/** Says how a user signs in. @param {User} user */
function waysOf({name, password, tokens, issuer}) {
  if (issuer) return ['issuer ', visible(issuer)];
  const ways = [password && 'password', tokens.length && plural(tokens.length, 'token')].filter(Boolean);
  return ways.join(', ') || h('span.muted', null, name === ANONYMOUS ? 'applies to everybody' : 'certificate only');
}

/** @param {Access} access @param {(name: string) => boolean} matches @param {() => unknown} changed */
export function userTable(access, matches, changed) {
  if (!access.users.length) return empty('There are no users.', 'tierkv user add root --role root');
  const users = access.users.filter(({name}) => matches(name));
  return table(['Name', 'Roles', 'Signs in with', '~Actions'], users.map(user => {
    const {name, issuer} = user;
    const effect = issuer ? 'The user\'s sessions and watches end at once. The issuer may sign the user in again.'
      : 'The user\'s tokens, sessions and watches end at once.';
    return [
      [h('b', null, visible(name)), name === session.identity?.user && h('span.muted', null, ' (you)')],
      tags(user.roles),
      waysOf(user),
      // A user of an issuer has no password, and gets its roles from trusts.
      [!issuer && rowAction('Edit', name, () => editUser(access, user).then(changed)),
        rowAction('Delete', name, () => remove('user', name, effect, () => pathOf('users', name)).then(changed))],
    ];
  }), users.map(({name}) => name));
}

/** @param {Access} access @param {(name: string) => boolean} matches @param {() => unknown} changed */
export function tokenTable({users}, matches, changed) {
  const all = users.flatMap(({name, tokens}) => tokens.map(token => ({name, label: '', ...token})));
  if (!all.length) return empty('There are no API tokens.', 'tierkv user token NAME');
  const tokens = all.filter(({name, label}) => matches(name) || matches(label));
  return table(['User', 'Label', 'ID', '~Actions'], tokens.map(({name, label, id, expires_ms}) => [
    visible(name),
    [visible(label), expires_ms && h('span.muted', null, ` expires in ${duration(expires_ms - Date.now())}`)],
    h('code', null, id),
    rowAction('Delete', label || id, () => remove('token', `${name}: ${label || id}`,
      'Clients that use it are refused at once.', () => `${pathOf('users', name)}/tokens/${id}`).then(changed)),
  ]), tokens.map(({id}) => id));
}
