// The predicted part of the Overview: what other sizes of memory and SSD would gain and cost. It applies nothing.
import {get} from '../api.js';
import {dialog} from '../dialog.js';
import {h} from '../dom.js';
import {bytes, micros, percent, plural} from '../format.js';
import {empty, panel, Source} from '../panel.js';
import {card, command, labeled, MEDIUM, table, TIERS} from '../widgets.js';
import {Chart, lineLegend} from './chart.js';
import {bestPolicy, curveTable, drawCurve, policiesOf} from './curve.js';

/**
 * @typedef {Record<'hot_bytes' | 'warm_bytes' | 'share_hot' | 'share_cold' | 'latency_us' | 'total_cost',
 *   number>} Split
 * @typedef {{cheapest: Split, saving: string, settings?: string, hard_disk?: string}} Bill
 * @typedef {Record<'now' | 'asked', Split> & Record<'prices' | 'latencies_us', Record<string, number>>
 *   & {bill: Bill, advice?: string}} Cost
 * @typedef {import('./curve.js').Choice} Choice
 * @typedef {Choice & {ssd: number}} Sizes
 * @typedef {{hot: number, warm: number}} Doublings of the present sizes
 * @typedef {{points: import('./curve.js').Point[], now: Sizes}} Curve
 * @typedef {Curve & {cost: Cost, priced: Sizes}} Prediction
 */

const EVERY_MS = 5000;
const SLIDER_REST_MS = 200;
// Each slider spans at least these doublings.
const SPAN = [-1, 0, 1, 2];
const MIB = 2 ** 20;
const MEDIA = ['memory', 'ssd', 'hdd'];
const money = new Intl.NumberFormat('en', {maximumSignificantDigits: 3}).format;

/** The user's own prices and latencies, as parameters of /tiers/cost. @type {Record<string, string>} */
let assumptions = {};

/** Spells a size as a setting, which is at least 1 MiB. @param {number} size */
function setting(size) {
  const mebibytes = Math.max(1, Math.ceil(size / MIB));
  return mebibytes % 1024 ? `${mebibytes}MiB` : `${mebibytes / 1024}GiB`;
}

/**
 * Doubles or halves a size, and rounds it to MiB, away from where it was.
 * @param {number} size @param {number} doublings
 */
function scale(size, doublings) {
  const round = doublings < 0 ? Math.floor : Math.ceil;
  return MIB * Math.max(1, round(size * 2 ** doublings / MIB));
}

/** @param {Curve} curve @param {Doublings} doublings @returns {Sizes} */
function choose({points, now}, doublings) {
  const size = scale(now.size, doublings.hot);
  return {size, ssd: scale(now.ssd, doublings.warm), policy: bestPolicy(points, size, now.policy)};
}

/** @param {Cost} cost @param {string} node */
function editAssumptions({prices, latencies_us}, node) {
  /** @param {string} label @param {string} name @param {number} value */
  const input = (label, name, value) =>
    labeled(label, h('input', {name, value, type: 'number', min: 0, step: 'any', required: true}));
  /** @param {string} legend @param {Record<string, number>} values @param {string} suffix */
  const group = (legend, values, suffix) => h('fieldset.triple', null, h('legend', null, legend),
    MEDIA.map((name, i) => input(MEDIUM[TIERS[i]], name + suffix, values[name])));
  return dialog('Prices and read times', [
    group('Price of a GB a month, in any currency', prices, ''),
    group('Assumed time of a read, in µs', latencies_us, '_us'),
  ], {
    action: 'Calculate',
    async submit(fields) {
      const entered = Object.fromEntries([...fields].map(([name, value]) => [name, String(value)]));
      await get('tiers/cost', {node, ...entered});
      assumptions = entered;
    },
  });
}

/** @param {Cost} cost */
const advice = ({advice, bill}) => h('div.advice', null,
  h('p', null, bill.saving),
  bill.settings && command(bill.settings),
  h('p', null, [bill.hard_disk, advice].filter(Boolean).join(' ')));

/** @param {Prediction} prediction @param {Sizes} asked @param {() => unknown} edit */
function comparison({cost, priced}, asked, edit) {
  /** @param {string} name @param {(split: Split) => string} cell */
  const row = (name, cell) => [name, ...[cost.now, cost.asked, cost.bill.cheapest].map(cell)];
  return h('div.comparison', {'aria-busy': priced.size !== asked.size || priced.ssd !== asked.ssd},
    table(['~Figure', '>Now', '>What if', '>Cheapest'], [
      row('Memory', split => bytes(split.hot_bytes)),
      row('SSD', split => bytes(split.warm_bytes)),
      row('Hit rate', split => percent(split.share_hot)),
      row('Cold reads', split => percent(split.share_cold)),
      row('Mean read', split => micros(split.latency_us)),
      row('Cost a month', split => money(split.total_cost)),
    ]),
    h('p.muted.small', null,
      'The whole node, at ', h('button.link', {click: edit}, 'your prices'), '. The cheapest is no slower than now.'),
    command(`--hot-bytes ${setting(asked.size)} --policy ${asked.policy}`),
    command(`--warm-bytes ${setting(asked.ssd)}`));
}

