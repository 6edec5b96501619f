// The changes that are not published yet. Each user has their own, in the tab's sessionStorage. The drafts of
// secret keys are only in memory.
import {field, fieldOf} from '../bytes.js';
import {rules} from '../rules/known.js';
import {onSession, session} from '../session.js';
import {endOf} from './store.js';

/**
 * An unpublished change of one key. A draft is never modified, only replaced.
 * @typedef {object} Draft
 * @property {string} key
 * @property {number} revision the revision that the key must still have; 0 if it must not exist
 * @property {string | null} [base] the value at that revision, if it was read
 * @property {string | null} value null deletes the key
 * @property {string} [baseFlags] the flags at that revision. A rule sees format flags only in the request
 * @property {string} [end] the key has 'a lock', 'a lease' or 'a TTL'
 * @property {string} [lostEnd] the lock, lease or TTL that the key had before somebody else deleted it
 * @property {Draft} [edit] the draft that this deletion has replaced
 */

/** @typedef {{note: string, byKey: Map<string, Draft>}} Shelf the drafts of one user */

/** The most keys that one transaction can depend on. */
export const DRAFTS_MAX = 4096;
/**
 * The pause in typing after which drafts are stored and checked. It grows with their size, because that work blocks
 * the page.
 */
const TYPING_PAUSE_MS = 250;
const TYPING_PAUSE_MS_MAX = 1500;
const LENGTH_PER_PAUSE_MS = 800;

const ITEM_PREFIX = 'drafts of ';
/** If the storage is full, the next attempt stores at most this share of the last one. */
const RETRY_SHARE = 0.75;

/** @param {any} draft @param {(value: any) => unknown} convert @returns {any} */
const withValues = (draft, convert) => draft && {
  ...draft,
  base: draft.base && convert(draft.base),
  value: draft.value && convert(draft.value),
  edit: withValues(draft.edit, convert),
};

/** The drafts that were known to be no secrets. They stay stored while the rules are unknown. @type {WeakSet<Draft>} */
const cleared = new WeakSet();

/** Whether a draft may reach the storage. @param {Draft} draft */
function mayStore(draft) {
  if (!rules.hides(draft.key)) cleared.add(draft);
  return cleared.has(draft) && !rules.wasSecret(draft.key);
}

/** @param {string} item @returns {Shelf} */
function readShelf(item) {
  /** @type {{note?: string, all?: Draft[]}} */
  const {note = '', all = []} = JSON.parse(sessionStorage.getItem(item) ?? '{}');
  const byKey = new Map(all.map(one => [one.key, withValues(one, packed => fieldOf(packed, 'value'))]));
  for (const draft of byKey.values()) cleared.add(draft);
  return {note, byKey};
}

/**
 * Stores the drafts. If they do not fit, stores the smaller ones, so that no older set stays in the storage.
 * @param {string} item @param {string} note @param {Draft[]} all @returns {boolean} whether all are stored
 */
function writeShelf(item, note, all) {
  const texts = all.map(draft => JSON.stringify(withValues(draft, value => field('value', value))));
  for (;;) {
    try {
      sessionStorage.setItem(item, `{"note":${JSON.stringify(note)},"all":[${texts.join()}]}`);
      return texts.length === all.length;
    } catch {
      if (!texts.length) return false;
    }
    texts.sort((a, b) => a.length - b.length);
    let excess = (1 - RETRY_SHARE) * texts.reduce((sum, text) => sum + text.length, 0);
    while (excess > 0) excess -= texts.pop()?.length ?? excess;
  }
}

/** @param {import('./store.js').Entry} entry @param {string | null} value @returns {Draft} */
export const draftOf = (entry, value) =>
  ({key: entry.key, revision: entry.revision, base: entry.value, baseFlags: entry.flags, value, end: endOf(entry)});

/** @param {Draft[]} some */
export const lengthOf = some => some.reduce((sum, {value}) => sum + (value?.length ?? 0), 0);

