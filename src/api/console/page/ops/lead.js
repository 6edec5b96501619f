// What the screens of cards share: their stylesheet, and the sentence at their top.
import {h, stylesheet, update} from '../dom.js';
import {route} from '../session.js';

/** @typedef {import('../dom.js').Child} Child */

await stylesheet('ops/ops.css');

/**
 * Returns a screen's heading: the summary that `finding` makes of the data, or the title while there is no data.
 * @template Data
 * @param {string} title @param {import('../panel.js').Source<Data>} source
 * @param {(data: Data) => Child} finding @param {Child[]} tools
 */
export function lead(title, source, finding, ...tools) {
  const text = h('div.finding');
  source.subscribe(() => {
    text.dataset.state = source.error && source.data ? 'stale' : '';
    update(text, source.data ? finding(source.data) : h('h1', null, title));
  });
  return h('div.lead', null, text, h('div.tools', null, tools));
}

/**
 * A screen that is built again whenever the address names another subject.
 * @param {string} page @param {AbortSignal} signal
 * @param {(subject: string, signal: AbortSignal) => HTMLElement[]} build
 */
export function subjectPage(page, signal, build) {
  const element = h('main.page.ops');
  let visit = new AbortController();
  function show() {
    if (route().page !== page) return;
    visit.abort();
    visit = new AbortController();
    element.replaceChildren(...build(route().rest, AbortSignal.any([signal, visit.signal])));
  }
  addEventListener('hashchange', show, {signal});
  show();
  return element;
}

/** A button in a row of a table. @param {string} verb @param {string} name of the row @param {() => unknown} click */
export const rowAction = (verb, name, click) => h('button.link', {'aria-label': `${verb} ${name}`, click}, `${verb}…`);
