// The revisions under a prefix, newest first. Each one unfolds to its diff.
import {fieldOf} from '../bytes.js';
import {h} from '../dom.js';
import {count, plural} from '../format.js';
import {lazy} from '../lazy.js';
import {Source, empty, panel} from '../panel.js';
import {keyLink} from '../session.js';
import {attempt, icon, visible} from '../widgets.js';
import {byline, firstWrite, since, undoing} from './parts.js';
import {absent, readKey, readRevisions} from './store.js';

/** @typedef {Awaited<ReturnType<readRevisions>>} Page */
/** @typedef {Page['revisions'][number]} Revision */
/** @typedef {Revision['changes'][number]} Change */
/**
 * An expanded revision: the changes that are loaded, how many more it has, and the diffs of the first ones.
 * @typedef {{revision: number, changes: Change[], more?: number, diffs: HTMLElement[]}} Unfolded
 */

const PAGE_REVISIONS = 30;
const NAMES_MAX = 3;
const DIFFS_AT_FIRST = 10;
const DIFFS_AT_ONCE_MAX = 100;

const loadDiff = lazy(() => import('./version_diff.js'));

/** @param {Change} change */
function verb({type, version}) {
  if (type === 'delete') return h('span.tag.del', null, 'deleted');
  return version === 1 ? h('span.tag.ins', null, 'created') : h('span.tag', null, 'changed');
}

/** @param {Change} change @param {number} revision @param {AbortSignal} signal @param {() => unknown} revert */
function changeDiff(change, revision, signal, revert) {
  const key = fieldOf(change);
  const source = new Source(signal, async () => {
    const [{versionDiff}, before, after] = await Promise.all([loadDiff(),
      change.version === 1 ? absent(key) : readKey(key, revision - 1), readKey(key, revision)]);
    return [
      h('div.file', null, h('a.key', {href: keyLink(key)}, visible(key)),
        h('button.link.push', {click: revert}, 'Revert this key…')),
      versionDiff(before, after),
    ];
  });
  return panel(source, 'read', content => content);
}

export class Revisions {
  /** The page ends before this revision. Without one, it follows the newest. @type {number | undefined} */
  #before;
  /** @type {Unfolded | undefined} */
  #unfolded;
  #prefix;

