// The small parts that all screens use.
import {HIDDEN, spell} from './bytes.js';
import {h, update} from './dom.js';
import {count, moment, percent, sentence} from './format.js';

/** @typedef {import('./dom.js').Child} Child */
/** @typedef {'hot' | 'warm' | 'cold'} Tier */

/** @type {Tier[]} */
export const TIERS = ['hot', 'warm', 'cold'];
export const MEDIUM = {hot: 'Memory', warm: 'SSD', cold: 'Hard disk'};

const TOAST_MS = 6000;
/** A cell with more characters may break into lines, so that a long name pushes no column out of sight. */
const CELL_LENGTH_MAX = 24;
const ICONS = {
  back: 'M3 3v3.5h3.5M3.3 6.5A5 5 0 1 1 3 9',
  close: 'M4 4l8 8M12 4l-8 8',
  copy: 'M5.5 5.5h8v8h-8zM2.5 10.5v-8h8',
  down: 'M8 2.5v11M4 9.5l4 4 4-4',
  edit: 'M2.5 13.5l.7-3.2L11 2.5 13.5 5l-7.8 7.8z',
  lock: 'M4 7.5h8v6H4zM5.5 7.5V5a2.5 2.5 0 0 1 5 0v2.5',
  more: 'M3.5 8h.1M8 8h.1M12.5 8h.1',
  ok: 'M3 8.5 6.5 12 13 4.5',
  open: 'M4.5 6.5 8 10l3.5-3.5',
  pause: 'M5.5 3.5v9M10.5 3.5v9',
  play: 'M5 3l8 5-8 5z',
  plus: 'M8 3v10M3 8h10',
  search: 'M7 12A5 5 0 1 0 7 2a5 5 0 0 0 0 10zm3.6-1.4L14 14',
  shut: 'M6.5 4.5 10 8l-3.5 3.5',
  up: 'M8 13.5v-11M4 6.5l4-4 4 4',
  warn: 'M8 2 14.5 13.5h-13zM8 6.5v3.2M8 11.6v.1',
};

/** @param {keyof ICONS} name */
export const icon = name =>
  h(`svg.icon.i-${name}`, {viewBox: '0 0 16 16', 'aria-hidden': true}, h('path', {d: ICONS[name]}));
/** @param {Child[]} text */
export const warning = (...text) => h('span.care', null, icon('warn'), h('span', null, text));
/** @param {Child[]} text */
export const success = (...text) => h('span.good', null, icon('ok'), h('span', null, text));
/** An entry of a `dl`. @param {string} name @param {Child[]} value */
export const fact = (name, ...value) => h('div', null, h('dt', null, name), h('dd', null, value));
/** @param {Child} label @param {Child} control */
export const labeled = (label, control) => h('label.field', null, h('span', null, label), control);
/** A time that one click selects. @param {number | string} when @param {number} [revision] */
export const time = (when, revision) => h('time', {datetime: moment(when)}, moment(when, revision));

/** Shows a tier by position as well as by color. Without a tier, it is the logo. @param {Tier} [tier] */
export function mark(tier) {
  return h('svg.mark', {viewBox: '0 0 14 13', role: 'img', 'aria-label': tier && MEDIUM[tier], 'aria-hidden': !tier},
    TIERS.map((bar, i) => h(`rect.${!tier || bar === tier ? bar : 'off'}`,
      {x: 4 - 2 * i, y: 4.6 * i, width: 6 + 4 * i, height: 3.4, rx: 1})));
}

export const tierLegend = () =>
  h('div.legend', {'aria-hidden': true}, TIERS.map(tier => h('span', null, mark(tier), MEDIUM[tier])));

/** A bar that is divided among the tiers. @param {number[]} amounts in any unit */
export function split(amounts) {
  const total = amounts.reduce((sum, amount) => sum + amount, 0) || 1;
  const label = amounts.map((amount, i) => `${MEDIUM[TIERS[i]]} ${percent(amount / total)}`).join(', ');
  return h('span.split', {role: 'img', 'aria-label': label, title: label},
    amounts.map((amount, i) => amount > 0 && h(`i.${TIERS[i]}`, {'--w': amount / total})));
}

/** A bar that is divided among states, with their numbers. @param {{kind: string, label: string, n: number}[]} all */
export function tally(all) {
  const parts = all.filter(({n}) => n > 0);
  return h('div.tally', null,
    h('span.split', {'aria-hidden': true}, parts.map(({kind, n}) => h(`i.${kind}`, {'--w': n}))),
    parts.map(({kind, label, n}) => h(`span.part.${kind}`, null, h('b', null, count(n)), ` ${label}`)));
}

