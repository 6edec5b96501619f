// The predicted hit rate of memory by its size, with a line for each eviction policy.
import {h, keep} from '../dom.js';
import {bytes, percent} from '../format.js';
import {table} from '../widgets.js';
import {BOTTOM, gridLine, LEFT, polyline, roundStep, TOP} from './chart.js';

/**
 * @typedef {{hot_bytes: number, reads_in_view: number, hit_rate: Record<string, number>}} Point
 * @typedef {{size: number, policy: string}} Choice
 */

// A smaller gain is within the error of the sample, and no reason to change the policy.
const GAIN_MIN = 0.002;
const [RIGHT, LABEL_WIDTH, FLAG_WIDTH] = [20, 60, 48];

/** @param {Point[]} points */
export const policiesOf = points => Object.keys(points[0].hit_rate);

/**
 * Returns the hit rate for a size and policy, interpolated along the drawn line.
 * @param {Point[]} points @param {Choice} choice
 */
function hitRate(points, {size, policy}) {
  const i = Math.max(0, points.slice(0, -1).findLastIndex(point => point.hot_bytes <= size));
  const [below, above] = points.slice(i);
  const part = Math.log(size / below.hot_bytes) / Math.log(above.hot_bytes / below.hot_bytes);
  return (1 - part) * below.hit_rate[policy] + part * above.hit_rate[policy];
}

/** @param {Point[]} points @param {number} size @param {string} inUse */
export function bestPolicy(points, size, inUse) {
  /** @param {string} policy */
  const merit = policy => hitRate(points, {size, policy}) + (policy === inUse ? GAIN_MIN : 0);
  return policiesOf(points).reduce((best, policy) => merit(policy) > merit(best) ? policy : best);
}

/**
 * Makes axes and lines once, and returns a function that adds the slider's choice.
 * @param {Point[]} points @param {Choice} now @param {number} width @param {number} height
 * @returns {(asked: Choice) => import('../dom.js').Child}
 */
function plot(points, now, width, height) {
  const [right, floor] = [width - RIGHT, height - BOTTOM];
  const least = points[0].hot_bytes;
  const doublings = Math.log2(points[points.length - 1].hot_bytes / least);
  const missMax = Math.max(0.04, ...points.flatMap(point => Object.values(point.hit_rate).map(rate => 1 - rate)));
  const tick = roundStep(missMax / 5);
  const ticks = Math.ceil(missMax / tick);
  /** @param {number} size */
  const x = size => LEFT + Math.log2(size / least) / doublings * (right - LEFT);
  /** @param {number} rate */
  const y = rate => TOP + (1 - rate) / (ticks * tick) * (floor - TOP);
  /** @param {string} kind @param {string} policy */
  const line = (kind, policy) => h(`path.stroke.${kind}`,
    {d: `M${polyline(points.map(point => [x(point.hot_bytes), y(point.hit_rate[policy])]))}`},
    h('title', null, policy));
  /** @param {string} kind @param {Choice} choice @param {string} label @param {number} dx */
  const pin = (kind, choice, label, dx) => h(`g.${kind}`, {transform: `translate(${x(choice.size)})`},
    h('line.pin', {y1: TOP - 6, y2: floor}), h('text.flag.middle', {dx, y: TOP - 12}, label),
    h('circle', {cy: y(hitRate(points, choice)), r: 6}));
  const sizes = Array.from({length: Math.round(doublings) + 1}, (_, i) => least * 2 ** i);
  const every = Math.ceil(LABEL_WIDTH / (x(2 * least) - LEFT));
  const ground = keep(h('g', null,
    Array.from({length: ticks + 1}, (_, i) => gridLine(y(1 - i * tick), right, percent(1 - i * tick, 0))),
    sizes.map((size, i) => i % every === 0 && h('text.tick.middle', {x: x(size), y: height - 4}, bytes(size))),
    policiesOf(points).map(policy => line('other', policy)),
    line('ink', now.policy)));
  return asked => {
    // The labels of two close pins move apart.
    const apart = x(asked.size) - x(now.size);
    const shift = (apart < 0 ? -1 : 1) * Math.max(0, FLAG_WIDTH - Math.abs(apart)) / 2;
    return [ground, line('bold.hot', asked.policy),
      pin('ink', now, 'Now', -shift), pin('hot', asked, 'What if', shift)];
  };
}

/** @param {Point[]} points @param {Choice} now @param {() => Choice} asked @returns {import('./chart.js').Draw} */
export function drawCurve(points, now, asked) {
  /** @type {{width: number, draw: ReturnType<typeof plot>} | undefined} */
  let last;
  return (width, height) => {
    if (last?.width !== width) last = {width, draw: plot(points, now, width, height)};
    return last.draw(asked());
  };
}

/** @param {Point[]} points */
export const curveTable = points => table(['Memory', ...policiesOf(points).map(policy => `>${policy}`)],
  points.map(point => [bytes(point.hot_bytes), ...Object.values(point.hit_rate).map(rate => percent(rate))]));