/** Sends the events `change`, `sending`, `published` and `stored`. */
class Drafts extends EventTarget {
  /** @type {Map<string, Draft>} */
  #byKey = new Map();
  /** The keys that are being published. Their base is about to change. @type {Set<string>} */
  #sending = new Set();
  /** The drafts of those who were signed in earlier, by storage item. @type {Map<string, Shelf>} */
  #parked = new Map(Object.keys(sessionStorage).filter(item => item.startsWith(ITEM_PREFIX))
    .map(item => [item, readShelf(item)]));
  #item = '';
  #timer = 0;
  note = '';
  /** The drafts exceed the browser's storage, so a reload would lose some. */
  volatile = false;

  constructor() {
    super();
    this.#load();
    onSession(['identity'], new AbortController().signal, () => {
      this.#load();
      // On any screen, a new secret rule must take its drafts out of the storage. The next identity tries again.
      if (this.#byKey.size || this.countOfOthers) rules.refresh().catch(() => null);
    });
    rules.addEventListener('secrecy', () => this.#saveAll());
    addEventListener('beforeunload', event => {
      if (session.ended) return;
      if (this.#item) this.#save();
      // A page cannot tell a reload from the closing of its tab, which empties the storage.
      if (this.#byKey.size || this.countOfOthers) event.preventDefault();
    });
  }

  #load() {
    const item = ITEM_PREFIX + session.identity?.user;
    if (!session.identity || item === this.#item) return;
    if (this.#item) this.#parked.set(this.#item, {note: this.note, byKey: this.#byKey});
    const {note, byKey} = this.#parked.get(item) ?? readShelf(item);
    this.#parked.delete(item);
    this.#item = item;
    this.note = note;
    this.#byKey = byKey;
    this.#save();
  }

  #save() {
    if (!session.ended) this.volatile = !writeShelf(this.#item, this.note, this.all.filter(mayStore));
  }

  /** Stores the drafts of earlier users again too, because a new rule may have made some secret. */
  #saveAll() {
    if (session.ended || !this.#item) return;
    for (const [item, {note, byKey}] of this.#parked) writeShelf(item, note, [...byKey.values()].filter(mayStore));
    this.#save();
  }

  /** Stores and draws the drafts now. */
  commit() {
    clearTimeout(this.#timer);
    if (!this.#byKey.size) this.note = '';
    this.#save();
    this.dispatchEvent(new Event('change'));
  }

  /** @param {Draft} draft */
  #put(draft) {
    const earlier = this.get(draft.key);
    const replaced = earlier?.value === null ? earlier.edit : earlier;
    const edit = draft.value === null ? replaced : undefined;
    if (edit !== draft.edit) draft = {...draft, edit};
    if (draft.value === draft.base && !this.#sending.has(draft.key)) this.#byKey.delete(draft.key);
    else this.#byKey.set(draft.key, draft);
  }

  get all() {
    return [...this.#byKey.values()];
  }

  get hasSecrets() {
    return !this.all.every(mayStore);
  }

  /** How many drafts this tab keeps for other users, whose sessions have expired. */
  get countOfOthers() {
    return [...this.#parked.values()].reduce((sum, {byKey}) => sum + byKey.size, 0);
  }

  /** @param {string} key */
  get(key) {
    return this.#byKey.get(key);
  }

  /**
   * Adds or replaces drafts. A draft that changes nothing is dropped.
   * @param {Draft[]} changed
   */
  set(...changed) {
    for (const draft of changed) this.#put(draft);
    this.commit();
  }

  /** Like `set`, but leaves storing and drawing until the user pauses. @param {Draft} draft */
  type(draft) {
    this.#put(draft);
    clearTimeout(this.#timer);
    const pauseMs = Math.min(TYPING_PAUSE_MS + lengthOf(this.all) / LENGTH_PER_PAUSE_MS, TYPING_PAUSE_MS_MAX);
    this.#timer = setTimeout(() => this.commit(), pauseMs);
  }

  /** @param {{key: string}[]} unwanted */
  discard(...unwanted) {
    for (const {key} of unwanted) this.#byKey.delete(key);
    this.commit();
  }

  /** Takes back a deletion, and brings back the edit that it has replaced. @param {string} key */
  undelete(key) {
    const edit = this.get(key)?.edit;
    if (edit) this.set(edit);
    else this.discard({key});
  }

  /**
   * Tells the views the value that the cluster now stores for a draft's key.
   * @param {import('./store.js').Entry} entry
   */
  stored(entry) {
    this.dispatchEvent(new CustomEvent('stored', {detail: entry}));
  }

  /**
   * Marks drafts as being published. The caller must then call `published` or `failed`.
   * @param {Draft[]} sent
   */
  sending(sent) {
    this.#sending = new Set(sent.map(draft => draft.key));
    this.dispatchEvent(new Event('sending'));
  }

  /**
   * Drops the drafts that were published in revision `written`. Edits made since they were sent remain drafts.
   * @param {Draft[]} sent @param {number} written
   */
  published(sent, written) {
    this.#sending.clear();
    for (const {key, value, baseFlags, end} of sent) {
      const revision = value === null ? 0 : written;
      const draft = this.get(key);
      if (draft) this.#put({key, revision, base: value, value: draft.value, ...revision && {baseFlags, end}});
      this.stored({key, revision, value});
    }
    this.dispatchEvent(new Event('published'));
    this.commit();
  }

  failed() {
    this.#sending.clear();
    this.set(...this.all);
  }
}

export const drafts = new Drafts();
