// Checks and indents JSON as text. Parsing it would round numbers, and drop duplicate names.

const STRING = /"[ !#-[\]-\uffff]*(?:\\(?:["\\/bfnrt]|u[\da-fA-F]{4})[ !#-[\]-\uffff]*)*"/;
const SCALAR = /-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?|true|false|null/;
const TOKEN = new RegExp(`(${STRING.source})|(${SCALAR.source})|(?!^\ufeff)[^ \t\r\n]`, 'g');
/** The kinds of token that begin a value: string, other scalar, object and array. */
const VALUE = ['string', 'scalar', '{', '['];
/** The size limit of an indented value. Indentation grows with the square of the nesting depth. */
const INDENTED_MIB_MAX = 8;

/** Returns the number of the first line with a mistake, or 0 for valid JSON. @param {string} text */
export function faultyLine(text) {
  /** @type {string[]} */
  const closers = [];
  let expected = VALUE;
  for (const {0: token, 1: string, 2: scalar, index} of text.matchAll(TOKEN)) {
    let kind = scalar ? 'scalar' : token;
    if (string) kind = expected.includes('name') ? 'name' : 'string';
    if (!expected.includes(kind)) return text.slice(0, index).split('\n').length;
    if (kind === '{' || kind === '[') closers.push(kind === '{' ? '}' : ']');
    if (kind === '}' || kind === ']') closers.pop();
    const closer = closers.at(-1);
    const member = closer === '}' ? ['name'] : VALUE;
    if (!closer) expected = [];
    else if (kind === '{' || kind === '[') expected = [...member, closer];
    else expected = {name: [':'], ':': VALUE, ',': member}[kind] ?? [',', closer];
  }
  return expected.length ? text.trimEnd().split('\n').length : 0;
}

/** Returns each name that an object has once more. @param {string} text valid JSON */
export function repeatedNames(text) {
  /** The names in each open object. @type {Set<string>[]} */
  const open = [];
  const repeated = [];
  let previous = '';
  for (const [token] of text.matchAll(TOKEN)) {
    if (token === '{') open.push(new Set());
    if (token === '}') open.pop();
    if (token === ':') {
      const [names, name] = [open[open.length - 1], JSON.parse(previous)];
      if (names.has(name)) repeated.push(name);
      names.add(name);
    }
    previous = token;
  }
  return repeated;
}

/**
 * Returns where the member or item with this path begins, or else its nearest parent.
 * @param {string} text valid JSON @param {string[]} names
 */
export function offsetOf(text, names) {
  /** The index in each open array, and -1 for each open object. @type {number[]} */
  const open = [];
  let [found, offset, previous] = [0, 0, ''];
  for (const {0: token, index} of text.matchAll(TOKEN)) {
    const depth = open.length;
    if (token === '}' || token === ']') {
      open.pop();
      if (depth <= found + 1) break;
    } else if (token === ',' && depth === found) {
      break;
    } else if (depth === found + 1 && ['{', '[', ','].includes(previous)) {
      const name = open[found] < 0 ? JSON.parse(token) : String(open[found]++);
      if (name === names[found]) [found, offset] = [found + 1, index];
    }
    if (found === names.length) break;
    if (token === '{' || token === '[') open.push(token === '{' ? -1 : 0);
    previous = token;
  }
  return offset;
}

/**
 * Indents JSON, changing only the white space between tokens. Throws if the result is too large.
 * @param {string} text valid JSON
 */
export function indent(text) {
  const newline = /\r\n?|\n/.exec(text)?.[0] ?? '\n';
  let depth = 0;
  const pieces = (text.match(TOKEN) ?? ['']).map((token, i, tokens) => {
    const previous = tokens[i - 1];
    const opened = previous === '{' || previous === '[';
    const closes = token === '}' || token === ']';
    depth += Number(opened) - Number(closes);
    if (opened !== closes || previous === ',') return newline + '  '.repeat(depth) + token;
    return previous === ':' ? ` ${token}` : token;
  });
  if (pieces.reduce((sum, piece) => sum + piece.length, 0) > INDENTED_MIB_MAX << 20) {
    throw new Error(`the indented value would exceed ${INDENTED_MIB_MAX} MiB`);
  }
  return (text.startsWith('\ufeff') ? '\ufeff' : '') + pieces.join('') + text.slice(text.trimEnd().length);
}
