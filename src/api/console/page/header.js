// The bar above every screen, and the banners below it.
import {get, hasStatus} from './api.js';
import {dialog} from './dialog.js';
import {h, keep, update} from './dom.js';
import {plural} from './format.js';
import {drafts} from './keys/drafts.js';
import {lazy} from './lazy.js';
import {isExposed, sessionToken, signOut} from './login.js';
import {Source} from './panel.js';
import {link, may, onSession, route, session, setSession} from './session.js';
import {attempt, copy, icon, mark, menu, success, visible, warning} from './widgets.js';

const PULSE_MS = 5000;

const loadSearch = lazy(() => import('./search.js'));

/** Opens the search, and keeps the characters that the user types while its module loads. */
export const openSearch = attempt(async () => {
  const loading = new AbortController();
  let typed = '';
  addEventListener('keydown', event => {
    if (event.key.length > 1 || event.ctrlKey || event.metaKey) return;
    typed += event.key;
    event.preventDefault();
    event.stopPropagation();
  }, {capture: true, signal: loading.signal});
  const {search} = await loadSearch().finally(() => loading.abort());
  search(typed);
});

/**
 * Refreshes the cluster's health, unless the Cluster screen does. Two reports of different age could disagree.
 * @param {AbortSignal} signal
 */
async function loadHealth(signal) {
  const isWanted = () => route().page !== 'cluster' && !signal.aborted;
  if (!isWanted()) return;
  const health = may('monitor') ? await get('status/health', {}, signal).catch(() => undefined) : undefined;
  if (isWanted()) setSession('health', health);
}

/**
 * Refreshes the user's identity and the cluster's health.
 * @param {AbortSignal} signal
 */
async function loadPulse(signal) {
  try {
    /** @type {import('./session.js').Identity} */
    const identity = await get('whoami', {}, signal);
    setSession('unreachable', false);
    setSession('identity', identity);
  } catch (error) {
    // Without a token, 401 means that the user anonymous has no rights, or has lost them.
    if (hasStatus(error, 401) && !sessionStorage.getItem('token')) setSession('refused', true);
    if (!signal.aborted) setSession('unreachable', !hasStatus(error, 401));
    throw error;
  }
  await loadHealth(signal);
}

function condition() {
  if (session.unreachable) return warning('No connection');
  if (session.leaderless) return warning('No leader');
  if (!session.health) return null;
  const {members, findings} = session.health;
  const up = members.filter(member => member.working).length;
  const tally = `${up} of ${plural(members.length, 'node')} up`;
  if (up < members.length) return warning(tally);
  return findings.length ? warning('Needs attention') : success(tally);
}

function banners() {
  const {identity, leaderless, paused, refused, unreachable} = session;
  return [
    unreachable && 'This node does not respond. The console keeps trying, and keeps your drafts.',
    leaderless && !unreachable
      && 'This node knows no leader. You see its own data, which may be out of date. Publishing is disabled.',
    identity?.checked === false && !refused
      && 'Rights are not checked: everybody who can reach this node may read and change everything.',
    isExposed() && 'This connection has no TLS: others on the network can read passwords, tokens and values.',
    paused && 'Refreshes are paused.',
  ].map(text => text && h('p.banner', null, warning(text)));
}

function leave() {
  const others = drafts.countOfOthers;
  const total = drafts.all.length + others;
  if (!total) return signOut();
  const text = others ? `This tab keeps ${plural(others, 'draft')} for an earlier user. All drafts will be lost.`
    : 'Your drafts are not published, and will be lost.';
  return dialog(`Discard ${plural(total, 'draft')}?`, h('p', null, text), {action: 'Discard', submit: signOut});
}

function draftBadge() {
  const {length} = drafts.all;
  return length > 0 && h('span.badge', {title: `${plural(length, 'draft')} to publish`}, length,
    h('span.unseen', null, ' to publish'));
}

/** @param {import('./session.js').Identity} identity */
function account({user, by, roles, checked}) {
  if (by === 'none') return checked && h('button', {click: () => setSession('refused', true)}, 'Sign in');
  return menu(`Account of ${user}`, [h('span.user', null, visible(user)), icon('open')],
    h('p.muted', null, roles.length ? ['Roles: ', visible(roles.join(', '))] : 'No roles'),
    sessionToken() && h('button', {click: () => copy(sessionToken() ?? '')}, 'Copy session token'),
    h('button', {click: leave}, sessionStorage.getItem('token') ? 'Sign out' : 'Discard all drafts'));
}

/** @param {Record<string, {title: string}>} pages @param {AbortSignal} signal */
export function header(pages, signal) {
  const element = keep(h('header'));
  const pulse = new Source(signal, loadPulse, PULSE_MS);
  function draw() {
    const {identity, paused, refused} = session;
    const state = condition();
    const pauseLabel = paused ? 'Resume refreshes' : 'Pause refreshes';
    update(element, identity && !refused && h('div.bar', null,
      h('a.brand', {href: '#/'}, mark(), 'TierKV'),
      identity.datacenter && h('span.datacenter', null, identity.datacenter),
      h('nav', {'aria-label': 'Screens'}, Object.entries(pages).map(([page, {title}]) =>
        h('a', {href: link(page), 'aria-current': page === route().page && 'page'},
          title, page === 'keys' && draftBadge()))),
      h('button.find', {click: openSearch, 'aria-keyshortcuts': '/'},
        icon('search'), h('span', null, 'Find a key or value'), h('kbd', {'aria-hidden': true}, '/')),
      state && h('a.state', {href: link('cluster')}, state),
      h('button.plain', {'aria-label': pauseLabel, title: pauseLabel, click: () => setSession('paused', !paused)},
        icon(paused ? 'play' : 'pause')),
      account(identity)), banners());
  }
  pulse.subscribe(draw);
  onSession(['health', 'identity', 'leaderless', 'paused', 'refused'], signal, draw);
  addEventListener('hashchange', draw, {signal});
  drafts.addEventListener('change', draw, {signal});
  return element;
}
