// Which node's figures a screen shows: the leader's, unless the address names another node.
import {get} from '../api.js';
import {h, update} from '../dom.js';
import {Source} from '../panel.js';
import {link, route} from '../session.js';

const EVERY_MS = 5000;

/**
 * @param {AbortSignal} signal @param {() => unknown} changed
 * @param {string} page whose address may name a member, or "" for the leader in any case
 */
export function nodeChoice(signal, changed, page) {
  let shown = '';
  const select = h('select', {'aria-label': 'Node', change: ({target}) => location.assign(link(page, target.value))});

  /** @param {string} node */
  function show(node) {
    const before = shown;
    shown = node;
    if (before && before !== node) changed();
  }

  /** Also takes a name out of the address if no member has it. @param {import('./roster.js').Member[]} members */
  function chooseAmong(members) {
    const name = route().page === page && route().rest;
    if (name && members.some(({id}) => id === name)) return name;
    if (name) location.replace(link(page));
    return members.find(({leader}) => leader)?.id;
  }

  const source = new Source(signal, async signal => {
    /** @type {{members: import('./roster.js').Member[]}} */
    const {members} = await get('members', {}, signal);
    show(chooseAmong(members) || shown || (await get('status', {}, signal)).id);
    return members.filter(({id}) => id);
  }, EVERY_MS);
  addEventListener('hashchange', () => {
    if (!source.data) return;
    show(chooseAmong(source.data) || shown);
    source.redraw();
  }, {signal});
  source.subscribe(() => {
    update(select, source.data?.map(({id, leader}) => h('option', {value: id}, leader ? `${id} (leader)` : id)));
    select.hidden = !source.data;
    if (select.value !== shown) select.value = shown;
  });
  const settled = new Promise(resolve => source.subscribe(() => (source.data || source.error) && resolve(null)));

  /** Returns the node's name, or throws why it is unknown. */
  async function whose() {
    await settled;
    if (!shown) throw source.error;
    return shown;
  }
  return {select, whose};
}
