// Which node's figures a screen shows: the leader's, until the user chooses another node.
import {get} from '../api.js';
import {h, update} from '../dom.js';
import {Source} from '../panel.js';

const EVERY_MS = 5000;

/** @param {AbortSignal} signal @param {() => unknown} changed @param {string} chosen a member's name, or "" */
export function nodeChoice(signal, changed, chosen) {
  let shown = '';
  const select = h('select', {'aria-label': 'Node', change: ({target}) => show(chosen = target.value)});

  /** @param {string} node */
  function show(node) {
    const before = shown;
    shown = node;
    if (before && before !== node) changed();
  }

  const source = new Source(signal, async signal => {
    /** @type {{members: import('./health.js').Member[]}} */
    const {members} = await get('members', {}, signal);
    const member = members.find(({id}) => id === chosen) ?? members.find(({leader}) => leader);
    show(member?.id || shown || (await get('status', {}, signal)).id);
    return members.filter(({id}) => id);
  }, EVERY_MS);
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
