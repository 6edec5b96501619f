// Names the prefixes that are close to their quota.
import {h} from '../dom.js';
import {bytes, count, plural} from '../format.js';
import {link} from '../session.js';
import {visible, warning} from '../widgets.js';

/**
 * @typedef {{rule: string, prefix: string, bytes: number, bytes_max?: number, keys: number, keys_max?: number,
 *   share: number}} Quota an entry of `quotas` in /status
 */

export const SHARE_TIGHT = 0.8;
const NAMES_MAX = 3;

/**
 * Formats a quota's usage as a percentage. Rounds down, so that 100% means full.
 * @param {number} share
 */
export const fullness = share => `${Math.floor(100 * share + 1e-9)}%`;

/** @param {string} prefix */
export const prefixLink = prefix =>
  prefix ? h('a.key', {href: link('keys', prefix)}, visible(prefix)) : h('a', {href: link('keys')}, 'All keys');

/** @param {Quota} quota */
function warningOf({prefix, bytes: used, bytes_max = 0, keys, keys_max = 0, share}) {
  const byKeys = keys_max > 0 && (!bytes_max || keys / keys_max > used / bytes_max);
  return h('p.quota', null, warning(prefixLink(prefix), `: ${fullness(share)} of the quota is used, `,
    byKeys ? `${count(keys)} of ${plural(keys_max, 'key')}.` : `${bytes(used)} of ${bytes(bytes_max)}.`));
}

/**
 * Returns warnings for the quotas that are nearly used up, the fullest first.
 * @param {Quota[]} [quotas]
 */
export function quotaWarnings(quotas = []) {
  const tight = quotas.filter(({share}) => share >= SHARE_TIGHT).sort((a, b) => b.share - a.share);
  return [tight.slice(0, NAMES_MAX).map(warningOf), tight.length > NAMES_MAX
    && h('p.quota', null, h('a', {href: link('rules')}, `and ${count(tight.length - NAMES_MAX)} more`))];
}
