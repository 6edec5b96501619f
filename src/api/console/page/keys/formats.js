// Tells the format of a value, and whether a merge has damaged it.
//
// The page has no parser for YAML or properties. So it lists what is doubtful in a text: a repeated name, a line that
// fits no block, a value of several lines. A merge passes only if each of its doubts is also in one of its sources.
import {faultyLine, repeatedNames} from './json.js';

/** @typedef {{reason: string, text: string}} Doubt `text` tells doubts apart. It may be secret, and is never shown */
/** @typedef {{depth: number, names: Set<string>}} Block a map or a list of YAML */

const REPEATED = 'the result would have the same name twice';
const MISPLACED = 'the result would have a line that does not fit its block';
const MIXED = 'the result would mix both changes in one value';
const DANGLING = 'the result would have an alias without its anchor';

const BLANK = /^\s*(#|$)/;
const DOCUMENT_MARK = /^(---|\.\.\.)\s*(#|$)/;
/** A line of YAML: its indentation and dashes, its name, and its value without anchor and tag. */
const YAML_LINE = /^( *(?:-(?: +|$))*)(?:("[^"]*" *|'[^']*' *|[^\s"'[{#](?:(?! #).)*?):(?:\s+|$))?(?:[&!]\S*\s*)*(.*)/s;
const ANCHOR_OR_ALIAS = /(?<=^|[\s,[{])([&*])([^\s,[\]{}]+)/g;
const QUOTED = /"(?:\\.|[^"\\])*"|'[^']*'/gs;
const SECTION = /^\s*\[(\[?)[^\]]+\]/;
const PROPERTY = /^\s*(?:export\s+)?((?:\\.|[^\s=:#!;[\]{}])(?:\\.|[^\s=:])*)[\s=:]*(.*)/s;

/** @param {string} key @param {string} value @returns {'JSON' | 'YAML' | 'Properties' | 'Text'} */
export function formatOf(key, value) {
  if (/\.ya?ml$/i.test(key)) return 'YAML';
  if (/\.(properties|ini|env|toml)$/i.test(key)) return 'Properties';
  return /\.json$/i.test(key) || /^\s*(\{\s*["}]|\[\s*["{[\]\d])/.test(value) ? 'JSON' : 'Text';
}

/** @param {string} text */
const rowsOf = text => text.replace(/^\ufeff/, '').split(/\r?\n/);
/** @param {string} row */
const indentOf = row => row.search(/[^ ]|$/);
/** @param {string} name */
const unquoted = name => name.trim().replace(/^(["'])(.*)\1$/, '$2');

/** Notes a name, and doubts it if it is known. @param {Set<string>} names @param {string} name */
function* claim(names, name) {
  if (names.has(name)) yield {reason: REPEATED, text: name};
  names.add(name);
}

/** @param {string} text @returns {Doubt[]} */
function jsonDoubts(text) {
  if (faultyLine(text)) return [{reason: 'the result would not be valid JSON', text: ''}];
  return repeatedNames(text).map(name => ({reason: REPEATED, text: name}));
}

/**
 * Returns the depths of the lists and the map that a line has an entry in. A list may have the column of its map, and
 * so counts as half a column deeper.
 * @param {string} row
 */
function yamlEntry(row) {
  const [, lead = '', name, value = ''] = YAML_LINE.exec(row) ?? [];
  const depths = [...lead.matchAll(/-/g)].map(dash => dash.index + 0.5);
  if (name !== undefined) depths.push(lead.length);
  return {depths, name, value: BLANK.test(value) ? '' : value};
}

/**
 * Returns the index after the last line of the value that begins at `start`.
 * @param {string[]} rows @param {number} start
 */
function endOfYamlValue(rows, start) {
  const {depths, value} = yamlEntry(rows[start]);
  const column = depths.at(-1) ?? -1;
  let end = start + 1;
  for (let at = end; at < rows.length && !DOCUMENT_MARK.test(rows[at]); at++) {
    if (BLANK.test(rows[at])) continue;
    const continues = (value || end > start + 1) && indentOf(rows[at]) > column;
    if (!continues && yamlEntry(rows[at]).depths.length) break;
    end = at + 1;
  }
  return end;
}

/**
 * Whether a value is a block of text (`|` or `>`) with a sound indentation. Its lines may then say anything.
 * @param {string} value @param {string[]} rows
 */
function isTextBlock(value, rows) {
  const indents = rows.slice(1).filter(row => row.trim()).map(indentOf);
  return /^[|>][+-]?\s*(#|$)/.test(value)
    && indents.every(indent => indent >= indents[0] && indent > indentOf(rows[0]));
}

/** Whether a value opens a quote or a bracket that it does not close. @param {string} value */
function isUnclosed(value) {
  const bare = value.replace(QUOTED, '…');
  return /^["']/.test(bare) || (/^[[{]/.test(bare) && bare.split(/[[{]/).length > bare.split(/[\]}]/).length);
}

/**
 * Closes and opens blocks for an entry. Returns whether it fits: a new block needs an entry without a value above it.
 * @param {Block[]} blocks @param {number} depth @param {boolean} mayOpen
 */
function enter(blocks, depth, mayOpen) {
  const closed = blocks.splice(blocks.findLastIndex(block => block.depth <= depth) + 1);
  if (blocks.at(-1)?.depth === depth) return true;
  blocks.push({depth, names: new Set()});
  return mayOpen && !closed.length;
}

/** @param {string} text @returns {Generator<Doubt>} */
function* yamlDoubts(text) {
  const rows = rowsOf(text);
  let [blocks, anchors, mayOpen] = [/** @type {Block[]} */ ([]), new Set(), true];
  for (let at = 0, end = 1; at < rows.length; at = end++) {
    if (DOCUMENT_MARK.test(rows[at])) [blocks, anchors, mayOpen] = [[], new Set(), true];
    if (DOCUMENT_MARK.test(rows[at]) || BLANK.test(rows[at])) continue;
    const {depths, name, value} = yamlEntry(rows[at]);
    for (const [i, depth] of depths.entries()) {
      if (!enter(blocks, depth, mayOpen || i > 0)) yield {reason: MISPLACED, text: rows[at]};
    }
    if (name !== undefined) yield* claim(blocks[blocks.length - 1].names, unquoted(name));
    end = endOfYamlValue(rows, at);
    const own = rows.slice(at, end);
    mayOpen = !value && own.length === 1;
    if (isTextBlock(value, own)) continue;
    if (isUnclosed([value, ...own.slice(1)].join('\n'))) {
      yield {reason: MIXED, text: rows.slice(at).join('\n')};
      return;
    }
    if (own.length > 1) yield {reason: MIXED, text: own.join('\n')};
    for (const [, sign, anchor] of own.join('\n').matchAll(ANCHOR_OR_ALIAS)) {
      if (sign === '&') yield* claim(anchors, `&${anchor}`);
      else if (!anchors.has(`&${anchor}`)) yield {reason: DANGLING, text: anchor};
    }
  }
}

/**
 * Returns the index after the last line of a value, which a backslash or a quote may continue.
 * @param {string[]} rows @param {number} start @param {string} value
 */
function endOfProperty(rows, start, value) {
  const [quote] = /^("""|'''|"|')/.exec(value) ?? [];
  /** @param {string} rest */
  const closes = rest => rest.replace(/\\./g, '').includes(quote ?? '');
  let last = start;
  if (quote && !closes(value.slice(quote.length))) {
    do last++; while (last < rows.length && !closes(rows[last]));
  }
  while (rows[last]?.replace(/\\./g, '').endsWith('\\')) last++;
  return last + 1;
}

/** Covers .properties, .env, .ini and .toml. @param {string} text @returns {Generator<Doubt>} */
function* propertiesDoubts(text) {
  const rows = rowsOf(text);
  const sections = new Set();
  let names = new Set();
  for (let at = 0, end = 1; at < rows.length; at = end++) {
    const [section, repeatable] = SECTION.exec(rows[at]) ?? [];
    if (section) names = new Set();
    if (section && !repeatable) yield* claim(sections, section.trim());
    const [, name, value] = PROPERTY.exec(rows[at]) ?? [];
    if (name === undefined) continue;
    yield* claim(names, unquoted(name));
    end = endOfProperty(rows, at, value ?? '');
    if (end > at + 1) yield {reason: MIXED, text: rows.slice(at, end).join('\n')};
  }
}

/** Chooses the check by the key's name, or else by the first line. @param {string} key @param {string} value */
function checkFor(key, value) {
  const format = formatOf(key, value);
  if (format !== 'Text') return {JSON: jsonDoubts, YAML: yamlDoubts, Properties: propertiesDoubts}[format];
  const first = rowsOf(value).find(row => !BLANK.test(row)) ?? '';
  if (SECTION.test(first) || /^(export +)?[\w.-]+ *=/.test(first)) return propertiesDoubts;
  return DOCUMENT_MARK.test(first) || yamlEntry(first).depths.length ? yamlDoubts : () => [];
}

/**
 * Says why a merged value may be invalid although its sources are not, if so.
 * @param {string} key @param {string} merged @param {string[]} sources @returns {string | undefined}
 */
export function damageOf(key, merged, sources) {
  /** @type {(text: string) => Iterable<Doubt>} */
  const check = checkFor(key, sources[0]);
  const [found, ...known] = [merged, ...sources].map(text => Map.groupBy(check(text), one => one.reason + one.text));
  for (const [id, same] of found) {
    if (known.every(doubts => (doubts.get(id)?.length ?? 0) < same.length)) return same[0].reason;
  }
  return undefined;
}
