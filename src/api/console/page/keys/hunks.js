// Compares and merges values by lines. Only "\n" ends a line, so a CR is a character like any other.

/**
 * A run of changed lines, at index `from` in the old value and `to` in the new. A `rough` hunk may include unchanged
 * lines.
 * @typedef {{from: number, to: number, removed: string[], added: string[], rough?: boolean}} Hunk
 */

const COMPARE_MS_MAX = 100;
const {diffArrays} = await import(new URL('../lib/diff.js', import.meta.url).href);

/** @param {string | null} value */
export const linesOf = value => value?.split('\n') ?? [];

/** Counts the equal elements at both ends. @param {ArrayLike<string>} a @param {ArrayLike<string>} b */
export function commonEnds(a, b) {
  const shorter = Math.min(a.length, b.length);
  let [head, tail] = [0, 0];
  while (head < shorter && a[head] === b[head]) head++;
  while (head + tail < shorter && a[a.length - 1 - tail] === b[b.length - 1 - tail]) tail++;
  return [head, tail];
}

/**
 * Compares two lists of lines. The algorithm is quadratic, so after a timeout all lines count as replaced.
 * @param {string[]} old @param {string[]} now
 * @returns {{value: string[], added?: boolean, removed?: boolean, rough?: boolean}[]}
 */
function compare(old, now) {
  const replaced = [{value: old, removed: true}, {value: now, added: true}].filter(part => part.value.length);
  const deadline = Date.now() + COMPARE_MS_MAX;
  /** @param {string} a @param {string} b */
  function comparator(a, b) {
    if (a !== b && Date.now() > deadline) throw new RangeError('out of time');
    return a === b;
  }
  try {
    // Past the end of one side nothing is compared, and the deadline would pass unseen. So both get a last element.
    return replaced.length < 2 ? replaced : diffArrays([...old, '\n'], [...now, '\n'], {comparator});
  } catch {
    return replaced.map(part => ({...part, rough: true}));
  }
}

/** @param {string[]} old @param {string[]} now */
export function hunksOf(old, now) {
  const [head, tail] = commonEnds(old, now);
  const parts = compare(old.slice(head, old.length - tail), now.slice(head, now.length - tail));
  /** @type {Hunk[]} */
  const hunks = [{from: head, to: head, removed: [], added: [], rough: parts[0]?.rough}];
  let [from, to] = [head, head];
  for (const {value, added, removed} of parts) {
    const hunk = hunks[hunks.length - 1];
    if (!added) from += value.length;
    if (!removed) to += value.length;
    if (added) hunk.added = hunk.added.concat(value);
    else if (removed) hunk.removed = hunk.removed.concat(value);
    else hunks.push({from, to, removed: [], added: []});
  }
  return hunks.filter(({removed, added}) => removed.length || added.length);
}

/**
 * Applies the edits of both versions, unless they touch.
 * @param {string} base @param {[string, string]} versions @returns {{value?: string, obstacle?: string}}
 */
export function merge(base, ...versions) {
  const lines = linesOf(base);
  const hunks = versions.flatMap(version => hunksOf(lines, linesOf(version))).sort((a, b) => a.from - b.from);
  const pieces = [];
  let done = 0;
  for (const {from, removed, added} of hunks) {
    if (pieces.length && from <= done) {
      if (hunks.some(hunk => hunk.rough)) return {obstacle: 'the changes are too large to compare'};
      const line = Math.min(from + 1, lines.length);
      return {obstacle: `${from < done ? 'both of you changed' : 'the two changes touch at'} line ${line} of the base`};
    }
    pieces.push(lines.slice(done, from), added);
    done = from + removed.length;
  }
  return {value: [...pieces, lines.slice(done)].flat().join('\n')};
}
