// Signing in and out. The token lives in sessionStorage, and travels only in the Authorization header.
import {get, hasStatus, request} from './api.js';
import {form} from './dialog.js';
import {h, update} from './dom.js';
import {session, setSession} from './session.js';
import {labeled, mark, segments} from './widgets.js';

const RENEW_RETRY_MS = 10000;

/** Whether credentials would travel to another machine without TLS. */
export const isExposed = () => !isSecureContext;

/** @param {{token: string, ttl_ms?: number}} login an API token has no `ttl_ms`, and is never renewed */
function remember({token, ttl_ms = Infinity}) {
  sessionStorage.setItem('token', token);
  sessionStorage.setItem('renew', String(Date.now() + ttl_ms / 3));
}

/**
 * Renews the session token when that is due. Call it on user activity only, so that an idle user's session expires.
 */
export async function renewLogin() {
  const token = sessionStorage.getItem('token');
  if (!token || Date.now() < Number(sessionStorage.getItem('renew') ?? Infinity)) return;
  sessionStorage.setItem('renew', String(Date.now() + RENEW_RETRY_MS));
  const login = await request('POST', 'login').catch(() => null);
  if (login && token === sessionStorage.getItem('token')) remember(login);
}

/** Forgets the token and the drafts. */
export function signOut() {
  sessionStorage.clear();
  history.replaceState(null, '', '#/');
  location.reload();
}

/** @param {FormData} fields */
async function signIn(fields) {
  const token = fields.get('token')?.toString().trim();
  try {
    const login = token ? {token} : await request('POST', 'login', {body: Object.fromEntries(fields)});
    remember(login);
    setSession('identity', await get('whoami'));
    setSession('refused', false);
  } catch (error) {
    sessionStorage.removeItem('token');
    if (!hasStatus(error, 401)) throw error;
    throw new Error(token ? 'this token is not valid' : 'the user name or the password is wrong', {cause: error});
  }
}

export function loginPage() {
  const ended = sessionStorage.getItem('token') !== null;
  const user = session.identity?.by === 'password' ? session.identity.user : '';
  sessionStorage.removeItem('token');
  /** @param {string} label @param {import('./dom.js').Attributes} attributes */
  const input = (label, attributes) => labeled(label, h('input', {required: true, 'data-id': label, ...attributes}));
  const fields = h('div.form');
  /** @param {number} byToken */
  const choose = byToken => update(fields, byToken
    ? input('API token', {name: 'token', type: 'password', autocomplete: 'off', pattern: '[ -~]+'})
    : [input('User', {name: 'user', value: user, autocomplete: 'username', autocapitalize: 'none'}),
      input('Password', {name: 'password', type: 'password', autocomplete: 'current-password'})]);
  choose(0);
  return h('main.login', null, h('div.card', null, form([
    mark(),
    h('h1', null, 'Sign in to TierKV'),
    ended && h('p.muted', null, 'Your session has ended. Your drafts are kept.'),
    segments('Sign in with', ['Password', 'Token'], 0, choose),
    fields,
  ], [
    session.identity?.by === 'none' && h('button', {click: () => setSession('refused', false)}, 'Cancel'),
    h('button.primary', {type: 'submit'}, 'Sign in'),
  ], signIn)));
}
