// Lists the versions of a key. An earlier version expands to the diff that restoring it would apply.
import {fieldOf} from '../bytes.js';
import {h} from '../dom.js';
import {count, sentence} from '../format.js';
import {Source, empty, panel} from '../panel.js';
import {masks} from '../rules/secrets.js';
import {card, icon, visible} from '../widgets.js';
import {byline, since, undoing} from './parts.js';
import {absent, folderOf, readKey, readVersions, whyNoPast} from './store.js';
import {versionDiff} from './version_diff.js';

/** @typedef {import('./store.js').Version} Version */

const VERSIONS_AT_FIRST = 20;
const VERSIONS_MAX = 1000;

export class KeyHistory {
  #limit = VERSIONS_AT_FIRST;
  /** @type {{revision: number, source: Source<import('../dom.js').Child>, element: HTMLElement} | undefined} */
  #unfolded;
  #key;
  #entry;

  /** @param {string} key @param {Source<import('./store.js').Entry>} entry */
  constructor(key, entry) {
    this.#key = key;
    this.#entry = entry;
    this.source = new Source(entry.signal, signal => readVersions(key, {limit: this.#limit}, signal));
    this.element = card('', 'History', null, panel(this.source, 'read', page => [
      whyNoPast(key) && h('p.muted.small.withheld', null, visible(sentence(whyNoPast(key)))),
      page.versions.length ? h('ol.history', null, page.versions.map((version, i) => this.#item(version, i === 0)))
        : empty('No versions in this part of the history.'),
      h('p.muted.small', null, 'The history has all changes ', since(page)),
      page.next && this.#limit < VERSIONS_MAX && h('button', {click: () => this.#showOlder()}, 'Older'),
    ]));
    masks.addEventListener('change', () => this.source.redraw(), {signal: entry.signal});
    /** @type {number | undefined} */
    let known;
    entry.subscribe(() => {
      const revision = entry.data?.revision ?? known;
      if (known !== undefined && (known !== revision || entry.error)) {
        this.source.refresh();
        this.#unfolded?.source.refresh();
      }
      known = revision;
    });
  }

  #showOlder() {
    this.#limit = Math.min(VERSIONS_MAX, 3 * this.#limit);
    this.source.refresh();
  }

  /** @param {Version} version */
  async #details(version) {
    const {revision, deleted} = version;
    const then = deleted ? absent(this.#key) : await readKey(this.#key, revision);
    const now = this.#entry.data ?? await readKey(this.#key);
    // Offer to restore the folder only from `oldest` on. Before that, the history has versions of only some keys.
    const folder = revision >= (this.source.data?.oldest ?? 0) && folderOf(this.#key);
    const restoreKey = undoing(async undo => await undo.restoreKey(this.#key, version) && this.#entry.refresh());
    const restoreFolder = undoing(async undo =>
      await undo.restorePrefix(folder || '', revision) && this.#entry.refresh());
    return [
      h('p.muted.small', null, 'Restoring it would change:'),
      h('div.framed', {tabindex: 0}, versionDiff(now, then, 0)),
      h('button', {click: restoreKey}, icon('back'), 'Restore…'),
      folder && h('p.small', null, h('button.link', {click: restoreFolder},
        h('span', null, 'Restore all of ', visible(folder), ' to this moment…'))),
    ];
  }

  /** @param {Version} version */
  #toggle(version) {
    if (this.#unfolded?.revision === version.revision) {
      this.#unfolded = undefined;
    } else {
      /** @type {Source<import('../dom.js').Child>} */
      const source = new Source(this.source.signal, () => this.#details(version));
      this.#unfolded = {revision: version.revision, source, element: panel(source, 'read', content => content)};
    }
    this.source.redraw();
  }

  /** @param {Version} version @param {boolean} isCurrent */
  #item(version, isCurrent) {
    const details = this.#unfolded?.revision === version.revision && this.#unfolded.element;
    const face = [
      h('span.row', null, byline(version), version.deleted && h('span.tag.del', null, 'deleted'),
        isCurrent ? h('span.push.tag', null, 'current')
          : h('span.push.muted.small', {title: 'Revision'}, `#${count(version.revision)}`)),
      h('span', null, visible(fieldOf(version, 'note'))),
    ];
    return h('li', {'data-id': version.revision}, isCurrent ? h('div.entry', null, face)
      : h('button.entry', {'aria-expanded': String(!!details), click: () => this.#toggle(version)}, face), details);
  }
}
