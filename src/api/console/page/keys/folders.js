// The data of the tree: which folders are open, the names that are loaded, and the size of each folder.
import {get, hasStatus} from '../api.js';
import {fieldOf, toBinary} from '../bytes.js';
import {grantedFolders, keyLink, link} from '../session.js';
import {list, rowOf} from './store.js';

/**
 * @typedef {{kind: 'folder' | 'key' | 'more', name: string, href: string, order: string,
 *   row?: import('./store.js').Row}} Name `href` identifies it
 * @typedef {Name & {parent: string, level: number, position: number, siblings: number}} Item
 * @typedef {{names: Name[], pages: number, next?: string}} Listing
 */

const PAGE_NAMES = 200;
const USAGE_AGE_MS_MAX = 60000;
const BUSY_MS = 5000;

/** @param {string} name @returns {Name} */
const folderName = name => ({kind: 'folder', name, href: link('keys', name), order: toBinary(name)});
/** @param {string} name @param {import('./store.js').Row} [row] @returns {Name} */
const keyName = (name, row) => ({kind: 'key', name, href: keyLink(name), order: toBinary(name), row});

/** @param {string} prefix @param {Listing} listing @returns {Promise<Listing>} */
async function withNextPage(prefix, {names, pages, next} = {names: [], pages: 0}) {
  /** @type {{keys: unknown[], prefixes: unknown[], next?: string}} */
  const page = await list({...next ? {next} : {prefix, delimiter: '/'}, limit: PAGE_NAMES, details: true});
  return {
    names: names.concat(page.keys.map(rowOf).map(row => keyName(row.key, row)),
      page.prefixes.map(name => folderName(typeof name === 'string' ? name : fieldOf(name)))),
    pages: pages + 1,
    next: page.next,
  };
}

export class Folders {
  /** @type {Map<string, Listing>} */
  #open = new Map();
  /** @type {Map<string, {usage?: import('./store.js').Usage, dueMs: number}>} */
  #counted = new Map();

  /** How many pages of a folder are loaded; 0 if it is closed. @param {string} prefix */
  pages(prefix) {
    return this.#open.get(prefix)?.pages ?? 0;
  }

  /** Opens a folder, or loads it again. @param {string} prefix */
  async load(prefix, pages = this.pages(prefix)) {
    const before = this.#open.get(prefix);
    let listing = await withNextPage(prefix);
    while (listing.next && listing.pages < pages) listing = await withNextPage(prefix, listing);
    if (this.#open.get(prefix) === before) this.#open.set(prefix, listing);
  }

  /** @param {string} prefix */
  async loadMore(prefix) {
    try {
      this.#open.set(prefix, await withNextPage(prefix, this.#open.get(prefix)));
    } catch (error) {
      // Status 410 means that the history has dropped the cursor's revision. Then list the folder from its start.
      if (!hasStatus(error, 410)) throw error;
      await this.load(prefix, this.pages(prefix) + 1);
    }
  }

  /** @param {string} prefix */
  close(prefix) {
    this.#open.delete(prefix);
  }

  /**
   * Flattens the open folders below `parent`.
   * @param {string} parent @param {string[]} extra keys to show although they may not be listed @returns {Item[]}
   */
  items(parent, extra, level = 1) {
    const listing = this.#open.get(parent);
    if (!listing) return [];
    const inside = extra.filter(key => key.startsWith(parent));
    // A team sees its folder, even while that is empty.
    const granted = grantedFolders('read').filter(folder => folder.startsWith(parent) && folder !== parent);
    const unlisted = [...granted, ...inside].map(key => {
      const slash = key.indexOf('/', parent.length);
      return slash < 0 ? keyName(key) : folderName(key.slice(0, slash + 1));
    });
    const names = [...new Map([...unlisted, ...listing.names].map(name => [name.href, name])).values()]
      .sort((a, b) => a.order < b.order ? -1 : 1);
    if (listing.next) names.push({kind: 'more', name: parent, href: `${link('keys', parent)}?more`, order: ''});
    return names.flatMap((name, i) => [
      {...name, parent, level, position: i + 1, siblings: listing.next ? -1 : names.length},
      ...name.kind === 'folder' ? this.items(name.name, inside, level + 1) : [],
    ]);
  }

  /** @param {string} prefix */
  usage(prefix) {
    return this.#counted.get(prefix)?.usage;
  }

  /** @param {string} prefix */
  needsCount(prefix) {
    return (this.#counted.get(prefix)?.dueMs ?? 0) < Date.now();
  }

  /**
   * Loads a folder's usage of each tier. A folder that is too large for one request is counted only once.
   * @param {string} prefix
   */
  async count(prefix) {
    try {
      const usage = await get('tiers/usage', {prefix});
      this.#counted.set(prefix, {usage, dueMs: usage.next ? Infinity : Date.now() + USAGE_AGE_MS_MAX});
    } catch (error) {
      this.#counted.set(prefix, {dueMs: Date.now() + (hasStatus(error, 503) ? BUSY_MS : USAGE_AGE_MS_MAX)});
    }
  }

  expireCounts() {
    for (const counted of this.#counted.values()) {
      if (!counted.usage?.next) counted.dueMs = 0;
    }
  }
}
