// Shows a draft whose key somebody else has changed: the base value, their value, mine, and buttons that resolve the
// conflict.
import {h, keep} from '../dom.js';
import {count} from '../format.js';
import {veiled} from '../rules/secrets.js';
import {announce, warning} from '../widgets.js';
import {diffView, plainView} from './diff.js';
import {draftOf, drafts} from './drafts.js';
import {damageOf} from './formats.js';
import {merge} from './hunks.js';
import {whyNotText} from './store.js';

/** @param {string} name @param {string} about @param {import('../dom.js').Child} content */
function pane(name, about, content) {
  return h('div', {role: 'group', 'aria-label': name}, h('h3', null, name, ' ', h('span.muted', null, about)),
    content && h('div.framed', {tabindex: 0}, content));
}

/**
 * @param {import('./drafts.js').Draft} draft @param {string | null} theirs @param {string | null} mine
 * @returns {ReturnType<merge>}
 */
function merged({key, base}, theirs, mine) {
  if (theirs === null) return {obstacle: 'they deleted the key'};
  if (mine === null) return {obstacle: 'your draft deletes the key'};
  if (base === null) return {obstacle: 'both of you created the key'};
  if (base === undefined) return {obstacle: 'your draft replaces the whole value'};
  for (const [name, value] of [['the base', base], ['their value', theirs], ['your value', mine]]) {
    if (whyNotText(value)) return {obstacle: `${name} ${whyNotText(value)}`};
  }
  const result = merge(base, theirs, mine);
  const obstacle = result.value !== undefined && damageOf(key, result.value, [theirs, mine]);
  return obstacle ? {obstacle} : result;
}

/** @param {ReturnType<merge>} result */
const whyNoMerge = ({obstacle}) => obstacle && warning(`Cannot merge: ${obstacle}.`);

/** @param {import('./drafts.js').Draft} draft @param {import('./store.js').Entry} theirs */
export function conflictView(draft, theirs) {
  const {base = null, value: mine, revision} = draft;
  const lostEnd = theirs.revision ? '' : draft.end;
  // A key that they have deleted comes back with the flags that it had.
  const baseFlags = theirs.revision ? theirs.flags : draft.baseFlags;
  /** Returns the draft's present value. The user may have edited it since this view was drawn. */
  const latest = () => (drafts.get(draft.key) ?? {value: base}).value;
  /** @param {string | null} value */
  const choose = value => drafts.set({...draftOf(theirs, value), baseFlags, lostEnd});
  /** @param {string} label @param {() => void} click */
  const choice = (label, click) => h('button', {click}, label);
  if (mine === theirs.value) {
    return keep(h('div.conflict', null, h('div.tools', null,
      warning('The key is already as you want it.'), choice('Drop the draft', () => choose(latest())))));
  }
  const noMerge = whyNoMerge(merged(draft, theirs.value, mine));
  function mergeBoth() {
    const result = merged(draft, theirs.value, latest());
    if (result.value === undefined) announce(whyNoMerge(result));
    else choose(result.value);
  }
  return keep(h('div.conflict', null,
    h('p', null, warning(h('b', null, 'Conflict.'), ' This key has changed since your draft began.')),
    // The buttons come before the values, which may be taller than the review.
    h('div.tools', null,
      // Disable this button instead of removing it, or "Keep mine" would slide under the pointer.
      h('button', {click: mergeBoth, 'aria-disabled': Boolean(noMerge)}, 'Merge both'),
      choice('Keep mine', () => choose(latest())), choice('Take theirs', () => choose(theirs.value)), noMerge),
    veiled(draft.key, () => h('div.panes', null,
      pane('Base', revision ? `revision ${count(revision)}` : 'did not exist', base !== null && plainView(base)),
      pane('Theirs', theirs.revision ? `revision ${count(theirs.revision)}` : 'deleted', diffView(base, theirs.value)),
      pane('Mine', mine === null ? 'deleted' : 'draft', base !== mine && diffView(base, mine))))));
}
