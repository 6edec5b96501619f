// What a rule demands and how much of its quota is used, and the card of the rules for a key or a folder.
import {get} from '../api.js';
import {segment} from '../bytes.js';
import {dialog} from '../dialog.js';
import {h} from '../dom.js';
import {bytes, count, plural} from '../format.js';
import {Source, panel} from '../panel.js';
import {link} from '../session.js';
import {card, spelled, visible, warning} from '../widgets.js';
import {rules} from './known.js';
import {SHARE_TIGHT, fullness} from './quotas.js';

/** @typedef {import('./known.js').Rule} Rule */

export const REFRESH_MS = 5000;
const CARD_RULES_MAX = 6;
/** @type {Record<string, string>} */
const FORMATS = {json: 'JSON', yaml: 'YAML', properties: '.properties', env: '.env'};

/** @param {Rule} rule */
async function showSchema({name}) {
  const text = await get(`rules/${segment(name)}`).then(
    ({schema}) => JSON.stringify(schema, null, 2) ?? 'The rule no longer has a schema.',
    error => `The schema cannot be read: ${error.message}`);
  const lines = text.split('\n').map(line => [spelled(line), '\n']);
  dialog('Schema', [h('p.key', null, visible(name)), h('pre.schema', {tabindex: 0}, lines)], {wide: true});
}

/** @param {Rule} rule */
export function demands(rule) {
  const {format, has_schema: hasSchema, write_bytes_per_second: rate, secret, team} = rule;
  const tags = [format && (FORMATS[format] ?? format), rate && `writes up to ${bytes(rate)}/s`, secret && 'secret'];
  return h('div.demands', null, tags.map(text => text && h('span.tag', null, text)),
    team && h('span.tag', null, 'team ', visible(team)),
    hasSchema && h('button.link', {click: () => showSchema(rule)}, 'Schema…'));
}

/** @param {Rule} rule */
export function usageOf({bytes: bytesMax, keys: keysMax, usage}) {
  if (!bytesMax && !keysMax) return null;
  const limits = [
    bytesMax && `${usage ? bytes(usage.bytes) : '?'} of ${bytes(bytesMax)}`,
    keysMax && `${usage ? count(usage.keys) : '?'} of ${plural(keysMax, 'key')}`,
  ].filter(Boolean).join(' · ');
  if (!usage) return h('div.room', null, h('span', null, limits), h('span.muted', null, 'not counted yet'));
  const tight = usage.share >= SHARE_TIGHT;
  return h('div.room', null, h('span', null, limits), tight ? warning(fullness(usage.share)) : fullness(usage.share),
    h('div.gauge', {'aria-hidden': true}, h(tight ? 'i.care' : 'i', {'--w': Math.min(1, usage.share)})));
}

/** @param {Rule} rule */
function item(rule) {
  const {name, prefix = '', suffix = ''} = rule;
  const pattern = `${prefix}*${suffix}`;
  return h('li', {'data-id': name}, h('p.key', null, visible(name)),
    ![pattern, prefix].includes(name) && h('p.muted.small', null, 'for ', h('code', null, visible(pattern))),
    demands(rule), usageOf(rule));
}

/**
 * Returns the card with the rules of a key or folder, hidden while none applies. A folder also shows the rules for
 * parts of it, after its own.
 * @param {{key: string} | {prefix: string}} range @param {AbortSignal} signal
 */
export function rulesCard(range, signal) {
  const source = new Source(signal, () => rules.refresh(), REFRESH_MS);
  // No sorting is needed: the server returns the rules in prefix order.
  const applying = () => 'key' in range ? rules.matching(range.key)
    : (rules.all ?? []).filter(({prefix = ''}) => range.prefix.startsWith(prefix) || prefix.startsWith(range.prefix));
  const element = card('rules', 'Rules', h('a.small', {href: link('rules')}, 'All rules'), panel(source, 'read', () => {
    const all = applying();
    return [h('ul', null, all.slice(0, CARD_RULES_MAX).map(item)),
      all.length > CARD_RULES_MAX && h('p.muted.small', null, `and ${count(all.length - CARD_RULES_MAX)} more`)];
  }));
  source.subscribe(() => {
    element.hidden = !applying().length;
  });
  return element;
}
