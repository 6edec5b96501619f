// The measured part of the Overview: what each tier holds, what moves, and each tier's share of reads and waiting.
import {h} from '../dom.js';
import {bytes, micros, percent, plural, sampled, sentence, short} from '../format.js';
import {icon, mark, MEDIUM, table, TIERS, visible, warning} from '../widgets.js';
import {shares, sum} from './chart.js';

/**
 * @typedef {import('../widgets.js').Tier} Tier
 * @typedef {{bytes: number, keys: number, budget_bytes?: number, disk_bytes?: number}} Fill
 * @typedef {Record<Tier | 'seconds', number> & {read_us: Partial<Record<Tier, number>>}} Reads
 * @typedef {Record<'seconds' | 'writes' | 'admitted_keys' | `${'flushed' | 'demoted' | 'promoted'}_bytes`, number>}
 *   Moves
 * @typedef {{bytes: number, moves_from_bytes: number, disk_fills_first?: boolean}} Fit
 * @typedef {Record<Tier, Fill> & {reads: {recent: Reads[]}, moves: Moves[], policy: {name: string},
 *   placement: {rule: string}, fits: {hot?: Fit, warm?: Fit}, warning?: string}} Tiers
 * @typedef {{title: string, brief: string, amounts: number[], notes: string[]}} Column
 */

const SUBJECT = ['Memory', 'The SSD', 'The hard disk'];
const PLACE = ['in memory', 'on SSD', 'on the hard disk'];
const [BAR, GAP, HEAD, WIDE] = [14, 30, 52, 640];

/** Reads a second, by tier. @param {Reads} reads */
export const readRates = reads => TIERS.map(tier => reads[tier] / (reads.seconds || 1));
/** @param {Reads} reads */
const waiting = reads => TIERS.map(tier => reads[tier] * (reads.read_us[tier] ?? 0));
/**
 * Estimates the number of keys. A key in memory is also on a disk, unless it is new.
 * @param {Tiers} tiers
 */
export const keysOf = ({hot, warm, cold}) => Math.max(hot.keys, warm.keys + cold.keys);
/**
 * Formats a percentage, with a decimal only near 0 % and 100 %, where rounding would mislead.
 * @param {number} share
 */
const rough = share => percent(share, share % 1 && Math.abs(share - 0.5) > 0.49 ? 1 : 0);

/** @param {Tiers} tiers @param {number} span the index of the time window */
export function finding(tiers, span) {
  if (!keysOf(tiers)) {
    return [h('h1', null, 'This node holds no keys yet'),
      h('p', null, 'Often read values will stay in memory, and rarely read ones will move to the hard disk.')];
  }
  const [reads, moves] = [tiers.reads.recent[span], tiers.moves[span]];
  const rates = readRates(reads);
  const waits = shares(waiting(reads));
  const slowest = waits.indexOf(Math.max(...waits));
  return [
    h('h1', null, 'Memory holds ', h('em.hot', null, rough(tiers.hot.keys / keysOf(tiers))), ' of the keys',
      sum(rates) > 0 && [' and answers ', h('em.hot', null, rough(shares(rates)[0])), ' of the reads']),
    h('p', null, `Measured: ${sampled(sum(rates))} reads and ${sampled(moves.writes / (moves.seconds || 1))} writes`,
      ' a second. ', slowest > 0 && [`${SUBJECT[slowest]} answers ${percent(shares(rates)[slowest])} of the reads`,
        ` and causes ${rough(waits[slowest])} of the waiting.`]),
    tiers.warning && h('p', null, warning(sentence(tiers.warning))),
  ];
}

/** @param {Tier} tier @param {Fill} fill */
function level(tier, fill) {
  const room = fill.budget_bytes ?? fill.disk_bytes;
  return h('div.tier', null,
    h('div.row', null, mark(tier), h('h3', null, MEDIUM[tier]),
      h('span.muted', null, fill.keys < 1e5 ? plural(fill.keys, 'key') : `${short(fill.keys)} keys`),
      h('span.push', null, h('b', null, bytes(fill.bytes)), !!room && h('span.muted', null, ` of ${bytes(room)}`))),
    h('div.gauge', null, fill.bytes > 0 && h(`i.${tier}`, {'--w': room ? fill.bytes / room : 0})));
}

/** @param {string} medium @param {Fit} fit */
const limit = (medium, fit) => fit.disk_fills_first ? ' The SSD will be full before any value leaves it.'
  : ` Values begin to leave ${medium} at about ${bytes(fit.moves_from_bytes)}; `
    + `data and overhead take ${bytes(fit.bytes)} there.`;

