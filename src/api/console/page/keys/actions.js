// What a user can do besides typing. No action writes to the cluster: each one makes drafts.
import {fromBytes, shellQuote, sizeOf, toBytes} from '../bytes.js';
import {dialog} from '../dialog.js';
import {h} from '../dom.js';
import {bytes, count, plural} from '../format.js';
import {Source, panel} from '../panel.js';
import {rules} from '../rules/known.js';
import {veiled} from '../rules/secrets.js';
import {keyLink, link, route} from '../session.js';
import {announce, command, labeled, success, visible, warning} from '../widgets.js';
import {diffView} from './diff.js';
import {DRAFTS_MAX, draftOf, drafts} from './drafts.js';
import {absent, endOf, folderOf, listAll, readKey} from './store.js';

/** @typedef {import('./store.js').Entry} Entry */
/** @typedef {import('./drafts.js').Draft} Draft */
/** @typedef {import('../dom.js').Child} Child */

const KEY_BYTES_MAX = 2048;
const VALUE_BYTES_MAX = 16 << 20;
const RESTORE_KEYS_MAX = 100000;
const RESTORE_BYTES_MAX = 64 << 20;
const NAMES_MAX = 5;
const ONLY_DRAFTS = 'Nothing changes until you publish.';

/** @param {string} name */
const named = name => h('code', null, visible(name));

/** @param {Draft[]} added */
function caveats(added) {
  const replaced = added.filter(({key}) => drafts.get(key)).length;
  const permanent = added.filter(draft => draft.lostEnd).length;
  const freed = added.filter(draft => draft.dropsTtl).length;
  const living = added.filter(draft => draft.value === null && draft.end).length;
  return [
    replaced > 0 && `This replaces ${plural(replaced, 'draft')} of yours.`,
    permanent > 0 && `${plural(permanent, 'key')} had a lease, a lock or a TTL, and will now be permanent.`,
    freed > 0 && `This removes the present TTL of ${plural(freed, 'key')}.`,
    living > 0 && `This deletes ${plural(living, 'key')} with a lease, a lock or a TTL.`,
  ].map(text => text && h('p', null, warning(text)));
}

/** @param {Draft[]} added @param {string} href where to review them, if the user is on another screen */
function add(added, href) {
  drafts.set(...added);
  announce(success(`${plural(drafts.all.length, 'draft')} to review`));
  if (route().page !== 'keys') location.hash = href;
}

/** @param {string} folder */
export function newKey(folder) {
  const input = h('input.key', {required: true, value: folder, spellcheck: 'false', autocomplete: 'off'});
  dialog('New key', [labeled('Name', input), h('p.muted', null, `Slashes make folders. ${ONLY_DRAFTS}`)], {
    action: 'Create draft',
    async submit() {
      const key = input.value;
      if (sizeOf(key) > KEY_BYTES_MAX) throw new Error(`a key has at most ${count(KEY_BYTES_MAX)} bytes`);
      if (drafts.get(key) || (await readKey(key)).revision) throw new Error('this key exists already');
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
      add([{...draft, value: fromBytes(new Uint8Array(await file.arrayBuffer()))}], keyLink(entry.key));
    },
  });
}

/**
 * Whether an earlier version could still exist: it has no lock, no lease and no expired TTL.
 * @param {Entry} then
 */
const lasts = ({lock, lease, expires_ms = Infinity}) => !lock && !lease && expires_ms > Date.now();

/**
 * Whether the present key has no lock or lease, and its TTL expires before the earlier version would.
 * @param {Entry} now @param {Entry} then
 */
const endsEarlier = ({lock, lease, expires_ms = Infinity}, then) => !lock && !lease && then.revision > 0
  && expires_ms < (then.expires_ms ?? Infinity);

/**
 * Returns the value to restore. Drops a byte-order mark if a format rule would refuse it.
 * @param {Entry} then
 */
const writable = ({key, value}) => value?.startsWith('\ufeff') && rules.matching(key).some(rule => rule.format)
  ? value.slice(1) : value;

/**
 * Returns a draft that restores `then`. A key that is absent or would expire earlier gets the rest of its old TTL.
 * @param {Entry} now @param {Entry} then
 */
function restoring(now, then) {
  const draft = {...draftOf(now, writable(then)), flags: then.flags};
  if (endsEarlier(now, then)) return {...draft, expires_ms: then.expires_ms, dropsTtl: true};
  if (now.revision) return draft;
  return lasts(then) ? {...draft, expires_ms: then.expires_ms} : {...draft, lostEnd: endOf(then)};
}

/** @param {Entry} now @param {Entry} then */
const isRestored = (now, then) => [then.value, writable(then)].includes(now.value) && !endsEarlier(now, then);

/**
 * Whether restoring a prefix skips this key because of a lock, lease or TTL, as `tierkv rollback --prefix` does.
 * @param {Entry} now @param {Entry} then
 */
const isLeftOut = (now, then) => Boolean(now.lock || now.lease || (now.expires_ms && !then.revision) || !lasts(then));

/** @param {string[]} keys */
const leftOutNote = keys => keys.length > 0 && h('p', null,
  warning(`Leaves out ${plural(keys.length, 'key')} with a lease, a lock or a TTL:`),
  keys.slice(0, NAMES_MAX).map(key => [' ', named(key)]), keys.length > NAMES_MAX && ' …');

