// Shows how two versions of a key differ, in their values and in their flags.
import {h} from '../dom.js';
import {veiled} from '../rules/secrets.js';
import {diffView} from './diff.js';

/** @typedef {import('./store.js').Entry} Entry */

/** @param {Entry} from @param {Entry} to @param {number} [context] unchanged lines around each change */
export function versionDiff(from, to, context) {
  const changesFlags = from.revision > 0 && to.revision > 0 && from.flags !== to.flags;
  return [
    changesFlags && h('div.file.flags', null, `The flags change from ${from.flags ?? 0} to ${to.flags ?? 0}.`),
    veiled(to.key, () => changesFlags && from.value === to.value
      ? h('div.file', null, 'The value is the same.') : diffView(from.value, to.value, context)),
  ];
}
