// The tree of keys, by the ARIA tree pattern. Only the rows in view have elements, and only they are refreshed.
import {h, keep, update} from '../dom.js';
import {bytes, count, short} from '../format.js';
import {Source, empty, isLive, panel} from '../panel.js';
import {keyLink, link} from '../session.js';
import {TIERS, attempt, icon, mark, split, visible} from '../widgets.js';
import {drafts} from './drafts.js';
import {Folders} from './folders.js';
import {foldersOf} from './store.js';

/** @typedef {import('./folders.js').Item} Item */

/** The height of a row. It must match keys.css. */
const ROW_PX = 28;
const ROWS_SPARE = 8;
const REFRESH_MS = 10000;

/** @param {Item} item */
const labelOf = ({name, parent, level}) => level === 1 ? name : name.slice(parent.length);

/** @param {import('./store.js').Usage | undefined} usage */
function usageCells(usage) {
  if (!usage) return h('span.push.split');
  const keys = TIERS.map(tier => usage[tier].keys);
  const total = keys.reduce((sum, n) => sum + n);
  return [h('span.push.muted', null, usage.next ? `${short(total)}+` : count(total)),
    usage.next ? h('span.split') : split(keys)];
}

export class Tree {
  #folders = new Folders();
  #root = '';
  /** @type {Item[]} */
  #items = [];
  /** The page's key, if it shows one. @type {string[]} */
  #shownKey = [];
  #selected = '';
  /** The item that has the keyboard's focus. */
  #active = '';
  #counting = false;
  #source;
  #list = keep(h('div.tree', {
    role: 'tree',
    'aria-label': 'Keys',
    tabindex: 0,
    scroll: () => this.#draw(),
    keydown: attempt(event => this.#press(event)),
  }));

  /** @param {AbortSignal} signal */
  constructor(signal) {
    this.#source = new Source(signal, () => this.#reload(this.#inView()), REFRESH_MS);
    this.element = panel(this.#source, 'read', () => {
      this.#show(this.#folders.items(this.#root, [...this.#shownKey, ...drafts.all.map(draft => draft.key)]));
      return this.#items.length ? this.#list : empty(this.#root ? 'No key has this prefix.' : 'No keys yet.');
    });
    new ResizeObserver(() => this.#draw()).observe(this.#list);
    drafts.addEventListener('change', () => this.#source.redraw(), {signal});
    drafts.addEventListener('published', attempt(async () => {
      this.#folders.expireCounts();
      await this.#reload(this.#items);
      this.#source.redraw();
    }), {signal});
  }

  /** Shows only the names with this prefix. @param {string} prefix */
  narrow(prefix) {
    this.#folders.close(this.#root);
    this.#root = prefix;
    this.#list.scrollTop = 0;
    return this.#source.refresh();
  }

  /** Marks the page's key or folder, and opens the way to it. @param {string} name @param {boolean} isKey */
  async select(name, isKey) {
    const href = isKey ? keyLink(name) : link('keys', name);
    this.#selected = this.#active = href;
    this.#shownKey = isKey ? [name] : [];
    const closed = foldersOf(name).filter(prefix => !this.#folders.pages(prefix));
    await Promise.allSettled(closed.map(prefix => this.#folders.load(prefix)));
    if (!this.#source.data) await this.#source.refresh();
    this.#source.redraw();
    if (this.#active === href) this.#moveTo(this.#activeIndex());
  }

  /** Replaces the items. The rows in view keep their place when others come or go above them. @param {Item[]} items */
  #show(items) {
    const {scrollTop} = this.#list;
    const [first] = this.#window();
    const shifts = (scrollTop ? this.#inView() : []).map(({href}, i) => {
      const index = items.findIndex(item => item.href === href);
      return index < 0 ? undefined : index - first - i;
    });
    const shift = shifts.find(rows => rows !== undefined);
    this.#items = items;
    this.#list.style.setProperty('--rows', String(items.length));
    if (shift) this.#list.scrollTop = scrollTop + shift * ROW_PX;
    this.#draw();
  }

  /** Loads the folders again that these items are in, or that they have open. @param {Item[]} items */
  async #reload(items) {
    const open = items.flatMap(({parent, name}) => [parent, name]).filter(prefix => this.#folders.pages(prefix));
    for (const prefix of new Set([this.#root, ...open])) await this.#folders.load(prefix);
    return true;
  }

  #window(spare = 0) {
    const {scrollTop, clientHeight} = this.#list;
    const first = Math.floor(scrollTop / ROW_PX);
    return [Math.max(0, first - spare), first + Math.ceil(clientHeight / ROW_PX) + 1 + spare];
  }

  #inView() {
    return this.#items.slice(...this.#window());
  }

  #activeIndex() {
    return Math.max(0, this.#items.findIndex(item => item.href === this.#active));
  }

  #draw() {
    const [first, end] = this.#window(ROWS_SPARE);
    const active = this.#activeIndex();
    this.#list.setAttribute('aria-activedescendant', this.#items[active]?.href ?? '');
    update(this.#list, this.#items.map((item, i) =>
      (i === active || (i >= first && i < end)) && this.#row(item, i, i === active)));
    this.#countNext();
  }

  /** Counts one folder at a time, because a node runs only two scans. */
  async #countNext() {
    const item = this.#inView().find(({kind, name}) => kind === 'folder' && this.#folders.needsCount(name));
    if (!item || this.#counting || !isLive() || this.#source.signal.aborted) return;
    this.#counting = true;
    await this.#folders.count(item.name);
    this.#counting = false;
    this.#draw();
  }

  /** @param {Item} item */
  #isOpen({kind, name}) {
    return kind === 'folder' && this.#folders.pages(name) > 0;
  }

  /** @param {Item} item */
  #cells(item) {
    const {kind, name, row} = item;
    if (kind === 'more') return [icon('more'), 'Show more'];
    const label = labelOf(item) ? visible(labelOf(item)) : h('i.muted', null, 'the folder’s own value');
    if (kind === 'folder') {
      return [icon(this.#isOpen(item) ? 'open' : 'shut'), h('span.key', null, label),
        usageCells(this.#folders.usage(name))];
    }
    const draft = drafts.get(name);
    return [
      row?.tier ? mark(row.tier) : h('span.mark', null, draft?.revision === 0 && icon('plus')),
      h(draft?.value === null ? 's.key' : 'span.key', null, label),
      draft && h('span.draft', {role: 'img', 'aria-label': 'has a draft'}),
      Boolean(row?.lock) && [icon('lock'), h('span.unseen', null, 'locked')],
      row && h('span.push.muted', null, bytes(row.size ?? 0)),
    ];
  }

  /** @param {Item} item @param {number} index @param {boolean} isActive */
  #row(item, index, isActive) {
    return h(`div.item.is-${item.kind}.${isActive ? 'active' : ''}`, {
      role: 'treeitem',
      id: item.href,
      'data-id': item.href,
      'aria-level': item.level,
      'aria-posinset': item.position,
      'aria-setsize': item.siblings,
      'aria-expanded': item.kind === 'folder' && String(this.#isOpen(item)),
      'aria-selected': String(item.href === this.#selected),
      '--row': index,
      '--level': item.level,
      click: attempt(event => this.#choose(index, Boolean(event.target.closest('.icon')))),
    }, this.#cells(item));
  }

  /** @param {number} index */
  #moveTo(index) {
    if (!this.#items[index]) return;
    this.#active = this.#items[index].href;
    const {scrollTop, clientHeight} = this.#list;
    this.#list.scrollTop = Math.min(index * ROW_PX, Math.max(scrollTop, (index + 1) * ROW_PX - clientHeight));
    this.#draw();
  }

  /** @param {Item} item */
  async #toggle(item) {
    if (this.#isOpen(item)) this.#folders.close(item.name);
    else await this.#folders.load(item.name);
    this.#source.redraw();
  }

  /** @param {number} index */
  async #choose(index, onArrow = false) {
    const item = this.#items[index];
    this.#moveTo(index);
    if (item.kind === 'more') {
      await this.#folders.loadMore(item.name);
      this.#source.redraw();
      this.#moveTo(index);
    } else if (item.kind === 'folder' && (onArrow || item.href === this.#selected)) {
      await this.#toggle(item);
    } else {
      location.hash = item.href;
    }
  }

  /** @param {KeyboardEvent} event */
  #press(event) {
    if (event.altKey || event.ctrlKey || event.metaKey) return undefined;
    const [items, at] = [this.#items, this.#activeIndex()];
    const item = items[at];
    const typeAhead = () => {
      const matches = items.flatMap((other, i) => labelOf(other).toLowerCase().startsWith(event.key) ? [i] : []);
      this.#moveTo(matches.find(i => i > at) ?? matches[0]);
    };
    const action = /^[^ /]$/.test(event.key) ? typeAhead : {
      ArrowDown: () => this.#moveTo(at + 1),
      ArrowUp: () => this.#moveTo(at - 1),
      ArrowRight: () => item.kind === 'folder' && (this.#isOpen(item) ? this.#moveTo(at + 1) : this.#toggle(item)),
      ArrowLeft: () => this.#isOpen(item) ? this.#toggle(item)
        : this.#moveTo(items.findIndex(({kind, name}) => kind === 'folder' && name === item.parent)),
      Home: () => this.#moveTo(0),
      End: () => this.#moveTo(items.length - 1),
      Enter: () => this.#choose(at),
      ' ': () => this.#choose(at),
    }[event.key];
    if (action) event.preventDefault();
    return action?.();
  }
}