/** Explains idle tiers, if the node reports that all data fits into one. @param {Tiers} tiers */
export function fitNote({fits}) {
  if (!fits.warm) return null;
  const verdict = fits.hot ? 'All data fits into memory, so nothing has to move.'
    : 'All data fits on the SSD, so nothing has to move to the hard disk.';
  return h('p.fits', null, h('b', null, verdict), fits.hot && limit('memory', fits.hot), limit('the SSD', fits.warm));
}

/** @param {Tiers} tiers @param {number} span */
export function stack(tiers, span) {
  const moves = tiers.moves[span];
  /** @param {'up' | 'down'} way @param {number} total @param {string} verb */
  const move = (way, total, verb, format = bytes) => h(total ? 'span.moving' : 'span', null,
    icon(way), h('b', null, `${format(total / (moves.seconds || 1))}/s`), verb);
  return h('div.stack', null,
    h('div.title', null, h('h2', null, 'What moves'),
      h('span.muted', null, 'Placement policy: ', h('b', null, visible(tiers.placement.rule)))),
    level('hot', tiers.hot),
    h('div.flow', null, move('down', moves.flushed_bytes, 'flushed'),
      move('up', moves.admitted_keys, 'admitted', keys => `${short(keys)} keys`)),
    level('warm', tiers.warm),
    h('div.flow', null, move('down', moves.demoted_bytes, 'demoted'), move('up', moves.promoted_bytes, 'promoted')),
    level('cold', tiers.cold));
}

/** @param {Column} column @param {number} i the tier */
const shareText = ({amounts}, i) => sum(amounts) ? percent(shares(amounts)[i]) : '–';

/**
 * Returns the SVG path of a ribbon between two bars. It is horizontal near the bars, where their labels are.
 * @typedef {{x: number, y: number, height: number}} Bar
 * @param {Bar} from @param {Bar} to
 */
function ribbon(from, to) {
  const left = from.x + BAR;
  const [start, middle, end] = (from.x ? [0.25, 0.44, 0.63] : [0.42, 0.6, 0.78]).map(at => left + at * (to.x - left));
  const [low, toLow] = [from.y + from.height, to.y + to.height];
  return `M${left},${from.y}H${start}C${middle},${from.y} ${middle},${to.y} ${end},${to.y}H${to.x}`
    + `V${toLow}H${end}C${middle},${toLow} ${middle},${low} ${start},${low}H${left}Z`;
}

/** @param {Column[]} columns @returns {import('./chart.js').Draw} */
const drawRibbons = columns => (width, height) => {
  const bars = columns.map(({amounts}, c) => {
    const heights = shares(amounts).map(share => 2 + share * (height - HEAD - 2 * GAP - 6));
    const gap = (height - HEAD - sum(heights)) / 2;
    const x = c * (width - BAR) / 2;
    return heights.map((height, i) => ({x, y: HEAD + sum(heights.slice(0, i)) + i * gap, height}));
  });
  return columns.map((column, c) => h(`g.${['', 'middle', 'end'][c]}`, null,
    h('text.caption', {x: c * width / 2, y: 13}, width > WIDE ? column.title : column.brief),
    bars[c].map((bar, i) => h(`g.${TIERS[i]}`, null,
      bars[c + 1] && h('path.ribbon', {d: ribbon(bar, bars[c + 1][i])}),
      h('rect', {...bar, width: BAR, rx: 1.5}),
      h('text', {x: c * width / 2, y: bar.y - 7}, h('tspan.share', null, shareText(column, i)),
        width > WIDE && h('tspan.tick', {dx: 7}, column.notes[i]))))));
};

/** @param {import('./chart.js').Chart} chart @param {Tiers} tiers @param {number} span */
export function ribbons(chart, tiers, span) {
  const reads = tiers.reads.recent[span];
  const rates = readRates(reads);
  const times = TIERS.map(tier => reads.read_us[tier]).map(us => us ? `${micros(us)} a read` : 'no sample');
  const columns = [
    {title: 'Where the bytes lie', brief: 'Bytes', amounts: TIERS.map(tier => tiers[tier].bytes), notes: PLACE},
    {title: 'Where reads are answered', brief: 'Reads', amounts: rates, notes: rates.map(n => `${sampled(n)}/s`)},
    {title: 'Where readers wait', brief: 'Waiting', amounts: waiting(reads), notes: times},
  ];
  return chart.show(drawRibbons(columns), () => table(
    ['Tier', ...columns.map(({brief}) => `>${brief}`), '>Reads a second', '>Mean time'],
    TIERS.map((tier, i) => [MEDIUM[tier], ...columns.map(each => shareText(each, i)), sampled(rates[i]), times[i]])));
}
