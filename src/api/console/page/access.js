// The Access screen: users, their API tokens, and roles.
import {get} from './api.js';
import {h} from './dom.js';
import {plural} from './format.js';
import {lead} from './ops/lead.js';
import {ANONYMOUS} from './ops/rights.js';
import {editRole, roleTable} from './ops/roles.js';
import {addToken, editUser, tokenTable, userTable} from './ops/users.js';
import {panel, Source} from './panel.js';
import {may} from './session.js';
import {card, icon} from './widgets.js';

/**
 * @typedef {{users: import('./ops/users.js').User[], roles: import('./ops/roles.js').Role[], enabled: boolean}} Access
 */

const EVERY_MS = 10000;

/** @param {AbortSignal} signal @returns {Promise<Access>} */
async function load(signal) {
  const [{users}, {roles}, {enabled}] =
    await Promise.all(['users', 'roles', 'auth'].map(path => get(path, {}, signal)));
  return {users, roles, enabled};
}

/** @param {Access} access */
function finding({users, roles, enabled}) {
  const full = roles.filter(({allow}) => allow.includes('admin')).map(({name}) => name);
  const admins = users.filter(user => user.roles.some(role => full.includes(role))).length;
  if (enabled) {
    const isPublic = users.some(user => user.name === ANONYMOUS && user.roles.length);
    return [h('h1', null, `${plural(users.length, 'user has', 'users have')} access`),
      h('p', null, `${plural(admins, 'is an administrator', 'are administrators')}. Changes apply at once.`,
        isPublic && ' Everybody has the roles of the user anonymous, without signing in.')];
  }
  return [h('h1', null, 'Rights are ', h('em.care', null, 'not checked')), h('p', null, 'To turn on the checks, ',
    admins ? ['run ', h('code', null, 'tierkv auth enable'), '.'] : 'add a user with the role root.')];
}

/** @param {AbortSignal} signal */
export default function access(signal) {
  const source = new Source(signal, load, EVERY_MS);
  const changed = () => source.refresh();
  const filter = h('input',
    {type: 'search', 'aria-label': 'Filter by name', placeholder: 'Filter by name', input: () => source.redraw()});
  /** @param {string} name */
  const matches = name => name.toLowerCase().includes(filter.value.toLowerCase());
  /** @param {string} label @param {(access: Access) => Promise<unknown>} open */
  const adder = (label, open) =>
    may('admin') && h('button', {click: () => source.data && open(source.data).then(changed)}, icon('plus'), label);
  /** @param {typeof userTable} render */
  const list = render => panel(source, 'admin', data => render(data, matches, changed));
  return h('main.page.ops.access', null,
    lead('Access', source, finding, may('admin') && filter),
    card('half.listing', 'Users', adder('Add a user…', editUser), list(userTable)),
    card('half.listing', 'API tokens', adder('Create a token…', addToken), list(tokenTable)),
    card('listing', 'Roles', adder('Add a role…', editRole), list(roleTable)));
}
