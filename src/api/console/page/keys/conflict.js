// A draft whose key somebody else has changed: base, theirs and mine, and the ways out.
import {h, keep} from '../dom.js';
import {count} from '../format.js';
import {veiled} from '../rules/secrets.js';
import {warning} from '../widgets.js';
import {diffView, plainView} from './diff.js';
import {draftOf, drafts} from './drafts.js';
import {merge} from './hunks.js';
import {whyNotText} from './store.js';

/** @param {string} name @param {string} about @param {import('../dom.js').Child} content */
function pane(name, about, content) {
  return h('div', {role: 'group', 'aria-label': name}, h('h3', null, name, ' ', h('span.muted', null, about)),
    content && h('div.framed', {tabindex: 0}, content));
}

/** @param {import('./drafts.js').Draft} draft @param {import('./store.js').Entry} theirs */
export function conflictView(draft, theirs) {
  const {base = null, value: mine, revision} = draft;
  const lostEnd = theirs.revision ? '' : draft.end;
  /** The user may have typed on since this view was drawn. */
  const latest = () => (drafts.get(draft.key) ?? {value: base}).value;
  /** @param {string | null} value */
  const choose = value => drafts.set({...draftOf(theirs, value), lostEnd});
  /** @param {string} label @param {() => void} click */
  const choice = (label, click) => h('button', {click}, label);
  if (mine === theirs.value) {
    return keep(h('div.conflict', null, h('div.tools', null,
      warning('The key is already as you want it.'), choice('Drop the draft', () => choose(latest())))));
  }
  /** @param {string | null} value */
  const merged = value => base && value && theirs.value && !whyNotText(base) && merge(base, theirs.value, value);
  function mergeBoth() {
    const value = merged(latest());
    if (value) choose(value);
    else drafts.commit();
  }
  return keep(h('div.conflict', null,
    h('p', null, warning(h('b', null, 'Conflict.'), ' This key has changed since your draft began.')),
    veiled(draft.key, () => h('div.panes', null,
      pane('Base', revision ? `revision ${count(revision)}` : 'did not exist', base !== null && plainView(base)),
      pane('Theirs', theirs.revision ? `revision ${count(theirs.revision)}` : 'deleted', diffView(base, theirs.value)),
      pane('Mine', mine === null ? 'deleted' : 'draft', base !== mine && diffView(base, mine)))),
    h('div.tools', null,
      merged(mine) && choice('Merge both', mergeBoth), choice('Keep mine', () => choose(latest())),
      choice('Take theirs', () => choose(theirs.value)))));
}
