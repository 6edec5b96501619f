// The screen Changes: the revisions under a prefix, live.
import {h, stylesheet, update} from './dom.js';
import {follow} from './follow.js';
import {undoing} from './keys/parts.js';
import {Revisions} from './keys/revisions.js';
import {link, route} from './session.js';
import {visible} from './widgets.js';

await stylesheet('keys/keys.css');

/** @param {AbortSignal} signal */
export default function changesPage(signal) {
  const heading = h('h1');
  const input = h('input', {type: 'search', placeholder: 'Prefix', 'aria-label': 'Prefix', spellcheck: 'false'});
  const list = h('section.card.sheet', {'aria-label': 'Revisions'});
  let visit = new AbortController();

  function show() {
    const {page, rest: prefix} = route();
    if (page !== 'changes') return;
    visit.abort();
    visit = new AbortController();
    const {element, source} = new Revisions(prefix, AbortSignal.any([signal, visit.signal]));
    follow(prefix, source.signal, () => source.refresh());
    input.value = prefix;
    update(heading, prefix ? ['Changes under ', visible(prefix)] : 'All changes');
    update(list, element);
  }

  /** @param {Event} event */
  function submit(event) {
    event.preventDefault();
    location.hash = link('changes', input.value);
  }

  addEventListener('hashchange', show, {signal});
  show();
  return h('main.page.changes', null,
    h('div.lead', null,
      h('div', null, heading,
        h('p', null, 'Newest first, as they happen. Open a revision to compare, revert or restore.')),
      h('form.row', {submit}, input, h('button', {type: 'submit'}, 'Filter')),
      h('button', {click: undoing(undo => undo.revertAuthor(route().rest))}, 'Revert an author’s changes…')),
    list);
}
