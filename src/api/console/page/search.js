// Finds keys by a part of their name or value. Each request scans a limited number of keys, and the user decides
// whether to continue.
import {read} from './api.js';
import {fieldOf} from './bytes.js';
import {modal} from './dialog.js';
import {h, stylesheet} from './dom.js';
import {plural} from './format.js';
import {goTo, placeAt} from './keys/place.js';
import {readKey} from './keys/store.js';
import {Source, empty, panel} from './panel.js';
import {rules} from './rules/known.js';
import {keyLink} from './session.js';
import {icon, segments, spelled, visible} from './widgets.js';

/** @typedef {{contains: string, prefix: string, in: 'keys' | 'values'}} Question */
/** @typedef {{keys: {secret?: boolean}[], examined: number, next?: string}} Found */

await stylesheet('search.css');

const TYPING_PAUSE_MS = 250;
const MATCHES_AT_ONCE = 50;
const REQUESTS_AT_ONCE = {keys: 10, values: 2};
/** @type {Found} */
const NOTHING = {keys: [], examined: 0};

/** @param {Question} question @param {Found} earlier @param {AbortSignal} signal */
async function find(question, earlier, signal) {
  if (question.in === 'values') await rules.load();
  let found = earlier;
  for (let left = REQUESTS_AT_ONCE[question.in]; question.contains && left; left--) {
    const page = await read('key', {...question, peek: true, limit: MATCHES_AT_ONCE, next: found.next}, signal);
    found = {
      keys: found.keys.concat(page.keys),
      examined: found.examined + page.examined,
      next: page.next,
    };
    if (!page.next || page.keys.length) break;
  }
  return found;
}

/** Returns the index of the first `part` in any case, or -1. @param {string} text @param {string} part */
const indexOfPart = (text, part) => text.search(new RegExp(part.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&'), 'iu'));

/** Highlights the first occurrence of `part`. @param {string} text @param {string} part */
function highlighted(text, part) {
  const start = indexOfPart(text, part);
  if (start < 0) return spelled(text);
  const end = start + part.length;
  return [spelled(text.slice(0, start)), h('mark', null, spelled(text.slice(start, end))), spelled(text.slice(end))];
}

/**
 * Opens a key with the caret at the first `part` of its value.
 * @param {string} key @param {string} part @param {HTMLDialogElement} dialog
 */
async function openAtMatch(key, part, dialog) {
  // If the value cannot be read, the key's page says why.
  const text = await readKey(key).then(({value}) => value ?? '', () => '');
  if (!dialog.open) return;
  dialog.close();
  goTo(key, placeAt(text, Math.max(0, indexOfPart(text, part))));
}

/**
 * Renders one search result. The server sends no excerpt of a secret value, but does for its further documents.
 * @param {{secret?: boolean}} row @param {string} part
 */
function match(row, part) {
  const [key, sent] = [fieldOf(row), fieldOf(row, 'excerpt')];
  const secret = row.secret || (sent !== '' && rules.hides(key));
  const excerpt = secret ? '' : sent.replace(/\r?\n */g, ' ');
  /** @param {MouseEvent & {target: any}} event */
  function click(event) {
    const dialog = event.target.closest('dialog');
    const isForOtherTab = event.ctrlKey || event.metaKey || event.shiftKey;
    if (!(excerpt || secret) || isForOtherTab) return dialog.close();
    event.preventDefault();
    return openAtMatch(key, part, dialog);
  }
  return h('li', null, h('a', {href: keyLink(key), click},
    h('span.key', null, excerpt || secret ? visible(key) : highlighted(key, part)),
    secret && h('span.row.muted.small', null, icon('lock'), 'Secret: open the key to show the value'),
    excerpt && h('code.muted', null, highlighted(excerpt, part))));
}

/** The arrows move between the field and the matches. @param {KeyboardEvent} event */
function navigate(event) {
  const dialog = /** @type {HTMLElement} */ (event.currentTarget);
  const stops = /** @type {HTMLElement[]} */ ([...dialog.querySelectorAll('.query input, li a')]);
  const at = stops.findIndex(stop => stop === event.target);
  const step = {ArrowDown: 1, ArrowUp: -1}[event.key];
  if (step) stops[at + step]?.focus();
  else if (event.key === 'Enter' && at === 0) stops[1]?.click();
  else return;
  event.preventDefault();
}

/** @param {string} typed the beginning of the text to find */
export function search(typed) {
  if (document.querySelector('dialog')) return;
  const open = new AbortController();
  /** @type {Question} */
  const question = {contains: typed, prefix: '', in: 'keys'};
  let earlier = NOTHING;
  const source = new Source(open.signal, async signal => {
    if (question.contains) await new Promise(resolve => setTimeout(resolve, TYPING_PAUSE_MS));
    return find(question, earlier, signal);
  });
  /** @param {Partial<Question>} change */
  function ask(change) {
    Object.assign(question, change);
    earlier = NOTHING;
    source.reset();
  }
  const places = segments('Search in', ['Names', 'Values'], 0, i => ask({in: i ? 'values' : 'keys'}));
  /** @param {Found} found */
  function goOn(found) {
    earlier = found;
    source.refresh();
  }
  /** @param {Found} found */
  function render(found) {
    const {keys, examined, next} = found;
    if (!question.contains) return empty('Type a part of a name or of a value. Searching moves no data between tiers.');
    return [
      keys.length ? h('ul', null, keys.map(row => match(row, question.contains)))
        : empty([next ? 'No match so far. ' : 'No match. ', question.in === 'keys'
          && h('button.link', {click: () => places.querySelectorAll('button')[1].click()}, 'Search the values')]),
      h('div.tools.small', null,
        h('span.muted', {role: 'status'}, `${plural(keys.length, 'match', 'matches')} in ${plural(examined, 'key')}`),
        next && h('button.push', {'data-id': 'next', click: () => goOn(found)}, 'Search further')),
    ];
  }
  /** @param {string} label @param {keyof Question} name */
  const input = (label, name) => h('input',
    {placeholder: label, 'aria-label': label, spellcheck: 'false', input: event => ask({[name]: event.target.value})});
  /** @type {HTMLDialogElement} */
  const element = modal('search', 'Search',
    h('div.row.query', null, icon('search'), input('Find a key or value', 'contains'),
      h('button.plain', {'aria-label': 'Close', click: () => element.close()}, icon('close'))),
    h('div.row', null, places, input('Only under this prefix', 'prefix')),
    panel(source, 'read', render));
  element.querySelector('input')?.setRangeText(typed, 0, 0, 'end');
  element.addEventListener('keydown', navigate);
  element.addEventListener('close', () => open.abort());
}
