// What the dialogs for users and for roles share.
import {get, write} from '../api.js';
import {segment} from '../bytes.js';
import {dialog} from '../dialog.js';
import {h} from '../dom.js';
import {announce, labeled, success, visible, warning} from '../widgets.js';

/** The user whose roles apply to everybody. */
export const ANONYMOUS = 'anonymous';

/** @param {'users' | 'roles'} kind @param {string} name */
export function pathOf(kind, name) {
  if (/^\.\.?$/.test(name)) throw new Error('a browser cannot send this name: use the command line');
  return `${kind}/${segment(name)}`;
}

/**
 * Sends a change, and tells whether it is in force everywhere.
 * @param {string} done @param {Parameters<typeof write>} call
 */
export async function change(done, ...call) {
  const response = await write(...call);
  announce(response.lagging ? warning(`${done}. Not yet confirmed by ${response.lagging.join(', ')}.`) : success(done));
  return response;
}

/** @param {{name: string} | undefined} before @param {FormData} fields */
export const nameOf = (before, fields) => before?.name ?? String(fields.get('name')).trim();

/**
 * Adds a user or a role, or replaces one unless somebody changed it while the dialog was open.
 * @param {'users' | 'roles'} kind @param {{name: string} | undefined} before @param {FormData} fields
 * @param {object} body @param {string[]} doubts about what the user means. They are asked first
 */
export async function save(kind, before, fields, body, doubts) {
  const name = nameOf(before, fields);
  if (!name) throw new Error('the name is blank');
  const path = pathOf(kind, name);
  const question = doubts.map(doubt => warning(visible(doubt)));
  if (doubts.length && !await dialog('Is this what you mean?', question, {action: 'Save anyway'})) {
    throw new Error('nothing was saved');
  }
  if (before && JSON.stringify(await get(path)) !== JSON.stringify(before)) {
    throw new Error('somebody else has just changed this. Cancel, and edit it again');
  }
  await change('Saved', 'PUT', path, {body, headers: before ? {} : {'if-none-match': '*'}});
}

/** @param {string} what @param {string} name @param {string} effect @param {() => string} path */
export const remove = (what, name, effect, path) => dialog(`Delete this ${what}?`,
  [h('b', null, visible(name)), warning(effect)],
  {action: 'Delete', submit: () => change(`Deleted the ${what}`, 'DELETE', path())});

/** @param {{name: string} | undefined} existing */
export const nameField = existing => existing ? h('b', null, visible(existing.name))
  : labeled('Name', h('input', {name: 'name', required: true, autocomplete: 'off', autocapitalize: 'none'}));

/** @param {string} name of the field @param {string[]} values @param {string[]} chosen */
export const checkboxes = (name, values, chosen) => h('div.choices', null, values.map(value =>
  h('label', null, h('input', {type: 'checkbox', name, value, checked: chosen.includes(value)}), visible(value))));

/** @param {string[]} names */
export const tags = names =>
  names.length ? h('span.tags', null, names.map(name => h('span.tag', null, visible(name)))) : none();

export const none = () => h('span.muted', null, 'none');
