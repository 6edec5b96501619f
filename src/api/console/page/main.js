// Starts the console, and shows the screen that the address names.
//
// A screen is a module whose default export takes an AbortSignal and returns a `main` element. The signal fires when
// the user leaves. A screen follows changes of the address below its own name by itself.
import {h} from './dom.js';
import {header, openSearch} from './header.js';
import {lazy, whenLoaded} from './lazy.js';
import {loginPage, renewLogin, resumeSignIn} from './login.js';
import {link, may, onSession, rightsText, route, session} from './session.js';
import {toast, warning} from './widgets.js';

/** @typedef {(signal: AbortSignal) => HTMLElement | Promise<HTMLElement>} Screen */

/** @type {Record<string, {title: string, load: () => Promise<{default: Screen}>}>} */
const PAGES = {
  overview: {title: 'Overview', load: lazy(() => import('./overview.js'))},
  keys: {title: 'Keys', load: lazy(() => import('./keys/page.js'))},
  changes: {title: 'Changes', load: lazy(() => import('./changes.js'))},
  rollouts: {title: 'Rollouts', load: lazy(() => import('./rollouts/page.js'))},
  services: {title: 'Services', load: lazy(() => import('./services.js'))},
  rules: {title: 'Rules', load: lazy(() => import('./rules/page.js'))},
  cluster: {title: 'Cluster', load: lazy(() => import('./cluster.js'))},
  access: {title: 'Access', load: lazy(() => import('./access.js'))},
};

const forever = new AbortController().signal;
let visit = new AbortController();
let shown = {page: '', rights: ''};

/** @param {string} page @param {AbortSignal} signal */
async function build(page, signal) {
  const explainDelay = () => document.querySelector('main')?.replaceWith(
    h('main.blank', null, h('h1', null, PAGES[page].title), warning('This screen will load when the node responds.')));
  try {
    return await (await whenLoaded(PAGES[page].load, signal, explainDelay)).default(signal);
  } catch (error) {
    reportError(error);
    return h('main.blank', null, warning('This screen did not load. The node may be down, or was upgraded.'),
      h('button', {click: () => location.reload()}, 'Reload'));
  }
}

async function show() {
  const {identity, refused} = session;
  if (!identity && !refused) return;
  if (!refused && !Object.hasOwn(PAGES, route().page)) location.replace(link(may('monitor') ? 'overview' : 'keys'));
  const page = refused ? 'login' : route().page;
  // A screen is built again when the user's rights change, so that no refusal and no control outlasts its cause.
  const rights = refused ? '' : rightsText();
  if (page === shown.page && rights === shown.rights) return;
  // A dialog that waits for its request stays until it can show the outcome.
  const dialogs = document.querySelectorAll('dialog');
  if (page !== shown.page) for (const dialog of dialogs) if (refused || !dialog.matches('[closedby]')) dialog.close();
  shown = {page, rights};
  visit.abort();
  visit = new AbortController();
  const {signal} = visit;
  document.title = `${refused ? 'Sign in' : PAGES[page].title} · TierKV`;
  const main = refused ? loginPage(signal) : await build(page, signal);
  if (signal.aborted) return;
  document.querySelector('main')?.replaceWith(main);
  if (refused) [...main.querySelectorAll('input')].find(input => !input.value)?.focus();
}

/** @param {KeyboardEvent} event */
function searchOnSlash(event) {
  const typing = event.target instanceof Element && event.target.closest('input, textarea, select, dialog, .editor');
  if (event.key !== '/' || event.ctrlKey || event.metaKey || typing || session.refused) return;
  event.preventDefault();
  openSearch();
}

onSession(['identity', 'refused'], forever, show);
addEventListener('hashchange', show);
addEventListener('keydown', searchOnSlash);
for (const type of ['keydown', 'pointerdown', 'wheel']) addEventListener(type, renewLogin, {passive: true});
document.body.replaceChildren(header(PAGES, forever), h('main'), toast);
resumeSignIn();
