// A folder as a table of its values, those of its subfolders included.
import {isUtf8} from '../bytes.js';
import {h} from '../dom.js';
import {bytes, count} from '../format.js';
import {Source, empty, panel} from '../panel.js';
import {rules} from '../rules/known.js';
import {isMasked, mask, masks, reveal} from '../rules/secrets.js';
import {keyLink} from '../session.js';
import {card, mark, spelled, table, visible} from '../widgets.js';
import {drafts} from './drafts.js';
import {list, readKey, rowOf} from './store.js';

/** @typedef {import('./store.js').Row & {value?: string | null}} Row a large value is not loaded */

const REFRESH_MS = 5000;
const ROWS_AT_ONCE = 50;
const ROWS_MAX = 500;
const VALUE_BYTES_MAX = 16 << 10;
const EXCERPT_LINES = 3;
const EXCERPT_LENGTH = 160;

/**
 * Lists the keys, then reads each small value that is not in `known`. A list with values could return megabytes.
 * @param {string} prefix @param {number} limit @param {Row[]} known @param {AbortSignal} signal
 */
async function loadRows(prefix, limit, known, signal) {
  /** @type {{keys: unknown[], next?: string}} */
  const page = await list({prefix, limit, details: true}, signal);
  const before = new Map(known.map(row => [row.key, row]));
  /** @type {Row[]} */
  const rows = await Promise.all(page.keys.map(rowOf).map(async row => {
    const old = before.get(row.key);
    if (old?.revision === row.revision) return {...row, value: old.value};
    return (row.size ?? 0) > VALUE_BYTES_MAX ? row : {...row, value: (await readKey(row.key)).value};
  }));
  return {rows: rows.filter(({value}) => value !== null), hasMore: Boolean(page.next)};
}

/** @param {Row} row */
function excerpt({key, value}) {
  if (typeof value !== 'string') return h('span.muted', null, 'Too large for this table');
  if (isMasked(key)) return mask(key, () => reveal(key));
  const hide = rules.hides(key) && h('button.link', {click: () => reveal(key, false)}, 'Hide');
  if (!value || !isUtf8(value)) return [h('span.muted', null, value ? 'Binary data ' : 'Empty '), hide];
  const whole = value.replace(/\n$/, '');
  const lines = [...whole.slice(0, 2 * EXCERPT_LENGTH)].slice(0, EXCERPT_LENGTH).join('').split('\n', EXCERPT_LINES);
  return [h('pre', null, lines.map((line, i) => [i > 0 && '\n', spelled(line)]),
    lines.join('\n') !== whole && h('span.muted', null, ' …')), hide];
}

/** @param {string} prefix @param {AbortSignal} signal */
export function valuesCard(prefix, signal) {
  let limit = ROWS_AT_ONCE;
  /** @type {Source<Awaited<ReturnType<loadRows>>>} */
  const source = new Source(signal, until => loadRows(prefix, limit, source.data?.rows ?? [], until), REFRESH_MS);
  function showMore() {
    limit = Math.min(limit + ROWS_AT_ONCE, ROWS_MAX);
    source.refresh();
  }
  drafts.addEventListener('published', () => source.refresh(), {signal});
  masks.addEventListener('change', () => source.redraw(), {signal});
  return card('sheet.values', 'Values', null, panel(source, 'read', ({rows, hasMore}) => {
    if (!rows.length && !hasMore) return empty('This folder has no keys.');
    return [
      table(['Key', 'Value', '>Size'], rows.map(row => [
        h('a.key', {href: keyLink(row.key)}, visible(row.key.slice(prefix.length) || row.key)),
        excerpt(row),
        h('span.row.muted', null, bytes(row.size ?? 0), row.tier && mark(row.tier)),
      ]), rows.map(({key}) => key)),
      hasMore && h('p.foot.muted.small', null, `These are the first ${count(rows.length)} keys. `, limit < ROWS_MAX
        ? h('button.link', {click: showMore}, 'Show more') : 'The tree and the search lead to the others.'),
    ];
  }));
}