/** @param {Entry} then @param {Entry} [undone] what the change that is being undone made of it */
export async function restoreKey(then, undone) {
  const now = await readKey(then.key);
  const added = [restoring(now, then)];
  await dialog('Restore a key', [
    h('p', null, named(then.key),
      then.revision ? ` gets its value of revision ${count(then.revision)}. ` : ' is deleted. ', ONLY_DRAFTS),
    h('div.framed', {tabindex: 0}, veiled(then.key, () => diffView(now.value, then.value, 3))),
    undone && undone.revision !== now.revision && h('p', null, warning('This also undoes the key’s later changes.')),
    caveats(added),
  ], {wide: true, action: isRestored(now, then) ? '' : 'Create draft', submit: () => add(added, keyLink(then.key))});
}

/**
 * Works out the drafts for a prefix while a dialog is open, and adds them if the user agrees.
 * @param {string} title @param {string} prefix
 * @param {{prepare: (signal: AbortSignal) => Promise<Draft[]>, describe: (proposed: Draft[]) => Child, fields?: Child,
 *   check?: () => void}} steps
 */
async function propose(title, prefix, {prepare, describe, fields, check}) {
  const open = new AbortController();
  const source = new Source(open.signal, prepare);
  const summary = panel(source, 'read', proposed => [describe(proposed), caveats(proposed)]);
  const closed = dialog(title, [summary, fields], {
    action: 'Create drafts',
    submit() {
      check?.();
      add(source.data ?? [], link('keys', folderOf(prefix)));
    },
  });
  source.subscribe(() => summary.closest('form')?.querySelector('[type=submit]')
    ?.toggleAttribute('disabled', !source.data?.length || source.data.length > DRAFTS_MAX));
  await closed;
  open.abort();
}

/** @param {string} prefix @param {number} revision @param {AbortSignal} signal */
async function prepareRestore(prefix, revision, signal) {
  const [then, now] = await Promise.all([{prefix, revision}, {prefix}].map(async range => {
    const rows = await listAll(range, RESTORE_KEYS_MAX, signal);
    if (rows.length > RESTORE_KEYS_MAX) throw new Error(`choose a prefix with at most ${count(RESTORE_KEYS_MAX)} keys`);
    return new Map(rows.map(row => [row.key, row.revision]));
  }));
  const changed = [...new Set([...then.keys(), ...now.keys()])].filter(key => then.get(key) !== now.get(key));
  const tooMuch = new Error(`${plural(changed.length, 'key')} have changed since, which is too much for one revision`);
  if (changed.length > DRAFTS_MAX) throw tooMuch;
  const [proposed, leftOut] = [/** @type {Draft[]} */ ([]), /** @type {string[]} */ ([])];
  let size = 0;
  for (const key of changed) {
    signal.throwIfAborted();
    const [present, earlier] = await Promise.all([readKey(key), readKey(key, revision)]);
    if (isRestored(present, earlier)) continue;
    if (isLeftOut(present, earlier)) {
      leftOut.push(key);
      continue;
    }
    const draft = restoring(present, earlier);
    proposed.push(draft);
    size += (draft.value?.length ?? 0) + (draft.base?.length ?? 0);
    if (size > RESTORE_BYTES_MAX) throw tooMuch;
  }
  return {proposed, leftOut};
}

/** @param {string} prefix @param {number} revision */
export function restorePrefix(prefix, revision) {
  /** @type {string[]} */
  let leftOut = [];
  return propose(`Restore to revision ${count(revision)}`, prefix, {
    async prepare(signal) {
      const restore = await prepareRestore(prefix, revision, signal);
      leftOut = restore.leftOut;
      return restore.proposed;
    },
    describe(proposed) {
      if (!proposed.length) return leftOutNote(leftOut) || h('p', null, 'All values are as they were then.');
      const deleted = proposed.filter(draft => draft.value === null).length;
      const created = proposed.filter(draft => !draft.revision).length;
      return [h('p', null, 'Restoring ', prefix ? named(prefix) : 'all keys',
        ` changes ${plural(proposed.length - deleted - created, 'key')}, brings back ${count(created)}`,
        ` and deletes ${count(deleted)}. ${ONLY_DRAFTS}`), leftOutNote(leftOut)];
    },
  });
}

/** @param {string} prefix */
export function deletePrefix(prefix) {
  const input = h('input.key', {spellcheck: 'false', autocomplete: 'off'});
  return propose('Delete a folder', prefix, {
    async prepare(signal) {
      const unpublished = drafts.all.filter(({key, revision}) => !revision && key.startsWith(prefix));
      const stored = (await listAll({prefix}, DRAFTS_MAX, signal))
        .map(row => ({key: row.key, revision: row.revision, end: endOf(row)}));
      return [...unpublished, ...stored].map(draft => ({...draft, value: null}));
    },
    describe: ({length}) => length > DRAFTS_MAX
      ? [h('p', null, named(prefix), ` has more than ${count(DRAFTS_MAX)} keys. Use the command line:`),
        command(`tierkv del --prefix ${shellQuote(prefix)}`)]
      : h('p', null, 'This deletes ', h('b', null, plural(length, 'key')), ' under ', named(prefix),
        `. ${ONLY_DRAFTS} Keys that others create until then will stay.`),
    fields: labeled('Type the prefix to confirm', input),
    check() {
      // Hidden characters may be typed as they are spelled out.
      if (![prefix, named(prefix).textContent].includes(input.value)) throw new Error('that is not the prefix');
    },
  });
}
