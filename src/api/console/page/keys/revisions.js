// The revisions under a prefix, newest first. Each one unfolds to its diff.
import {fieldOf} from '../bytes.js';
import {h} from '../dom.js';
import {count, plural} from '../format.js';
import {Source, empty, panel} from '../panel.js';
import {veiled} from '../rules/secrets.js';
import {keyLink} from '../session.js';
import {icon, visible} from '../widgets.js';
import {act, byline, firstWrite, since} from './parts.js';
import {absent, readKey, readRevisions} from './store.js';

/** @typedef {Awaited<ReturnType<readRevisions>>} Page */
/** @typedef {Page['revisions'][number]} Revision */
/** @typedef {Revision['changes'][number]} Change */

const PAGE_REVISIONS = 30;
const NAMES_MAX = 3;
const DIFFS_AT_ONCE = 10;

/** @param {Change} change */
function verb({type, version}) {
  if (type === 'delete') return h('span.tag.del', null, 'deleted');
  return version === 1 ? h('span.tag.ins', null, 'created') : h('span.tag', null, 'changed');
}

/** @param {Change} change @param {number} revision @param {AbortSignal} signal */
function changeDiff(change, revision, signal) {
  const key = fieldOf(change);
  const source = new Source(signal, async () => {
    const [{diffView}, before, after] = await Promise.all([import('./diff.js'),
      change.version === 1 ? absent(key) : readKey(key, revision - 1), readKey(key, revision)]);
    return [
      h('div.file', null, h('a.key', {href: keyLink(key)}, visible(key)),
        h('button.link.push', {click: act(actions => actions.restoreKey(before, after))}, 'Undo…')),
      veiled(key, () => diffView(before.value, after.value)),
    ];
  });
  return panel(source, 'read', content => content);
}

export class Revisions {
  /** The page ends before this revision. Without one, it follows the newest. @type {number | undefined} */
  #before;
  /** @type {{revision: number, diffs: HTMLElement[]} | undefined} */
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

  /** @param {Revision} entry @param {HTMLElement[]} diffs that are shown already */
  #unfold({revision, changes}, diffs = []) {
    const added = changes.slice(diffs.length, diffs.length + DIFFS_AT_ONCE)
      .map(change => changeDiff(change, revision, this.source.signal));
    this.#unfolded = {revision, diffs: [...diffs, ...added]};
    this.source.redraw();
  }

  #fold() {
    this.#unfolded = undefined;
    this.source.redraw();
  }

  /** @param {Revision} entry @param {HTMLElement[]} diffs */
  #details(entry, diffs) {
    const {revision, changes, more} = entry;
    /** @param {string} when @param {number} target */
    const restore = (when, target) => target >= Math.max(1, this.source.data?.oldest ?? 1)
      && h('button', {click: act(actions => actions.restorePrefix(this.#prefix, target))},
        icon('back'), `Restore to ${when} this…`);
    return h('div.details', null, h('div.framed', null, diffs), h('div.tools', null,
      h('span.muted', null, this.#prefix ? 'Whole prefix:' : 'All keys:'),
      restore('before', revision - 1), restore('after', revision),
      diffs.length < changes.length && h('button', {click: () => this.#unfold(entry, diffs)}, 'Show more keys'),
      more ? h('span.muted', null, `${plural(more, 'more change')} not listed`) : null));
  }

  /** @param {Revision} entry */
  #item(entry) {
    const {revision, changes, more = 0} = entry;
    const diffs = this.#unfolded?.revision === revision && this.#unfolded.diffs;
    const note = fieldOf(entry, 'note');
    const others = changes.slice(NAMES_MAX).length + more;
    return h('li', {'data-id': revision},
      h('button.entry', {'aria-expanded': String(!!diffs), click: () => diffs ? this.#fold() : this.#unfold(entry)},
        icon(diffs ? 'open' : 'shut'),
        h('span.who', null, byline(entry)),
        h('span.what', null, note && h('span', null, visible(note)),
          changes.slice(0, NAMES_MAX).map(change =>
            h('span.row', null, verb(change), h('span.key', null, visible(fieldOf(change))))),
          others > 0 && h('span.muted.small', null, `and ${plural(others, 'more key')}`)),
        h('span.push.muted.small', {title: 'Revision'}, `#${count(revision)}`)),
      diffs && this.#details(entry, diffs));
  }

  /** @param {Page} page */
  #render(page) {
    const {revisions, next} = page;
    return [
      this.#before && h('p.notice', null, `Before revision ${count(this.#before)}. `,
        h('button.link', {click: () => this.turnTo()}, 'Show the newest')),
      revisions.length ? h('ol.revisions', null, revisions.map(entry => this.#item(entry)))
        : empty(`No changes ${since(next ? {oldest: next} : page)}.`, firstWrite(this.#prefix)),
      h('div.row.foot', null, h('span.muted.small', null, `The history has all changes ${since(page)}.`),
        next && h('button.push', {click: () => this.turnTo(next)}, 'Older')),
    ];
  }
}
