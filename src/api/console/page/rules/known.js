// The rules by prefix that the user may see. Whoever reads a value awaits `rules.load()` first, so that no secret
// arrives before its rule.
//
// The server lists only the rules of keys that the user may read or write. So a missing rule proves nothing about
// other keys, and their values are hidden too.
import {get, hasStatus} from '../api.js';
import {allows, onSession, rightsText, session} from '../session.js';

/**
 * @typedef {{name: string, prefix?: string, suffix?: string, format?: string, has_schema?: boolean, bytes?: number,
 *   keys?: number, write_bytes_per_second?: number, secret?: boolean, team?: string,
 *   usage?: {bytes: number, keys: number, share: number}}} Rule
 */

/** An import puts the second document of a file into the folder ---2/, and so on. */
const DOCUMENT_FOLDER = /(?<![A-Za-z0-9])---(?:[2-9]|[1-9]\d{1,5})\//g;

/** A rollout keeps the candidate value of KEY in this folder, as secret as KEY. */
export const STAGED = '.rollout/';

/** @param {Rule} rule @param {string} key */
const matches = ({prefix = '', suffix = ''}, key) => key.startsWith(prefix) && key.endsWith(suffix);

/** @param {Rule[]} some @param {string} key @returns {Rule | undefined} */
const secretAmong = (some, key) => some.find(rule => rule.secret && matches(rule, key))
  ?? (key.startsWith(STAGED) ? secretAmong(some, key.slice(STAGED.length)) : undefined);

/** Keeps the rules. Fires the event `secrecy` when the result of `hides` may have changed. */
class Rules extends EventTarget {
  /** Undefined until the first response. @type {Rule[] | undefined} */
  all;
  /** Why the server has listed no rules, if it has refused. @type {Error | undefined} */
  refusal;
  /**
   * Each secret rule that this page has seen. The page may still hold a value after its rule has left `all`.
   * @type {Rule[]}
   */
  #secrets = [];
  /** Who got `all`, unless the server refused. @type {import('../session.js').Identity | undefined} */
  #viewer;
  #rights = '';
  /** @type {Promise<unknown>} */
  #running = Promise.resolve();
  /** The request that begins after the running one. @type {Promise<Rule[]> | undefined} */
  #next;

  constructor() {
    super();
    onSession(['identity'], new AbortController().signal, () => {
      if (!this.#rights || this.#rights === rightsText()) return;
      if (this.#viewer?.user !== session.identity?.user) this.all = this.#viewer = undefined;
      // After a failure, the next change of the identity tries again.
      this.refresh().catch(() => null);
    });
  }

  /** @returns {Promise<Rule[]>} */
  async #fetch() {
    const [identity, rights] = [session.identity, rightsText()];
    /** @type {{rules?: Rule[], refusal?: Error}} */
    const {rules: listed, refusal} = await get('rules', {schemas: 'false'}).catch(error => {
      // A user who may neither read nor write has no rules.
      if (hasStatus(error, identity?.by === 'none' ? 401 : 403)) return {refusal: error};
      throw error;
    });
    if (identity?.user !== session.identity?.user) return this.#fetch();
    const viewer = listed && identity;
    const added = (listed ?? []).filter(({secret, prefix, suffix}) =>
      secret && !this.#secrets.some(seen => seen.prefix === prefix && seen.suffix === suffix));
    const changed = added.length || rights !== this.#rights || Boolean(viewer) !== Boolean(this.#viewer);
    [this.all, this.#viewer, this.#rights] = [listed ?? [], viewer, rights];
    this.refusal = refusal;
    this.#secrets.push(...added);
    if (changed) this.dispatchEvent(new Event('secrecy'));
    return this.all;
  }

  /** Loads the rules with a request that begins after this call. Callers share it. Rejects if it fails. */
  refresh() {
    this.#next ??= this.#running.then(() => {
      this.#next = undefined;
      const done = this.#fetch();
      this.#running = Promise.allSettled([done]);
      return done;
    });
    return this.#next;
  }

  /** Like `refresh`, but falls back to the last known rules if the request fails. */
  async load() {
    await this.refresh().catch(error => this.all ?? Promise.reject(error));
  }

  /** @param {string} key */
  matching(key) {
    return (this.all ?? []).filter(rule => matches(rule, key));
  }

  /** The rule that makes a key secret now, if one is known. @param {string} key */
  secretOf(key) {
    return secretAmong(this.all ?? [], key);
  }

  /**
   * Whether a rule that this page has seen makes the key secret, or would do so in its file's first document.
   * @param {string} key
   */
  wasSecret(key) {
    const inFirst = [...key.matchAll(DOCUMENT_FOLDER)]
      .map(({0: folder, index = 0}) => key.slice(0, index) + key.slice(index + folder.length));
    return [key, ...inFirst].some(one => secretAmong(this.#secrets, one));
  }

  /** Whether the page hides a key's values: the key was secret, or its rules are unknown. @param {string} key */
  hides(key) {
    return this.wasSecret(key) || !['read', 'write'].some(right => allows(this.#viewer, right, key));
  }
}

export const rules = new Rules();
