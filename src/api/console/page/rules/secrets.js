// Masks the values of secret keys. A masked value is not in the page. A click shows the values of one key, until the
// user hides them or goes elsewhere, or the user's rights change.
import {h, keep, update} from '../dom.js';
import {rules} from './known.js';
import {onSession, rightsText} from '../session.js';
import {icon} from '../widgets.js';

/** @typedef {import('../dom.js').Child} Child */

/** Fires the event `change` when values are masked or revealed. */
export const masks = new EventTarget();
/** @type {Set<string>} */
const revealed = new Set();
/** @type {WeakMap<Element, () => void>} */
const redraws = new WeakMap();
let rights = rightsText();

function changed() {
  for (const element of document.querySelectorAll('.veil')) redraws.get(element)?.();
  masks.dispatchEvent(new Event('change'));
}

function hideAll() {
  if (!revealed.size) return;
  revealed.clear();
  changed();
}

function hideIfRightsChanged() {
  if (rights === rightsText()) return;
  rights = rightsText();
  hideAll();
}

/** Whether a key's value must be hidden. @param {string} key */
export const isMasked = key => !revealed.has(key) && rules.hides(key);

/** @param {string} key @param {boolean} shown */
export function reveal(key, shown = true) {
  if (shown === revealed.has(key)) return;
  if (shown) revealed.add(key);
  else revealed.delete(key);
  changed();
}

/**
 * Returns the placeholder for a hidden value, with a button that reveals it.
 * @param {string} key @param {() => unknown} click
 */
export const mask = (key, click) => h('div.mask', null, icon('lock'),
  h('span', null, rules.wasSecret(key) ? 'Secret' : 'Hidden: you have no right on this key'),
  h('button.link', {click}, 'Show the value'));

/** Shows a mask or the content, and follows changes. @param {string} key @param {() => Child} content */
export function veiled(key, content) {
  const element = keep(h('div.veil'));
  let drawn = '';
  function show() {
    // Move the focus to the container, because the focused button is about to be removed.
    element.tabIndex = -1;
    element.focus();
    reveal(key);
  }
  function draw() {
    const state = !isMasked(key) ? 'shown' : rules.wasSecret(key) ? 'secret' : 'hidden';
    if (state === drawn) return;
    drawn = state;
    update(element);
    update(element, state === 'shown' ? content() : mask(key, show));
  }
  redraws.set(element, draw);
  draw();
  return element;
}

rules.addEventListener('secrecy', changed);
addEventListener('hashchange', hideAll);
onSession(['refused'], new AbortController().signal, hideAll);
onSession(['identity'], new AbortController().signal, hideIfRightsChanged);
