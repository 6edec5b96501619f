// Lists and edits roles. A grant gives a role rights on some keys or services.
import {field, fieldOf, isPrefix, sizeOf, toBinary} from '../bytes.js';
import {dialog} from '../dialog.js';
import {h} from '../dom.js';
import {count, plural} from '../format.js';
import {icon, table, visible} from '../widgets.js';
import {rowAction} from './lead.js';
import {ANONYMOUS, checkboxes, nameField, none, pathOf, remove, save, tags} from './rights.js';

/**
 * @typedef {{allow: string[]} & Record<string, unknown>} Grant
 * @typedef {{issuer: string, claims: Record<string, string>, disabled?: string}} Trust
 * @typedef {{name: string, allow: string[], grants: Grant[], trusts?: Trust[]}} Role
 * @typedef {import('../access.js').Access} Access
 */

const ON_KEYS = ['read', 'write', 'watch', 'lock'];
const ON_PREFIX = [...ON_KEYS, 'schema'];
const ON_SERVICES = ['read', 'write'];
const NAME_BYTES_MAX = 2048;

/**
 * What a grant can apply to. A kind with `emptyOf` is that kind with an empty name.
 * @type {Record<string, {title: string, rights: string[], emptyOf?: string}>}
 */
const KINDS = {
  prefix: {title: 'Prefix', rights: ON_PREFIX},
  key: {title: 'Key', rights: ON_KEYS},
  from: {title: 'Range', rights: ON_KEYS},
  all_keys: {title: 'All keys', rights: ON_PREFIX, emptyOf: 'prefix'},
  service_prefix: {title: 'Service prefix', rights: ON_SERVICES},
  service: {title: 'Service', rights: ON_SERVICES},
  all_services: {title: 'All services', rights: ON_SERVICES, emptyOf: 'service_prefix'},
};

/** @param {Grant} grant */
function rangeOf(grant) {
  const kind = Object.keys(KINDS).find(name => name in grant || `${name}_base64` in grant) ?? 'prefix';
  const [start, end] = [fieldOf(grant, kind), fieldOf(grant, 'to')];
  const all = kind.startsWith('service') ? 'all_services' : 'all_keys';
  return {kind: start || end ? kind : all, start, end};
}

/**
 * Says what is wrong with a grant, if anything.
 * @param {ReturnType<rangeOf>} range @param {string[]} allow
 */
function faultOf({kind, start, end}, allow) {
  const hasEnd = kind === 'from' && end !== '';
  if (!KINDS[kind].emptyOf && !start && !hasEnd) {
    return `is blank. Fill it in, or choose “${kind.startsWith('service') ? 'All services' : 'All keys'}”`;
  }
  if (hasEnd && toBinary(end) <= toBinary(start)) return 'must end after its start';
  if (sizeOf(start) > NAME_BYTES_MAX) return `has a name of more than ${count(NAME_BYTES_MAX)} bytes`;
  if (!allow.length) return 'needs at least one right';
  return allow.includes('schema') && !allow.includes('read') ? 'needs “read” together with “schema”' : '';
}

/** Says how a grant may differ from what the user means, if so. @param {Grant} grant */
function doubtOf(grant) {
  const {kind, start, end} = rangeOf(grant);
  const subject = `The ${KINDS[kind].title.toLowerCase()} “${start}”`;
  if ([start, end].some(name => name !== name.trim())) return `${subject} has a blank at an end, which counts.`;
  if (start.includes('*')) return `${subject} is no pattern: it matches only a real “*”.`;
  if (kind === 'key' && start.endsWith('/')) return `${subject} is only one key. For the folder, choose “Prefix”.`;
  if (!kind.endsWith('prefix') || isPrefix(start)) return '';
  return `${subject} also opens longer names, such as “${start}2”. `
    + (kind === 'prefix' ? `For the folder, write “${start}/”.` : 'For one service, choose “Service”.');
}

/** Each right of a role on each range, as a text. @param {Omit<Role, 'name'>} role */
const rightsOf = ({allow, grants}) =>
  [...allow, ...grants.flatMap(grant => grant.allow.map(right => right + JSON.stringify(rangeOf(grant))))];

/**
 * Returns the doubts about what a change adds to a role.
 * @param {Access} access @param {Role | undefined} before @param {Omit<Role, 'name'>} after
 */
