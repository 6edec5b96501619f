// What the views of a key, of a folder and of the changes have in common.
import {url} from '../api.js';
import {fieldOf, shellQuote} from '../bytes.js';
import {h} from '../dom.js';
import {count} from '../format.js';
import {lazy} from '../lazy.js';
import {grantedFolders, link, mayWrite} from '../session.js';
import {attempt, time, visible} from '../widgets.js';
import {folderOf, foldersOf} from './store.js';

/**
 * Returns a maker of listeners that load a module first.
 * @template Module
 * @param {() => Promise<Module>} load
 */
const loading = load => (/** @type {(module: Module) => unknown} */ use) => attempt(async () => {
  const module = await load();
  // A second click may have opened a dialog while the module loaded.
  if (!document.querySelector('dialog')) await use(module);
});
export const act = loading(lazy(() => import('./actions.js')));
export const undoing = loading(lazy(() => import('./undo.js')));

/**
 * Returns the heading for a key or folder, with links to its parent folders.
 * @param {string} name
 */
export function title(name) {
  if (!name) return h('h1', null, 'All keys');
  const parent = folderOf(name.slice(0, -1));
  return h('h1.key', null, foldersOf(parent).map((folder, i, all) =>
    h('a', {href: link('keys', folder)}, visible(folder.slice(all[i - 1]?.length)))),
  visible(name.slice(parent.length)));
}

/**
 * Returns a curl command for the path. It refers to $TIERKV_TOKEN instead of showing the token.
 * @param {string} path encoded, and with its query
 */
export function curl(path) {
  return ['curl -H "tierkv-forward: true"',
    sessionStorage.getItem('token') && '-H "Authorization: Bearer $TIERKV_TOKEN"',
    /\/\.\.?([/?]|$)/.test(path) && '--path-as-is', shellQuote(url('') + path)].filter(Boolean).join(' ');
}

/** A command that makes a first key with this prefix, if the user may write one. @param {string} prefix */
export function firstWrite(prefix) {
  const key = [prefix, ...grantedFolders('write')].map(folder => `${folder}motd`)
    .find(one => one.startsWith(prefix) && mayWrite(one));
  return key && `tierkv put ${shellQuote(key)} hello`;
}

/** Who made a change, and when. `by` is only the client's claim. @param {import('./store.js').Version} version */
export function byline(version) {
  const {user, from, revision} = version;
  const by = fieldOf(version, 'by');
  return [
    h('b', {title: from}, visible(user ?? (from ? 'anonymous' : 'no user'))),
    by && h('span.muted.small', null, 'as ', visible(by)),
    version.time && h('span.muted.small', null, time(version.time, revision)),
  ];
}

/** How far back the history goes. @param {import('./store.js').Reach} reach */
export const since = ({oldest = 1, oldest_time}) =>
  ['since ', oldest_time ? time(oldest_time, oldest) : `revision ${count(oldest)}`];
