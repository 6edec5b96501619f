// The screen Rules: all rules that the user may see, and the usage of their quotas.
import {h} from '../dom.js';
import {count, plural} from '../format.js';
import {lead} from '../ops/lead.js';
import {Source, empty, panel} from '../panel.js';
import {may} from '../session.js';
import {card, table, visible} from '../widgets.js';
import {rules} from './known.js';
import {REFRESH_MS, demands, usageOf} from './parts.js';
import {SHARE_TIGHT, fullness, prefixLink} from './quotas.js';

/** @typedef {import('./known.js').Rule} Rule */

/** @param {Rule[]} all */
function finding(all) {
  const tight = all.filter(({usage}) => usage && usage.share >= SHARE_TIGHT).length;
  return [
    h('h1', null, all.length ? plural(all.length, 'rule guards', 'rules guard') : 'No rule guards', ' your keys',
      tight > 0 && [', and ', h('em.care', null,
        `${count(tight)} ${tight === 1 ? 'quota is' : 'quotas are'} at ${fullness(SHARE_TIGHT)} or more`)]),
    h('p', null, 'A write must satisfy every rule that matches its key. Deletes always pass. Change rules with ',
      h('code', null, 'tierkv rule'), '.', !may('admin') && ' You see only the rules of the keys that you may use.'),
  ];
}

/** @param {Rule[]} all */
function ruleTable(all) {
  if (!all.length) {
    return empty('A rule refuses broken values, limits a prefix, or keeps its values secret.',
      'tierkv rule set shop/ --suffix .json --format json');
  }
  return table(['Rule', 'Prefix', 'Suffix', 'Demands', 'Quota'], all.map(rule => [
    h('code', null, visible(rule.name)), prefixLink(rule.prefix ?? ''), h('code', null, visible(rule.suffix ?? '')),
    demands(rule), usageOf(rule),
  ]), all.map(rule => rule.name));
}

/** @param {AbortSignal} signal */
export default function rulesPage(signal) {
  const source = new Source(signal,
    () => rules.refresh().then(all => rules.refusal ? Promise.reject(rules.refusal) : all), REFRESH_MS);
  return h('main.page.ops', null,
    lead('Rules', source, finding),
    card('all-rules', 'All rules', null, panel(source, 'read or write', ruleTable)));
}
