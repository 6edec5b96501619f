// Shows how two values differ.
import {sizeOf} from '../bytes.js';
import {h, keep, update} from '../dom.js';
import {bytes, plural} from '../format.js';
import {spelled} from '../widgets.js';
import {commonEnds, hunksOf, linesOf} from './hunks.js';
import {whyNotText} from './store.js';

/** @typedef {{kind: 'same' | 'del' | 'ins' | 'gap', number?: number, text: string, other?: string}} Line */

const LINES_AT_ONCE = 200;
const UNCHANGED_LENGTH_MAX = 200;
const SIGNS = {same: '', gap: '', del: '−', ins: '+'};
const IN_WORD = /[\w\ud800-\udfff]/;

/** @param {string} text */
const clipEnd = text => text.length > UNCHANGED_LENGTH_MAX ? `${text.slice(0, UNCHANGED_LENGTH_MAX)}…` : text;
/** @param {string} text */
const clipStart = text => text.length > UNCHANGED_LENGTH_MAX ? `…${text.slice(-UNCHANGED_LENGTH_MAX)}` : text;

/** Marks the words in which a line differs from its counterpart. @param {string} text @param {string} other */
function marked(text, other) {
  const [head, tail] = commonEnds(text, other);
  let [start, end] = [head, text.length - tail];
  while (IN_WORD.test(text.charAt(start - 1))) start--;
  while (IN_WORD.test(text.charAt(end))) end++;
  return [spelled(clipStart(text.slice(0, start))), h('mark', null, spelled(text.slice(start, end))),
    spelled(clipEnd(text.slice(end)))];
}

/** @param {Line} line */
function row({kind, number, text, other}) {
  return h(`div.line.${kind}`, null, h('span.no', null, number), h('span.sign', null, SIGNS[kind]),
    h('code', null, other === undefined ? spelled(text) : marked(text, other)));
}

/** @param {string[]} old @param {string[]} now @param {number} context unchanged lines around each change */
function textLines(old, now, context) {
  /** @type {Line[]} */
  const lines = [];
  let shown = 0;
  /** @param {number} end */
  function sameUntil(end) {
    for (; shown < end; shown++) lines.push({kind: 'same', number: shown + 1, text: clipEnd(now[shown])});
  }
  hunksOf(old, now).forEach(({from, to, removed, added}, at, hunks) => {
    if (at && to - context > shown) lines.push({kind: 'gap', text: ''});
    shown = Math.max(shown, to - context);
    sameUntil(to);
    removed.forEach((text, i) => lines.push({kind: 'del', number: from + i + 1, text, other: added[i]}));
    added.forEach((text, i) => lines.push({kind: 'ins', number: to + i + 1, text, other: removed[i]}));
    shown += added.length;
    sameUntil(Math.min(shown + context, hunks[at + 1]?.to ?? now.length));
  });
  return lines;
}

/** @param {Line['kind']} kind @param {string | null} value @returns {Line[]} */
function described(kind, value) {
  if (value === null) return [];
  return [{kind, text: `A value of ${bytes(sizeOf(value))} that ${whyNotText(value) || 'is text'}`}];
}

/** @param {Line[]} lines */
function view(lines) {
  const element = keep(h('div.diff'));
  /** @param {number} limit @returns {void} */
  const draw = limit => update(element, lines.slice(0, limit).map(row), lines.length > limit
    && h('button.link', {click: () => draw(2 * limit)}, `Show more (${plural(lines.length - limit, 'line')} left)`));
  draw(LINES_AT_ONCE);
  return element;
}

/** @param {string | null} old null if the key does not exist @param {string | null} now */
export function diffView(old, now, context = 1) {
  if (old === now) return view([{kind: 'same', text: 'No difference'}]);
  if (whyNotText(old ?? '') || whyNotText(now ?? '')) return view([...described('del', old), ...described('ins', now)]);
  return view(textLines(linesOf(old), linesOf(now), context));
}

/** Shows one value in the style of a diff. @param {string} value */
export function plainView(value) {
  return view(whyNotText(value) ? described('same', value)
    : linesOf(value).map((text, i) => ({kind: 'same', number: i + 1, text})));
}
