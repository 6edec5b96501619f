// A key: its facts, its value, its watchers and its history.
import {encode, sizeOf} from '../bytes.js';
import {dialog} from '../dialog.js';
import {h, update} from '../dom.js';
import {bytes, count, duration} from '../format.js';
import {Source} from '../panel.js';
import {rolloutNotice} from '../rollouts/plans.js';
import {rulesCard} from '../rules/parts.js';
import {mayWrite} from '../session.js';
import {MEDIUM, copy, fact, icon, mark, menu} from '../widgets.js';
import {download, upload} from './actions.js';
import {draftOf, drafts} from './drafts.js';
import {KeyHistory} from './history.js';
import {curl, title} from './parts.js';
import {absent, list, listOne, readKey} from './store.js';
import {ValueCard} from './value.js';
import {watchersCard} from './watchers.js';

/** @typedef {import('./store.js').Entry} Entry */

const REFRESH_MS = 3000;

/**
 * Loads a key's metadata, and also its value unless `known` has the same revision.
 * @param {string} key @param {Entry} [known]
 */
async function loadEntry(key, known) {
  const row = await listOne(key, {details: true});
  if (!row) {
    const below = await list({prefix: `${key}/`, limit: 1}).catch(() => null);
    return {...absent(key), hasFolder: below?.keys.length > 0};
  }
  return row.revision === known?.revision ? {...row, value: known.value} : {...row, ...await readKey(key)};
}

/**
 * Whether the flags are format flags of an import, as src/client/cli/overlays/shape.h defines them.
 * @param {bigint} flags
 */
const isFormatHint = flags => flags >> 46n === 0x6bn || flags >> 32n === 0x544bn;

/** @param {Entry} entry */
function facts({tier, heat = 0, size = 0, revision, flags, lease, lock, expires_ms}) {
  return revision > 0 && [
    tier && fact('Lies in', h('span.row', {'aria-hidden': true}, mark(tier)), MEDIUM[tier]),
    fact('Heat', h('span', {title: 'Rises with reads, and falls with time'}, `${heat} of 15`)),
    fact('Size', bytes(size)),
    fact('Revision', count(revision)),
    flags && (isFormatHint(BigInt(flags))
      ? fact('Flags', h('span', {title: `Its place and type in the imported file (${flags})`}, 'Format flags'))
      : fact('Flags', flags)),
    lease && fact(lock ? 'Locked by lease' : 'Lease', lease),
    expires_ms && fact('Expires', `in ${duration(expires_ms - Date.now())}`),
  ];
}

/**
 * Drafts a deletion. Asks first if the key is only a draft, because nothing could bring that back.
 * @param {Entry} entry
 */
function remove(entry) {
  const submit = () => drafts.set(draftOf(entry, null));
  if (entry.revision) return submit();
  return dialog('Discard this draft?', h('p', null, 'The key is not published, and its value will be lost.'),
    {action: 'Discard', submit});
}

/** @param {Entry} entry */
function actions(entry) {
  const {key} = entry;
  const value = () => (drafts.get(key) ?? entry).value;
  const disabled = !mayWrite(key);
  return [
    h('button', {click: () => copy(curl(`key/${encode(key)}?raw`))}, icon('copy'), 'Copy as curl'),
    menu('More actions', icon('more'),
      value() !== null && h('button', {click: () => download(key, value() ?? '')}, 'Download'),
      h('button', {click: () => upload(entry), disabled}, 'Upload…'),
      value() !== null && h('button', {click: () => remove(entry), disabled}, 'Delete')),
  ];
}

/** @param {string} key @param {AbortSignal} signal */
export function keyView(key, signal) {
  /** @type {Source<Entry>} */
  const source = new Source(signal, () => loadEntry(key, source.data), REFRESH_MS);
  const history = new KeyHistory(key, source);
  const [tools, about] = [h('div.push.tools'), h('dl.facts')];
  source.subscribe(() => {
    update(tools, source.data && actions(source.data));
    update(about, source.data && facts(source.data));
  });
  // When a draft ends, the editor needs the new value and its revision at once: the user may type on.
  drafts.addEventListener('stored', event => {
    const entry = /** @type {CustomEvent<Entry>} */ (event).detail;
    if (entry.key !== key || entry.revision === source.data?.revision) return;
    source.data &&= entry.value === null ? entry : {...source.data, ...entry, size: sizeOf(entry.value)};
    source.refresh();
  }, {signal});
  return {
    middle: [h('div.row.top', null, title(key), tools), about, rolloutNotice(key, signal),
      new ValueCard(source).element],
    right: [rulesCard({key}, signal), watchersCard({key}, signal, history.source), history.element],
  };
}
