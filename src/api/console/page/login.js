// Signing in and out. The token lives in sessionStorage, and travels only in the Authorization header.
import {get, hasStatus, request} from './api.js';
import {form} from './dialog.js';
import {h, update} from './dom.js';
import {goToIssuer, redeem, takeReply} from './oidc.js';
import {session, setSession} from './session.js';
import {failure, labeled, mark, segments, visible} from './widgets.js';

const RENEW_RETRY_MS = 10000;
const SIGN_OUT_MS = 5000;
/** How a session token begins: see src/security/token.h. */
const SESSION_TOKEN_START = 'tkl.';

/** A provider's reply, until the sign-in page takes it. @type {import('./oidc.js').Reply | undefined} */
let reply;
/** Ends the wait for a provider. */
let waiting = new AbortController();

/** Whether credentials would travel to another machine without TLS. */
export const isExposed = () => !isSecureContext;

/** @param {{token: string, ttl_ms?: number}} login a token that the user has pasted has no `ttl_ms` */
function remember({token, ttl_ms = 0}) {
  sessionStorage.setItem('token', token);
  sessionStorage.setItem('renew', String(Date.now() + ttl_ms / 3));
}

/** When a session token is due for renewal. */
const renewalMs = () => Number(sessionStorage.getItem('renew') ?? Infinity);

/** Returns the token, unless it is an API token. */
export function sessionToken() {
  const token = sessionStorage.getItem('token');
  return token?.startsWith(SESSION_TOKEN_START) ? token : null;
}

/**
 * Renews the session token when that is due. Call it on user activity only, so that an idle user's session expires.
 */
export async function renewLogin() {
  const token = sessionToken();
  if (!token || Date.now() < renewalMs()) return;
  sessionStorage.setItem('renew', String(Date.now() + RENEW_RETRY_MS));
  const login = await request('POST', 'login').catch(() => null);
  if (login && token === sessionStorage.getItem('token')) remember(login);
}

/** Ends the session on all nodes. Forgets the token and the drafts even if that fails. */
export async function signOut() {
  const token = sessionToken();
  const ending = token && request('POST', 'logout', {signal: AbortSignal.timeout(SIGN_OUT_MS)});
  sessionStorage.clear();
  endPage();
  try {
    await ending;
  } catch (error) {
    // After a 401 the token is of no use to anybody.
    if (!hasStatus(error, 401)) sessionStorage.setItem('unended', 'true');
  }
  history.replaceState(null, '', '#/');
  location.reload();
}

/** Takes everything of the session off the page, which is about to be loaded again. */
function endPage() {
  setSession('ended', true);
  document.body.replaceChildren();
}

// Back can restore a page from the browser's cache, with all that it showed. A later page of the tab may have signed
// out since.
addEventListener('pagehide', () => {
  const token = sessionStorage.getItem('token');
  addEventListener('pageshow', () => {
    if (token === sessionStorage.getItem('token')) return;
    endPage();
    location.reload();
  }, {once: true});
});

/** Opens the sign-in page if a provider has sent the browser here. A user who is signed in stays so. */
export function resumeSignIn() {
  const taken = takeReply();
  if (!taken || sessionStorage.getItem('token')) return;
  reply = taken;
  setSession('refused', true);
}

/** @param {Parameters<typeof remember>[0]} login */
async function enter(login) {
  remember(login);
  try {
    setSession('identity', await get('whoami'));
  } catch (error) {
    sessionStorage.removeItem('token');
    throw error;
  }
  sessionStorage.removeItem('unended');
  setSession('refused', false);
}

/** @param {FormData} fields */
async function signIn(fields) {
  waiting.abort();
  const token = fields.get('token')?.toString().trim();
  try {
    await enter(token ? {token} : await request('POST', 'login', {body: Object.fromEntries(fields)}));
  } catch (error) {
    if (!hasStatus(error, 401)) throw error;
    throw new Error(token ? 'this token is not valid' : 'the user name or the password is wrong', {cause: error});
  }
}

/**
 * Returns a button for each issuer, and finishes a sign-in that a provider has answered.
 * Nothing else on the page waits for these.
 * @param {AbortSignal} signal
 */
function issuerButtons(signal) {
  const buttons = h('div.form');
  const status = h('p', {role: 'status'});
  /** @param {(signal: AbortSignal) => Promise<void>} step */
  async function waitFor(step) {
    waiting.abort();
    waiting = new AbortController();
    const until = AbortSignal.any([signal, waiting.signal]);
    update(status, h('span.muted', null, 'Waiting for the provider…'));
    until.addEventListener('abort', () => update(status));
    try {
      await step(until);
      update(status);
    } catch (error) {
      if (!until.aborted) update(status, failure(error));
    }
  }
  /** @param {{name: string}} issuer */
  const button = ({name}) => h('button', {click: () => waitFor(until => goToIssuer(name, until))},
    h('span', null, 'Continue with ', visible(name)));
  get('login', {}, signal).then(({issuers}) => update(buttons, issuers.map(button)),
    error => update(buttons, failure(error)));
  const taken = reply;
  reply = undefined;
  if (taken) waitFor(async until => enter(await redeem(taken, until)));
  return h('div.issuers', null, buttons, status);
}

/** @param {AbortSignal} signal */
export function loginPage(signal) {
  const ended = sessionStorage.getItem('token') !== null;
  const user = session.identity?.by === 'password' && !session.identity.issuer ? session.identity.user : '';
  sessionStorage.removeItem('token');
  const unended = sessionStorage.getItem('unended') !== null;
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
    unended && h('p', {role: 'alert'},
      'This browser has forgotten your session, but the cluster could not end it. A copy of its token may still work.'),
    issuerButtons(signal),
    segments('Sign in with', ['Password', 'Token'], 0, choose),
    fields,
  ], [
    session.identity?.by === 'none' && h('button', {click: () => setSession('refused', false)}, 'Cancel'),
    h('button.primary', {type: 'submit'}, 'Sign in'),
  ], signIn)));
}
