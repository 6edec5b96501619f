// Charts of a node's last hour. If the node started later, its uptime fills the whole width.
import {get} from '../api.js';
import {h} from '../dom.js';
import {moment} from '../format.js';
import {empty, panel, Source} from '../panel.js';
import {card, table, tierLegend} from '../widgets.js';
import {BOTTOM, Chart, gridLine, LEFT, lineLegend, polyline, roundStep, sum, TOP} from './chart.js';

/**
 * @typedef {Record<'time_ms' | 'hot' | 'warm' | 'cold' | 'writes', number>
 *   & {write_p50_us?: number, write_p99_us?: number, lag?: Record<string, number>}} Step
 * @typedef {{time_ms: number, type: string, message: string}} NodeEvent
 * @typedef {{node: string, steps: Step[], events: NodeEvent[]}} Hour
 * @typedef {{name: string, kind: string, of: (step: Step) => number | undefined}} Layer undefined leaves a gap
 * @typedef {{layers: (steps: Step[]) => Layer[], format: (value: number) => string, stacked?: boolean}} Plot
 */

const STEP_MS = 10000;
const STEPS_MAX = 360;
const TICK_MINUTES = [1, 2, 5, 10, 15];
const TICK_WIDTH = 70;

/**
 * Returns a source for a node's last hour. Each refresh requests only the new samples.
 * @param {AbortSignal} signal @param {() => Promise<string>} whose
 */
export function hourSource(signal, whose) {
  /** @type {Source<Hour>} */
  const source = new Source(signal, async signal => {
    const node = await whose();
    const known = source.data?.node === node && !source.error ? source.data.steps : [];
    const {steps} = await get('status/series', {node, after: known.at(-1)?.time_ms}, signal);
    const {events} = await get('status/events', {node}, signal);
    return {node, steps: [...known, ...steps].slice(-STEPS_MAX), events};
  }, STEP_MS);
  return source;
}

/** @param {number} first @param {number} last @param {(ms: number) => number} x @param {number} y */
function timeAxis(first, last, x, y) {
  const every = 60000 * (TICK_MINUTES.find(minutes => x(60000 * minutes) - x(0) >= TICK_WIDTH) ?? 30);
  const labels = [h('text.tick.end', {x: x(last), y}, moment(last).slice(11, 19))];
  for (let ms = Math.ceil(first / every) * every; x(ms) < x(last) - TICK_WIDTH - 12; ms += every) {
    labels.push(h('text.tick.middle', {x: x(ms), y}, moment(ms).slice(11, 16)));
  }
  return labels;
}

/** @param {Hour} hour @param {Layer[]} layers @param {Plot} plot @returns {import('./chart.js').Draw} */
const draw = ({steps, events}, layers, {format, stacked}) => (width, height) => {
  /**
   * Returns the value at the top of layer `i`. A stacked chart has its first layer on top.
   * @param {Step} step @param {number} i
   */
  const level = (step, i) => sum(layers.slice(i, stacked ? undefined : i + 1).map(layer => layer.of(step) ?? 0));
  const peak = Math.max(2, ...steps.flatMap(step => layers.map((_, i) => level(step, i))));
  const tick = roundStep(peak / 3);
  const ticks = Math.ceil(peak / tick);
  const [first, last, floor] = [steps[0].time_ms, steps[steps.length - 1].time_ms, height - BOTTOM];
  /** @param {number} ms */
  const x = ms => LEFT + (ms - first) / (last - first) * (width - LEFT);
  /** @param {number} value */
  const y = value => floor - value / (ticks * tick) * (floor - TOP);
  /** @param {number} i */
  const edge = i => steps.map(step => [x(step.time_ms), y(level(step, i))]);
  /** @param {Layer} layer @param {number} i */
  const area = ({kind}, i) => h(`path.area.${kind}`, {d: `M${polyline([...edge(i), ...edge(i + 1).reverse()])}Z`});
  /** @param {Layer} layer @param {number} i */
  function line({kind, of}, i) {
    const known = steps.map(step => of(step) !== undefined);
    const parts = edge(i).map((point, at) => known[at - 1] ? `L${polyline([point])}` : `M${polyline([point])}h0`);
    return h(`path.stroke.${kind}`, {d: parts.filter((_, at) => known[at]).join('')});
  }
  /**
   * Draws the marker of an election. Only the newest has a label, so that labels do not overlap.
   * @param {NodeEvent} event @param {number} i
   */
  function election({time_ms, message}, i) {
    const at = x(time_ms);
    const [anchor, dx] = at > width / 2 ? ['end', -6] : ['', 6];
    return [h('line.pin', {x1: at, x2: at, y1: i ? TOP : 4, y2: floor}),
      i === 0 && h(`text.tick.${anchor}`, {x: at, dx, y: 14}, message)];
  }
  return [
    Array.from({length: ticks + 1}, (_, i) => gridLine(y(i * tick), width, i ? format(i * tick) : '0')),
    timeAxis(first, last, x, height - 4),
    layers.map(stacked ? area : line).reverse(),
    events.filter(({type, time_ms}) => type === 'election' && time_ms >= first && time_ms <= last).map(election),
  ];
};

/** @param {Step[]} steps @param {Layer[]} layers @param {Plot} plot */
function tabulate(steps, layers, {format}) {
  return table(['Time', ...layers.map(({name}) => `>${name}`)], steps.toReversed().map(step => [
    moment(step.time_ms), ...layers.map(({of}) => of(step)).map(value => value === undefined ? '–' : format(value)),
  ]));
}

/** @param {string} classes @param {string} title @param {Source<Hour>} source @param {Plot} plot */
export function hourCard(classes, title, source, plot) {
  const chart = new Chart('hour', title);
  const aside = h('div.legend', null, plot.stacked && tierLegend(), chart.tableButton);
  return card(classes, title, aside, panel(source, 'monitor', hour => {
    if (hour.steps.length < 2) return empty('The chart begins 20 seconds after the node has started.');
    const layers = plot.layers(hour.steps);
    const measured = layers.some(({of}) => hour.steps.some(step => of(step) !== undefined));
    if (!measured) return empty(`${hour.node} had nothing to measure in the last hour.`);
    return [chart.show(draw(hour, layers, plot), () => tabulate(hour.steps, layers, plot)),
      !plot.stacked && lineLegend(layers)];
  }));
}
