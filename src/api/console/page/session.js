// What all screens share: who the user is, what is known of the cluster, and where in the console we are.
import {decode, encode, fieldOf, toBinary} from './bytes.js';

/**
 * @typedef {{user: string, by: string, roles: string[], checked: boolean, datacenter?: string, allow?: string[],
 *   issuer?: string, grants?: ({allow: string[]} & Record<string, any>)[]}} Identity the response of /whoami
 */

export const session = {
  /** @type {Identity | undefined} */
  identity: undefined,
  /** The node has refused our credentials. */
  refused: false,
  /** The user has signed out. This page stores nothing any more. */
  ended: false,
  /** The server's last judgement of the cluster. @type {import('./ops/findings.js').Health | undefined} */
  health: undefined,
  leaderless: false,
  unreachable: false,
  paused: false,
};

const FOLDERS_NAMED_MAX = 5;

const changes = new EventTarget();

/** @template {keyof session} Name @param {Name} name @param {session[Name]} value */
export function setSession(name, value) {
  if (session[name] === value) return;
  session[name] = value;
  changes.dispatchEvent(new Event(name));
}

/** @param {(keyof session)[]} names @param {AbortSignal} signal @param {() => unknown} listener */
export function onSession(names, signal, listener) {
  for (const name of names) changes.addEventListener(name, () => listener(), {signal});
}

/** Whether the user has a right on the cluster. Only a hint: the server decides. @param {string} right */
export function may(right) {
  const {checked, allow = []} = session.identity ?? {checked: true};
  return !checked || allow.includes('admin') || allow.includes(right);
}

/**
 * Whether a user has a right on a key. Only a hint: the server decides.
 * @param {Identity | undefined} identity @param {string} right @param {string} key
 */
export function allows(identity, right, key) {
  const {checked, allow = [], grants = []} = identity ?? {checked: true};
  const name = toBinary(key);
  return !checked || allow.includes('admin') || grants.some(grant => {
    const [exact, prefix, from, to] = ['key', 'prefix', 'from', 'to']
      .map(part => part in grant || `${part}_base64` in grant ? toBinary(fieldOf(grant, part)) : null);
    return grant.allow.includes(right) && (name === exact || (prefix !== null && name.startsWith(prefix))
      || (from !== null && name >= from && (!to || name < to)));
  });
}

/** @param {string} key */
export const mayWrite = key => allows(session.identity, 'write', key);

/** The folders on which the user's roles give a right. They may be empty. @param {string} right */
export const grantedFolders = right => (session.identity?.grants ?? []).filter(({allow}) => allow.includes(right))
  .map(grant => fieldOf(grant, 'prefix')).filter(prefix => prefix.endsWith('/'));

/** Says that a write is not permitted, and in which folders it would be. */
export function whereToWrite() {
  const folders = [...new Set(grantedFolders('write'))];
  const named = folders.slice(0, FOLDERS_NAMED_MAX).join(', ') + (folders.length > FOLDERS_NAMED_MAX ? ', …' : '');
  return `This needs the right write${named && `, which you have in ${named}`}`;
}

/** A text that changes when the user changes, or the user's rights. */
export function rightsText() {
  const {user, checked, allow, grants} = session.identity ?? {};
  return JSON.stringify([user, checked, allow, grants]);
}

/** The address of a page, such as link('keys', KEY). @param {string} page */
export const link = (page, rest = '') => `#/${page}${rest && '/'}${encode(rest)}`;

/** The parts of the present address: #/PAGE/REST?VIEW. */
export function route() {
  const [, page = '', rest = '', view = ''] = /^#\/(\w+)\/?([^?]*)\??(.*)/.exec(location.hash) ?? [];
  return {page, rest: decode(rest), view};
}

/** The address of a key. A name that ends in a slash would otherwise mean the folder. @param {string} key */
export const keyLink = key => link('keys', key) + (key.endsWith('/') ? '?value' : '');
