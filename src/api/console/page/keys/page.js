// The screen Keys: the tree, the key or folder that the address names, and the review of the drafts.
import {h, stylesheet} from '../dom.js';
import {lazy, whenLoaded} from '../lazy.js';
import {route} from '../session.js';
import {attempt, icon, tierLegend} from '../widgets.js';
import {drafts} from './drafts.js';
import {folderView} from './folder.js';
import {act} from './parts.js';
import {folderOf} from './store.js';
import {Tree} from './tree.js';

await stylesheet('keys/keys.css');

const loadKey = lazy(() => import('./key.js'));
const loadReview = lazy(() => import('./review.js'));

/** @param {Tree} tree */
function side(tree) {
  const label = 'Go to a prefix';
  return h('section.side', {'aria-label': 'All keys'},
    h('div.row', null,
      h('input', {
        type: 'search', placeholder: label, 'aria-label': label, spellcheck: 'false',
        input: event => tree.narrow(event.target.value),
        keydown: event => ['Enter', 'ArrowDown'].includes(event.key)
          && /** @type {HTMLElement?} */ (tree.element.querySelector('.tree'))?.focus(),
      }),
      h('button', {click: act(actions => actions.newKey(folderOf(route().rest)))}, icon('plus'), 'New')),
    tree.element, tierLegend());
}

/** @param {AbortSignal} signal */
export default function keysPage(signal) {
  const tree = new Tree(signal);
  const subject = h('div.subject');
  const work = h('div.work', null, subject);
  const context = h('div.context');
  let visit = new AbortController();
  let reviewing = false;

  const showSubject = attempt(async () => {
    const {page, rest: name, view} = route();
    if (page !== 'keys') return;
    visit.abort();
    visit = new AbortController();
    const until = AbortSignal.any([signal, visit.signal]);
    const isKey = name !== '' && (view === 'value' || !name.endsWith('/'));
    tree.select(name, isKey);
    const build = isKey ? (await whenLoaded(loadKey, until)).keyView : folderView;
    if (until.aborted) return;
    const {middle, right} = build(name, until);
    subject.replaceChildren(...middle);
    context.replaceChildren(...right);
    // Preload the review: the node may be down when the first draft is made.
    if (isKey) await whenLoaded(loadReview, until);
  });

  const showReview = attempt(async () => {
    if (reviewing || !drafts.all.length) return;
    reviewing = true;
    const {Review} = await whenLoaded(loadReview, signal);
    work.append(new Review(signal).element);
  });

  addEventListener('hashchange', showSubject, {signal});
  drafts.addEventListener('change', showReview, {signal});
  showSubject();
  showReview();
  return h('main.keys', null, side(tree), work, context);
}