/** A field that narrows a list by names. @param {string} label @param {() => unknown} input */
export function nameFilter(label, input) {
  const element = h('input.filter',
    {type: 'search', placeholder: label, 'aria-label': label, spellcheck: 'false', input});
  return {element, matches: (/** @type {string} */ name) => name.toLowerCase().includes(element.value.toLowerCase())};
}

/** @param {RegExp} hidden with one group @returns {(text: string) => Child} */
const speller = hidden => text =>
  text.split(hidden).map((part, i) => i % 2 ? h('span.control', null, spell(part)) : part);
/** Shows a piece of a value, with its hidden characters spelled out. */
export const spelled = speller(new RegExp(`(${HIDDEN.source})`, 'u'));
/** Shows a name or a note. It also spells out tabs, and blanks that are doubled or at either end. */
export const visible = speller(new RegExp(`(${HIDDEN.source}|\t|^ | (?= |/?$))`, 'u'));

/** @param {string} classes @param {string} title @param {Child} aside @param {Child[]} body */
export function card(classes, title, aside, ...body) {
  return h(`section.card.${classes}`, {'aria-label': title}, h('div.head', null, h('h2', null, title), aside), body);
}

/** @param {string} align @param {Child} content */
function tableCell(align, content) {
  const cell = h(`td.${align}`, null, content);
  if (cell.textContent.length > CELL_LENGTH_MAX) cell.classList.add('wraps');
  return cell;
}

/**
 * @param {string[]} heads ">" in front aligns the column right, and "~" hides the head
 * @param {Child[][]} rows @param {string[]} [ids] of the rows, so that focus stays with its row
 */
export function table(heads, rows, ids) {
  const align = heads.map(head => head.startsWith('>') ? 'n' : '');
  return h('div.scroll', {tabindex: 0}, h('table', null,
    h('thead', null, h('tr', null, heads.map((head, i) => h(`th.${align[i]}`, {scope: 'col'},
      h(head.startsWith('~') ? 'span.unseen' : 'span', null, head.replace(/^[>~]/, '')))))),
    h('tbody', null, rows.map((cells, row) =>
      h('tr', {'data-id': ids?.[row]}, cells.map((cell, i) => tableCell(align[i], cell)))))));
}

/** @param {string} label @param {string[]} names @param {number} chosen @param {(index: number) => unknown} choose */
export function segments(label, names, chosen, choose) {
  return h('div.segments', {role: 'group', 'aria-label': label}, names.map((name, i) => h('button', {
    'aria-pressed': String(i === chosen),
    click({currentTarget: pressed}) {
      for (const button of pressed.parentNode.children) button.ariaPressed = String(button === pressed);
      choose(i);
    },
  }, name)));
}

/** A button that unfolds actions. @param {string} label @param {Child} face @param {Child[]} buttons */
export function menu(label, face, ...buttons) {
  /** @param {{currentTarget: any}} event */
  function close({currentTarget}) {
    const details = currentTarget.closest('details');
    details.open = false;
    details.firstChild.focus();
  }
  return h('details.menu', {
    keydown: event => event.key === 'Escape' && close(event),
    focusout({currentTarget, relatedTarget}) {
      if (!currentTarget.contains(relatedTarget)) currentTarget.open = false;
    },
  }, h('summary', {'aria-label': label}, face), h('div', {tabindex: -1, click: close}, buttons));
}

export const toast = h('div.toast', {role: 'status'});
let toastTimer = 0;

/** Shows and speaks the result of the user's own action. @param {Child[]} text */
export function announce(...text) {
  update(toast, h('p', null, text));
  clearTimeout(toastTimer);
  toastTimer = setTimeout(() => update(toast), TOAST_MS);
}

/** @param {unknown} error */
export function failure(error) {
  if (error instanceof TypeError) reportError(error);
  return warning(visible(sentence(error instanceof Error ? error.message : 'a part of the console did not load')));
}

/**
 * Makes a listener that announces its failure.
 * @type {(action: (event: any) => unknown) => (event?: unknown) => Promise<void>}
 */
export const attempt = action => async event => {
  try {
    await action(event);
  } catch (error) {
    announce(failure(error));
  }
};

/**
 * Copies text with execCommand, because `navigator.clipboard` does not exist on a page without TLS.
 * @param {string} text
 */
export function copy(text) {
  /** @param {ClipboardEvent} event */
  function fill(event) {
    event.clipboardData?.setData('text/plain', text);
    event.preventDefault();
  }
  document.addEventListener('copy', fill);
  announce(document.execCommand('copy') ? success('Copied') : warning('The browser refused to copy.'));
  document.removeEventListener('copy', fill);
}

/** @param {string} line with its words quoted by `shellQuote` */
export const command = line => h('div.command', null, h('code', null, line),
  h('button.plain', {'aria-label': 'Copy', title: 'Copy', click: () => copy(line)}, icon('copy')));
