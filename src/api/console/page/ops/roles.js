// Lists and edits roles. A grant gives a role rights on some keys or services.
import {field, fieldOf} from '../bytes.js';
import {dialog} from '../dialog.js';
import {h} from '../dom.js';
import {count, plural} from '../format.js';
import {icon, table, visible} from '../widgets.js';
import {rowAction} from './lead.js';
import {checkboxes, nameField, none, pathOf, remove, save, tags} from './rights.js';

/**
 * @typedef {{allow: string[]} & Record<string, unknown>} Grant
 * @typedef {{issuer: string, claims: Record<string, string>, disabled?: string}} Trust
 * @typedef {{name: string, allow: string[], grants: Grant[], trusts?: Trust[]}} Role
 */

/** @type {Record<string, string>} */
const KINDS = {prefix: 'Prefix', key: 'Key', from: 'Range', service_prefix: 'Service prefix', service: 'Service'};

/** @param {Grant} grant */
function rangeOf(grant) {
  const kind = Object.keys(KINDS).find(name => name in grant || `${name}_base64` in grant) ?? 'prefix';
  return {kind, start: fieldOf(grant, kind), end: fieldOf(grant, 'to')};
}

/** @param {Grant} grant */
function describe(grant) {
  const {kind, start, end} = rangeOf(grant);
  /** @param {string} text */
  const name = text => h('code', null, visible(text));
  const range = start || end
    ? [`${KINDS[kind].toLowerCase()} `, name(start), kind === 'from' && [' to ', end ? name(end) : 'the end']]
    : kind.startsWith('service') ? 'all services' : 'all keys';
  return h('div.row', null, tags(grant.allow), h('span', null, 'on ', range));
}

/** @param {Trust} trust */
const describeTrust = ({issuer, claims, disabled}) => h('div.trust.muted.small', null,
  'trusts ', visible(issuer), ' with',
  Object.entries(claims).map(([name, value]) => [' ', h('code', null, visible(`${name}=${value}`))]),
  disabled && [' ', h('b', null, 'Disabled:'), ` ${disabled}`]);

/**
 * Returns the form for one grant. An `input` drops line breaks, so its text is used only once the user types.
 * @param {Grant} grant
 */
function grantEditor(grant) {
  const range = rangeOf(grant);
  /** @param {keyof range} part @param {string} label */
  const bind = (part, label) => ({
    'aria-label': label,
    /** @param {{target: HTMLInputElement}} event */
    input({target}) {
      range[part] = target.value;
      end.hidden = range.kind !== 'from';
    },
  });
  /** @type {HTMLInputElement} */
  const end = h('input.key',
    {...bind('end', 'End, not included'), value: range.end, placeholder: 'the end', hidden: range.kind !== 'from'});
  const rights = checkboxes('right', ['read', 'write', 'watch', 'lock', 'schema'], grant.allow);
  function drop() {
    element.closest('fieldset')?.querySelector('button')?.focus();
    element.remove();
  }
  const element = h('div.grant', {role: 'group', 'aria-label': 'Grant'},
    h('select', bind('kind', 'Kind'),
      Object.entries(KINDS).map(([value, name]) => h('option', {value, selected: value === range.kind}, name))),
    h('input.key', {...bind('start', 'Applies to'), value: range.start, placeholder: 'everything'}), end, rights,
    h('button.plain', {'aria-label': 'Remove this grant', click: drop}, icon('close')));
  const value = () => ({
    ...field(range.kind, range.start),
    ...range.kind === 'from' && range.end && field('to', range.end),
    allow: [...rights.querySelectorAll('input')].filter(box => box.checked).map(box => box.value),
  });
  return {element, value};
}

/** @param {Role} [role] */
export function editRole(role) {
  const editors = role?.grants.map(grantEditor) ?? [];
  function add() {
    const editor = grantEditor({allow: ['read']});
    editors.push(editor);
    grants.append(editor.element);
    editor.element.querySelector('input')?.focus();
  }
  const grants = h('fieldset', null, h('legend', null, 'Rights on keys and services'),
    h('button', {click: add}, icon('plus'), 'Add a grant'), editors.map(({element}) => element));
  return dialog(role ? 'Edit role' : 'Add a role', [
    nameField(role),
    h('fieldset', null, h('legend', null, 'Rights on the cluster'),
      checkboxes('allow', ['monitor', 'join', 'admin'], role?.allow ?? []),
      h('p.muted.small', null,
        '“monitor” shows status and tiers. “join” adds nodes, which receive all data. “admin” allows everything.')),
    grants,
  ], {
    action: 'Save',
    wide: true,
    submit: fields => save('roles', role, fields, {
      allow: fields.getAll('allow'),
      grants: editors.filter(({element}) => element.isConnected).map(({value}) => value()),
    }),
  });
}

/**
 * @param {import('../access.js').Access} access @param {(name: string) => boolean} matches
 * @param {() => unknown} changed
 */
export function roleTable(access, matches, changed) {
  const roles = access.roles.filter(({name}) => matches(name));
  return table(['Name', 'On the cluster', 'On keys and services', '>Users', '~Actions'], roles.map(role => {
    const {name, allow, grants, trusts = []} = role;
    const users = access.users.filter(user => user.roles.includes(name)).length;
    return [
      [h('b', null, visible(name)), trusts.map(describeTrust)],
      tags(allow),
      allow.includes('admin') ? 'everything' : grants.length ? grants.map(describe) : none(),
      count(users),
      name === 'root' ? h('span.muted', null, 'built in') : [
        rowAction('Edit', name, () => editRole(role).then(changed)),
        rowAction('Delete', name, () => remove('role', name, `${plural(users, 'user')} will lose its rights at once.`,
          () => pathOf('roles', name)).then(changed)),
      ],
    ];
  }), roles.map(({name}) => name));
}
