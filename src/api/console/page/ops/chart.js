// What all charts share. A chart is drawn at the size that the layout gives it, so that its text is never scaled.
import {dialog} from '../dialog.js';
import {h, keep, update} from '../dom.js';

/** @typedef {import('../dom.js').Child} Child */
/** @typedef {(width: number, height: number) => Child} Draw */

/** The margins of a plot, which hold its labels. */
export const [LEFT, TOP, BOTTOM] = [52, 24, 22];

/** @param {number[]} amounts */
export const sum = amounts => amounts.reduce((total, amount) => total + amount, 0);
/** @param {number[]} amounts */
export const shares = amounts => amounts.map(amount => amount / (sum(amounts) || 1));
/** @param {number[][]} points */
export const polyline = points => points.map(point => point.map(at => at.toFixed(1))).join('L');

/** Returns the least of 1, 2, 5, 10, 20 and so on that is at least `least`. @param {number} least */
export function roundStep(least) {
  const power = 10 ** Math.floor(Math.log10(least));
  return power * ([1, 2, 5].find(factor => factor * power >= least) ?? 10);
}

/** @param {number} y @param {number} right @param {string} label */
export const gridLine = (y, right, label) =>
  [h('line.grid', {x1: LEFT, x2: right, y1: y, y2: y}), h('text.tick.end', {x: LEFT - 8, y: y + 4}, label)];

/** @param {{kind: string, name: string}[]} lines */
export const lineLegend = lines => h('div.legend.lines', null, lines.map(({kind, name}) =>
  h('span', null, h('svg', {'aria-hidden': true}, h(`path.stroke.${kind}`, {d: 'M0 4h16'})), name)));

export class Chart {
  /** @type {Draw} */
  #draw = () => null;
  /** @type {() => Child} */
  #tabulate = () => null;
  #size = new DOMRectReadOnly();

  /** @param {string} kind a class, which sets the height @param {string} label */
  constructor(kind, label) {
    this.label = label;
    this.element = keep(h(`div.chart.${kind}`));
    this.tableButton = keep(h('button.link.small.as-table', {
      'aria-label': `Table: ${label}`,
      click: () => dialog(label, h('div.long', null, this.#tabulate()), {wide: true}),
    }, 'Table'));
    new ResizeObserver(([{contentRect}]) => {
      this.#size = contentRect;
      this.paint();
    }).observe(this.element);
  }

  paint() {
    const {width, height} = this.#size;
    if (width) update(this.element, h('svg', {role: 'img', 'aria-label': this.label}, this.#draw(width, height)));
  }

  /** Returns the chart's element. @param {Draw} draw @param {() => Child} tabulate the same figures as a table */
  show(draw, tabulate) {
    this.#draw = draw;
    this.#tabulate = tabulate;
    this.paint();
    return this.element;
  }
}
