// The Overview shows the tiers of one node, because each node places its data by itself.
import {get} from './api.js';
import {fieldOf, shellQuote} from './bytes.js';
import {h, update} from './dom.js';
import {sampled, short} from './format.js';
import {Chart} from './ops/chart.js';
import {hourCard, hourSource} from './ops/hour.js';
import {lead} from './ops/lead.js';
import {nodeChoice} from './ops/node_choice.js';
import {finding, fitNote, keysOf, ribbons, stack} from './ops/tiers.js';
import {whatIf} from './ops/what_if.js';
import {empty, panel, Source} from './panel.js';
import {rolloutNotice} from './rollouts/plans.js';
import {quotaWarnings} from './rules/quotas.js';
import {keyLink, link, may, session} from './session.js';
import {card, MEDIUM, segments, split, table, TIERS, visible} from './widgets.js';

const TIERS_EVERY_MS = 2000;
const TOP_EVERY_MS = 5000;
const QUOTAS_EVERY_MS = 15000;

/** Returns an example `tierkv put` command that the user's rights allow, if there is one. */
function firstWrite() {
  const grant = session.identity?.grants?.find(each => 'prefix' in each && each.allow.includes('write'));
  if (grant || may('admin')) return `tierkv put ${shellQuote(`${grant?.prefix ?? ''}greeting`)} hello`;
}

/** @param {AbortSignal} signal @param {() => Promise<string>} whose */
function mostRead(signal, whose) {
  let byKey = 0;
  /** @type {Source<{top: Record<'reads' | import('./widgets.js').Tier, number>[]}>} */
  const source = new Source(signal,
    async signal => get('tiers/top', {node: await whose(), by: byKey ? 'key' : 'prefix'}, signal), TOP_EVERY_MS);
  const kinds = segments('Count by', ['Prefixes', 'Keys'], byKey, index => {
    byKey = index;
    source.reset();
  });
  const body = panel(source, 'monitor', ({top}) => {
    if (!top.length) return empty('No read of your keys was sampled in the last minute.', 'tierkv get KEY');
    const names = top.map(row => fieldOf(row));
    return table([byKey ? 'Key' : 'Prefix', '>Reads/s', 'Answered by'], names.map((name, i) => [
      h('a.key', {href: byKey ? keyLink(name) : link('keys', name), title: name}, visible(name)),
      sampled(top[i].reads),
      split(TIERS.map(tier => top[i][tier])),
    ]), names);
  });
  return {source, element: card('third.most-read', 'Most read', kinds, body)};
}

/** @param {AbortSignal} signal */
function tightQuotas(signal) {
  const element = h('div.quotas');
  const status = new Source(signal, signal => get('status', {}, signal), QUOTAS_EVERY_MS);
  status.subscribe(() => update(element, !status.error && quotaWarnings(status.data?.quotas)));
  return element;
}

/** @param {AbortSignal} signal */
export default function overview(signal) {
  let span = 1;
  const {select, whose} = nodeChoice(signal, () => {
    for (const source of [tiers, hour, prediction.source, top.source]) source.reset();
  }, 'overview');
  /** @type {Source<import('./ops/tiers.js').Tiers>} */
  const tiers = new Source(signal, async signal => get('tiers', {node: await whose()}, signal), TIERS_EVERY_MS);
  const hour = hourSource(signal, whose);
  const prediction = whatIf(signal, whose);
  const top = mostRead(signal, whose);
  const chart = new Chart('ribbons', 'Measured share of each tier');
  const spans = segments('Time window', ['10 s', '1 min', '5 min'], span, index => {
    span = index;
    tiers.redraw();
  });
  return h('main.page.ops', null,
    lead('Overview', tiers, data => finding(data, span), select, spans),
    rolloutNotice('', signal),
    tightQuotas(signal),
    h('section.card.hero', {'aria-label': 'Tiers'}, panel(tiers, 'monitor', data => [
      stack(data, span),
      keysOf(data) ? h('div.shares', null, ribbons(chart, data, span), chart.tableButton)
        : empty('Write a key to see where it lies and which tier answers its reads.', firstWrite()),
      fitNote(data),
    ])),
    prediction.element,
    top.element,
    hourCard('', 'Reads a second, last hour', hour, {
      layers: () => TIERS.map(tier => ({name: MEDIUM[tier], kind: tier, of: step => step[tier]})),
      format: short,
      stacked: true,
    }));
}
