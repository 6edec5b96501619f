// Finds the line and column at which a rule refused a value or a search matched, and sends the editor there.
import {keyLink} from '../session.js';
import {faultyLine, offsetOf} from './json.js';

/** @typedef {{line: number, column: number}} Place both count from 1 */

/** Fires the event `wanted` when `goTo` asks the editor to move its caret. */
export const places = new EventTarget();
/** @type {Place & {key: string} | undefined} */
let wanted;

/**
 * Follows the names through the blocks of YAML, or the lines of `.properties` and `.env`. It stops at a list, and at
 * whatever else it cannot follow.
 * @param {string} text @param {string[]} names @returns {Place}
 */
function placeInBlocks(text, names) {
  let block = text.split('\n').map((line, i) => ({line: i + 1, column: line.search(/\S/) + 1, text: line.trim()}))
    .filter(row => !/^(#|---|$)/.test(row.text));
  let place = {line: 1, column: 1};
  for (const name of names) {
    const at = block.findIndex(row => row.column === block[0].column
      && /^(?:export +)?["']?(.*?)["']?\s*[:=]/.exec(row.text.slice(0, name.length + 80))?.[1] === name);
    if (at < 0) break;
    const found = block[at];
    const end = block.findIndex((row, i) => i > at && row.column <= found.column);
    [place, block] = [found, block.slice(at + 1, end < 0 ? undefined : end)];
  }
  return place;
}

/** @param {string} text @param {number} offset @returns {Place} */
export function placeAt(text, offset) {
  const lines = text.slice(0, offset).split('\n');
  return {line: lines.length, column: lines[lines.length - 1].length + 1};
}

/** @param {string} text @param {string} pointer a JSON pointer @returns {Place} */
export function placeOf(text, pointer) {
  const names = pointer.split('/').slice(1).map(name => name.replaceAll('~1', '/').replaceAll('~0', '~'));
  if (faultyLine(text)) return placeInBlocks(text, names);
  return placeAt(text, offsetOf(text, names));
}

/** @param {string} key @param {Place} place */
export function goTo(key, {line, column}) {
  wanted = {key, line, column};
  location.hash = keyLink(key);
  places.dispatchEvent(new Event('wanted'));
}

/** Returns the wanted place once, to the editor of its key. @param {string} key */
export function takePlace(key) {
  const place = wanted?.key === key && wanted;
  if (place) wanted = undefined;
  return place;
}