  /** @param {string} prefix @param {AbortSignal} signal */
  constructor(prefix, signal, everyMs = 0) {
    this.#prefix = prefix;
    /** @type {Source<Page>} */
    this.source = new Source(signal, until => this.#load(until), everyMs);
    this.element = panel(this.source, 'read', page => this.#render(page));
  }

  /** @param {number} [before] */
  async turnTo(before) {
    this.#before = before;
    this.#unfolded = undefined;
    await this.source.refresh();
    this.element.scrollTop = 0;
  }

  /**
   * Loads a page. Keeps the shown page instead if new revisions would push out the expanded or focused one.
   * @param {AbortSignal} signal
   */
  async #load(signal) {
    const page = await readRevisions({prefix: this.#prefix, limit: PAGE_REVISIONS, before: this.#before}, signal);
    const focused = this.element.querySelector('li:focus-within')?.getAttribute('data-id');
    const inUse = this.#unfolded?.revision ?? Number(focused);
    const shown = this.source.data;
    if (!shown || !inUse || page.revisions.some(({revision}) => revision === inUse)) return page;
    this.#before = shown.revisions[0].revision + 1;
    return shown;
  }

  /**
   * Makes a listener that opens the review of an undo, and shows the newest revisions if it was run.
   * @param {(undo: typeof import('./undo.js')) => Promise<boolean>} review
   */
  #undoing(review) {
    return undoing(async undo => await review(undo) && this.turnTo());
  }

  /** Adds the next diffs. Their number doubles, up to a bound. @param {Unfolded} unfolded */
  #unfold({revision, changes, more, diffs}) {
    const n = Math.min(diffs.length || DIFFS_AT_FIRST, DIFFS_AT_ONCE_MAX);
    const added = changes.slice(diffs.length, diffs.length + n).map(change =>
      changeDiff(change, revision, this.source.signal,
        this.#undoing(undo => undo.revertKey(fieldOf(change), revision))));
    this.#unfolded = {revision, changes, more, diffs: [...diffs, ...added]};
    this.source.redraw();
  }

  /** Shows more keys of a revision. The server lists a large one in parts. @param {Unfolded} unfolded */
  async #showMore(unfolded) {
    const {revision, changes, diffs} = unfolded;
    if (diffs.length < changes.length) return this.#unfold(unfolded);
    const start = `${fieldOf(changes.at(-1))}\0`;
    const {revisions: [part]} = await readRevisions({prefix: this.#prefix, start, before: revision + 1, limit: 1});
    if (part?.revision !== revision) throw new Error('the history no longer has this revision');
    if (this.#unfolded !== unfolded) return;
    this.#unfold({revision, changes: [...changes, ...part.changes], more: part.more, diffs});
  }

  #fold() {
    this.#unfolded = undefined;
    this.source.redraw();
  }

  /** @param {Unfolded} unfolded */
  #details(unfolded) {
    const {revision, changes, more = 0, diffs} = unfolded;
    const left = changes.length + more - diffs.length;
    /** @param {string} when @param {number} target */
    const restore = (when, target) => target >= Math.max(1, this.source.data?.oldest ?? 1)
      && h('button', {click: this.#undoing(undo => undo.restorePrefix(this.#prefix, target))},
        `Restore to ${when} this…`);
    return h('div.details', null,
      h('div.tools', null,
        h('button', {click: this.#undoing(undo => undo.revertRevision(this.#prefix, revision))},
          icon('back'), 'Revert this revision…'),
        h('span.muted', null, this.#prefix ? 'Whole prefix:' : 'All keys:'),
        restore('before', revision - 1), restore('after', revision)),
      h('div.framed', null, diffs, left > 0 && h('div.file', {'data-id': 'more'},
        h('button.link', {click: attempt(() => this.#showMore(unfolded))}, `Show more keys (${count(left)} left)`))));
  }

  /** @param {Revision} entry */
  #item(entry) {
    const {revision, changes, more = 0} = entry;
    const unfolded = this.#unfolded?.revision === revision && this.#unfolded;
    const click = () => unfolded ? this.#fold() : this.#unfold({revision, changes, more, diffs: []});
    const note = fieldOf(entry, 'note');
    const others = changes.slice(NAMES_MAX).length + more;
    return h('li', {'data-id': revision},
      h('button.entry', {'aria-expanded': String(!!unfolded), click},
        icon(unfolded ? 'open' : 'shut'),
        h('span.who', null, byline(entry)),
        h('span.what', null, note && h('span', null, visible(note)),
          changes.slice(0, NAMES_MAX).map(change =>
            h('span.row', null, verb(change), h('span.key', null, visible(fieldOf(change))))),
          others > 0 && h('span.muted.small', null, `and ${plural(others, 'more key')}`)),
        h('span.push.muted.small', {title: 'Revision'}, `#${count(revision)}`)),
      unfolded && this.#details(unfolded));
  }

  /** @param {Page} page */
  #render(page) {
    const {revisions, next} = page;
    return [
      this.#before && h('p.notice', null, `Before revision ${count(this.#before)}. `,
        h('button.link', {click: () => this.turnTo()}, 'Show the newest')),
      revisions.length ? h('ol.revisions', null, revisions.map(entry => this.#item(entry)))
        : empty(['No changes ', since(next ? {oldest: next} : page), '.'], firstWrite(this.#prefix)),
      h('div.row.foot', null, h('span.muted.small', null, 'The history has all changes ', since(page)),
        next && h('button.push', {click: () => this.turnTo(next)}, 'Older')),
    ];
  }
}