/** @param {Curve} curve @param {Choice} asked */
function legend({points, now}, asked) {
  const named = now.policy === asked.policy ? [{kind: 'bold.hot', name: `${now.policy}, in use and the best`}]
    : [{kind: 'bold.hot', name: `${asked.policy}, the best`}, {kind: 'ink', name: `${now.policy}, in use`}];
  const others = policiesOf(points).length - named.length;
  return lineLegend([...named, {kind: 'other', name: plural(others, 'other policy', 'other policies')}]);
}

/**
 * @param {string} node @param {Doublings} doublings @param {AbortSignal} signal
 * @returns {Promise<Prediction | {off: boolean}>}
 */
async function predict(node, doublings, signal) {
  /** @type {{points: Curve['points'], hot_bytes_now: number, enough_reads: boolean}} */
  const {points: all, hot_bytes_now: size, enough_reads} = await get('tiers/curve', {node}, signal);
  const points = all.filter(point => point.reads_in_view > 0);
  if (!enough_reads || points.length < 2) return {off: !all.length};
  const tiers = await get('tiers', {node}, signal);
  const curve = {points, now: {size, ssd: tiers.warm.budget_bytes, policy: tiers.policy.name}};
  const priced = choose(curve, doublings);
  const cost = await get('tiers/cost',
    {node, hot_bytes: priced.size, warm_bytes: priced.ssd, policy: priced.policy, ...assumptions}, signal);
  return cost.enough_reads && cost.bill ? {...curve, priced, cost} : {off: false};
}

/** @param {AbortSignal} signal @param {() => Promise<string>} whose */
export function whatIf(signal, whose) {
  const doublings = {hot: 1, warm: 0};
  let timer = 0;
  const chart = new Chart('curve', 'Predicted hit rate by size of memory');
  const source = new Source(signal, async signal => predict(await whose(), doublings, signal), EVERY_MS);

  /**
   * Returns the slider of a tier. A move redraws the chart at once, and reloads the comparison when the slider stops.
   * @param {keyof Doublings} tier @param {string} label @param {number} size the present one
   * @param {number[]} span the doublings that it must reach
   */
  function slider(tier, label, size, span) {
    /** @param {HTMLInputElement} target */
    function slide(target) {
      doublings[tier] = target.valueAsNumber;
      target.ariaValueText = bytes(scale(size, doublings[tier]));
      body.querySelector('.comparison:not([aria-busy])')?.setAttribute('aria-busy', 'true');
      chart.paint();
      clearTimeout(timer);
      timer = setTimeout(() => source.refresh(), SLIDER_REST_MS);
    }
    return h(`input.${tier}`, {type: 'range', min: Math.min(...span), max: Math.max(...span), step: 0.25,
      value: doublings[tier], input: ({target}) => slide(target),
      'aria-label': label, 'aria-valuetext': bytes(scale(size, doublings[tier]))});
  }

  /** @type {HTMLElement} */
  const body = panel(source, 'monitor', data => {
    if ('off' in data) {
      if (data.off) return empty('This node predicts nothing. Restart it with this flag:', '--curve=true');
      return empty('Too few reads for a prediction. Look again under your usual load. The demo has enough:',
        'deploy/up --demo');
    }
    const {points, now, cost} = data;
    const asked = choose(data, doublings);
    const drawn = points.map(point => Math.round(4 * Math.log2(point.hot_bytes / now.size)) / 4);
    return h('div.prediction', null,
      advice(cost),
      h('div', null, chart.show(drawCurve(points, now, () => choose(data, doublings)), () => curveTable(points)),
        h('div.slider-name.small', {'aria-hidden': true}, h('strong', null, 'Memory')),
        slider('hot', 'Size of memory', now.size, [...SPAN, ...drawn]),
        legend(data, asked),
        h('div.ssd-sizes.small', {'aria-hidden': true}, h('strong', null, 'SSD'),
          SPAN.map(doubling => h('span.muted', null, bytes(scale(now.ssd, doubling))))),
        slider('warm', 'Size of the SSD', now.ssd, SPAN)),
      comparison(data, asked, async () => await editAssumptions(cost, await whose()) && source.refresh()));
  });
  const aside = h('div.legend', null, 'Hit rate of memory, predicted from recent reads', chart.tableButton);
  return {source, element: card('two-thirds', 'More or less memory and SSD', aside, body)};
}
