// What a user can do besides typing. No action writes to the cluster: each one makes drafts.
import {hasStatus} from '../api.js';
import {fromBytes, shellQuote, sizeOf, toBytes} from '../bytes.js';
import {dialog} from '../dialog.js';
import {h} from '../dom.js';
import {bytes, count, plural} from '../format.js';
import {Source, panel} from '../panel.js';
import {keyLink, mayWrite, whereToWrite} from '../session.js';
import {announce, command, labeled, success, visible, warning} from '../widgets.js';
import {DRAFTS_MAX, draftOf, drafts} from './drafts.js';
import {absent, endOf, folderOf, listAll, readKey} from './store.js';

/** @typedef {import('./store.js').Entry} Entry */
/** @typedef {import('./drafts.js').Draft} Draft */

const KEY_BYTES_MAX = 2048;
const VALUE_BYTES_MAX = 16 << 20;
const ONLY_DRAFTS = 'Nothing changes until you publish.';

/** @param {string} name */
const named = name => h('code', null, visible(name));

/** @param {Draft[]} added */
function caveats(added) {
  const replaced = added.filter(({key}) => drafts.get(key)).length;
  const living = added.filter(draft => draft.value === null && draft.end).length;
  return [
    replaced > 0 && `This replaces ${plural(replaced, 'draft')} of yours.`,
    living > 0 && `This deletes ${plural(living, 'key')} with a lease, a lock or a TTL.`,
  ].map(text => text && h('p', null, warning(text)));
}

/** @param {Draft[]} added */
function add(added) {
  drafts.set(...added);
  announce(success(`${plural(drafts.all.length, 'draft')} to review`));
}

/** @param {string} folder */
export function newKey(folder) {
  const input = h('input.key', {required: true, value: folder, spellcheck: 'false', autocomplete: 'off'});
  dialog('New key', [labeled('Name', input), h('p.muted', null, `Slashes make folders. ${ONLY_DRAFTS}`)], {
    action: 'Create draft',
    async submit() {
      const key = input.value;
      if (sizeOf(key) > KEY_BYTES_MAX) throw new Error(`a key has at most ${count(KEY_BYTES_MAX)} bytes`);
      const {revision} = await readKey(key).catch(error => {
        if (!hasStatus(error, 401, 403) || mayWrite(key)) throw error;
        throw new Error(`you may not create this key. ${whereToWrite()}`, {cause: error});
      });
      if (drafts.get(key) || revision) throw new Error('this key exists already');
      drafts.set(draftOf(absent(key), ''));
      location.hash = keyLink(key);
    },
  });
  input.setSelectionRange(folder.length, folder.length);
}

/** @param {string} key @param {string} value */
export function download(key, value) {
  const href = URL.createObjectURL(new Blob([toBytes(value)], {type: 'application/octet-stream'}));
  h('a', {href, download: key.slice(folderOf(key).length) || 'value'}).click();
  setTimeout(() => URL.revokeObjectURL(href));
}

/** @param {Entry} entry */
export function upload(entry) {
  const draft = drafts.get(entry.key) ?? draftOf(entry, '');
  dialog('Upload a value', [
    labeled('File', h('input', {type: 'file', name: 'file', required: true})),
    h('p.muted', null, `The file becomes the value, byte for byte. ${ONLY_DRAFTS}`),
    caveats([draft]),
  ], {
    action: 'Create draft',
    async submit(fields) {
      const file = /** @type {File} */ (fields.get('file'));
      if (file.size > VALUE_BYTES_MAX) throw new Error(`no cluster takes a value above ${bytes(VALUE_BYTES_MAX)}`);
      add([{...draft, value: fromBytes(new Uint8Array(await file.arrayBuffer()))}]);
    },
  });
}

/** @param {string} prefix @param {AbortSignal} signal @returns {Promise<Draft[]>} */
async function deletions(prefix, signal) {
  const unpublished = drafts.all.filter(({key, revision}) => !revision && key.startsWith(prefix));
  const stored = (await listAll({prefix}, DRAFTS_MAX, signal))
    .map(row => ({key: row.key, revision: row.revision, end: endOf(row)}));
  return [...unpublished, ...stored].map(draft => ({...draft, value: null}));
}

/** @param {string} prefix */
export async function deletePrefix(prefix) {
  const open = new AbortController();
  const source = new Source(open.signal, signal => deletions(prefix, signal));
  const summary = panel(source, 'read', proposed => proposed.length > DRAFTS_MAX
    ? [h('p', null, named(prefix), ` has more than ${count(DRAFTS_MAX)} keys. Use the command line:`),
      command(`tierkv del --prefix ${shellQuote(prefix)}`)]
    : [h('p', null, 'This deletes ', h('b', null, plural(proposed.length, 'key')), ' under ', named(prefix),
      `. ${ONLY_DRAFTS} Keys that others create until then will stay.`), caveats(proposed)]);
  const input = h('input.key', {spellcheck: 'false', autocomplete: 'off'});
  const closed = dialog('Delete a folder', [summary, labeled('Type the prefix to confirm', input)], {
    action: 'Create drafts',
    submit() {
      // Hidden characters may be typed as they are spelled out.
      if (![prefix, named(prefix).textContent].includes(input.value)) throw new Error('that is not the prefix');
      add(source.data ?? []);
    },
  });
  source.subscribe(() => input.form?.querySelector('[type=submit]')
    ?.toggleAttribute('disabled', !source.data?.length || source.data.length > DRAFTS_MAX));
  await closed;
  open.abort();
}