function doubtsOf({users}, before, after) {
  const held = new Set(before && rightsOf(before));
  /** @param {Omit<Role, 'name'>} part */
  const adds = part => rightsOf(part).some(right => !held.has(right));
  const isPublic = before && users.some(({name, roles}) => name === ANONYMOUS && roles.includes(before.name));
  return [
    ...after.grants.filter(grant => adds({allow: [], grants: [grant]})).map(doubtOf),
    isPublic && adds(after) ? 'Everybody gets the new rights without signing in: anonymous has this role.' : '',
  ].filter(Boolean);
}

/** @param {Grant} grant */
function describe(grant) {
  const {kind, start, end} = rangeOf(grant);
  /** @param {string} text */
  const name = text => h('code', null, visible(text));
  const {title, emptyOf} = KINDS[kind];
  const range = [title.toLowerCase(), !emptyOf && [' ', name(start)],
    kind === 'from' && [' to ', end ? name(end) : 'the end']];
  return h('div.row', null, tags(grant.allow), h('span', null, 'on ', range));
}

/** @param {Trust} trust */
const describeTrust = ({issuer, claims, disabled}) => h('div.trust.muted.small', null,
  'trusts ', visible(issuer), ' with',
  Object.entries(claims).map(([name, value]) => [' ', h('code', null, visible(`${name}=${value}`))]),
  disabled && [' ', h('b', null, 'Disabled:'), ` ${disabled}`]);

/**
 * Returns the form for one grant. An `input` drops line breaks, so its text is used only once the user types.
 * @param {ReturnType<rangeOf>} range @param {string[]} allow
 */
function grantEditor(range, allow) {
  /** @param {keyof range} part @param {string} label */
  const bind = (part, label) => ({
    'aria-label': label,
    /** @param {{target: HTMLInputElement}} event */
    input({target}) {
      range[part] = target.value;
      fitToKind();
    },
  });
  const start = h('input.key', {...bind('start', 'Applies to'), value: range.start});
  const end = h('input.key', {...bind('end', 'End, not included'), value: range.end, placeholder: 'the end'});
  const rights = checkboxes('right', ON_PREFIX, allow);
  const boxes = [...rights.querySelectorAll('input')];
  function fitToKind() {
    start.hidden = Boolean(KINDS[range.kind].emptyOf);
    end.hidden = range.kind !== 'from';
    for (const box of boxes) {
      box.disabled = !KINDS[range.kind].rights.includes(box.value);
      box.checked &&= !box.disabled;
    }
  }
  function drop() {
    element.closest('fieldset')?.querySelector('button')?.focus();
    element.remove();
  }
  const element = h('div.grant', {role: 'group', 'aria-label': 'Grant'},
    h('select', bind('kind', 'Kind'),
      Object.entries(KINDS).map(([value, {title}]) => h('option', {value, selected: value === range.kind}, title))),
    start, end, rights,
    h('button.plain', {'aria-label': 'Remove this grant', click: drop}, icon('close')));
  /** Returns the grant, or throws what is wrong with it. @param {number} number its place in the dialog */
  function value(number) {
    const chosen = boxes.filter(box => box.checked).map(box => box.value);
    const fault = faultOf(range, chosen);
    if (fault) throw new Error(`grant ${number} ${fault}`);
    const {emptyOf} = KINDS[range.kind];
    return {
      ...emptyOf ? field(emptyOf, '') : field(range.kind, range.start),
      ...range.kind === 'from' && range.end && field('to', range.end),
      allow: chosen,
    };
  }
  fitToKind();
  return {element, value};
}

/** @param {Access} access @param {Role} [role] */
export function editRole(access, role) {
  const editors = role?.grants.map(grant => grantEditor(rangeOf(grant), grant.allow)) ?? [];
  function add() {
    const editor = grantEditor({kind: 'prefix', start: '', end: ''}, ['read']);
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
    submit(fields) {
      const body = {
        allow: fields.getAll('allow').map(String),
        grants: editors.filter(({element}) => element.isConnected).map(({value}, i) => value(i + 1)),
      };
      return save('roles', role, fields, body, doubtsOf(access, role, body));
    },
  });
}

/** @param {Access} access @param {(name: string) => boolean} matches @param {() => unknown} changed */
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
        rowAction('Edit', name, () => editRole(access, role).then(changed)),
        rowAction('Delete', name, () => remove('role', name, `${plural(users, 'user')} will lose its rights at once.`,
          () => pathOf('roles', name)).then(changed)),
      ],
    ];
  }), roles.map(({name}) => name));
}
