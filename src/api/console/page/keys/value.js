// The value of a key, or its draft: in the editor if it is text, and otherwise as a preview.
import {hex, isUtf8, toBytes} from '../bytes.js';
import {h} from '../dom.js';
import {panel} from '../panel.js';
import {rules} from '../rules/known.js';
import {isMasked, mask, masks, reveal} from '../rules/secrets.js';
import {link, mayWrite} from '../session.js';
import {attempt, icon, spelled, success, visible, warning} from '../widgets.js';
import {download, upload} from './actions.js';
import {draftOf, drafts} from './drafts.js';
import {Editor} from './editor.js';
import {formatOf} from './formats.js';
import {faultyLine, indent} from './json.js';
import {places, takePlace} from './place.js';
import {whyNotText} from './store.js';
import {lineEndsOf} from './typing.js';

/** @typedef {import('./store.js').Entry} Entry */
/** @typedef {import('./drafts.js').Draft} Draft */

const PREVIEW_BYTES = 1024;
const BYTES_IN_ROW = 16;

/** @param {Uint8Array} data */
function hexDump(data) {
  return Array.from({length: Math.ceil(data.length / BYTES_IN_ROW)}, (_, i) => {
    const row = [...data.subarray(i * BYTES_IN_ROW, (i + 1) * BYTES_IN_ROW)];
    return [hex(i * BYTES_IN_ROW, 4), row.map(byte => hex(byte)).join(' ').padEnd(3 * BYTES_IN_ROW),
      String.fromCharCode(...row).replace(/[^ -~]/g, '.')].join('  ');
  }).join('\n');
}

/** @param {string} value */
function preview(value) {
  const start = value.slice(0, PREVIEW_BYTES);
  return h('pre.preview', {tabindex: 0},
    isUtf8(value) ? start.split('\n').map(line => [spelled(line), '\n']) : hexDump(toBytes(start)),
    value.length > start.length && '\n…');
}

/** @param {string} key @param {string} value */
function examine(key, value) {
  const format = formatOf(key, value);
  return {
    value,
    format,
    obstacle: whyNotText(value),
    fault: format === 'JSON' ? faultyLine(value) : 0,
    traits: [format, 'UTF-8', lineEndsOf(value).map(end => end.name).join(' and ')].filter(Boolean).join(' · '),
  };
}

export class ValueCard {
  #editor = new Editor(value => this.#shown && this.#typed({...this.#shown, value}));
  /** Whether the user is editing. It stays true while the editor has a draft or the focus. */
  #editing = false;
  /**
   * The draft that the editor shows. An edit builds on its revision, even if a newer one was loaded since.
   * @type {Draft | undefined}
   */
  #shown;
  /** @type {ReturnType<examine> | undefined} */
  #examined;
  #source;

  /** @param {import('../panel.js').Source<Entry>} source */
  constructor(source) {
    const {signal} = source;
    this.#source = source;
    this.element = h('section.card.sheet.value', {'aria-label': 'Value'},
      panel(source, 'read', entry => this.#render(entry)));
    drafts.addEventListener('change', () => {
      this.#editing &&= this.#hasDraft() || this.#editor.element.contains(document.activeElement);
      source.redraw();
    }, {signal});
    this.#editor.element.addEventListener('focusin', () => {
      this.#editing ||= this.#hasDraft();
    });
    drafts.addEventListener('sending', () => this.#editing && this.#editor.resume(), {signal});
    masks.addEventListener('change', () => source.redraw(), {signal});
    places.addEventListener('wanted', () => source.redraw(), {signal});
  }

  #hasDraft() {
    return Boolean(this.#shown && drafts.get(this.#shown.key));
  }

  /**
   * Shows or masks a secret, and moves the focus to the value or back to the mask's button.
   * @param {string} key @param {boolean} shown
   */
  #reveal(key, shown) {
    reveal(key, shown);
    /** @type {HTMLElement?} */ (this.element.querySelector('.CodeMirror-code, .preview, .mask button'))?.focus();
  }

  /**
   * Records an edit. Also reveals a new secret, which its first characters would otherwise mask.
   * @param {Draft} draft
   */
  #typed(draft) {
    drafts.type(draft);
    if (isMasked(draft.key)) queueMicrotask(() => reveal(draft.key));
  }

  #edit() {
    this.#editing = true;
    this.#source.redraw();
    this.#editor.focus();
  }

  /** @param {Entry} entry */
  #withoutValue(entry) {
    const create = () => drafts.set(draftOf(entry, ''));
    const folder = `${entry.key}/`;
    const undelete = () => drafts.undelete(entry.key);
    return h('div.blank', null, drafts.get(entry.key)
      ? [h('p', null, 'Publishing will delete this key.'), h('button', {click: undelete}, 'Keep it')]
      : [h('p', null, 'This key does not exist.'),
        entry.hasFolder && h('a', {href: link('keys', folder)}, 'Open the folder ', visible(folder)),
        mayWrite(entry.key) && h('button', {click: create}, icon('plus'), 'Create it')]);
  }

  /** @param {number} fault */
  #jsonTools(fault) {
    const editor = this.#editor;
    if (fault) return h('button.link', {click: () => editor.focus(fault)}, warning(`Not valid JSON: line ${fault}`));
    const click = attempt(() => faultyLine(editor.value) || editor.rewrite(indent(editor.value)));
    return [h('button.link', {click}, 'Indent'), success('Valid JSON')];
  }

  /** @param {Entry} entry */
  #render(entry) {
    const draft = drafts.get(entry.key);
    this.#shown = draft ?? draftOf(entry, entry.value);
    const {key, value, base} = this.#shown;
    if (value === null) return this.#withoutValue(entry);
    const editable = this.#editing || Boolean(draft);
    const heading = draft ? 'Draft' : editable ? 'Editing' : 'Value';
    const isBlankNewKey = base === null && value === '';
    const masked = isMasked(key) && !isBlankNewKey;
    const hide = rules.hides(key) && !masked && !isBlankNewKey
      && h('button', {'data-id': 'hide', click: () => this.#reveal(key, false)}, icon('lock'), 'Hide');
    /** @param {string} about @param {import('../dom.js').Child[]} tools */
    const head = (about, ...tools) => h('div.head', null, h('h2', null, heading),
      h('span.muted', null, about), h('div.push.tools', null, tools, hide));
    if (masked) return [head(''), h('div.blank', null, mask(key, () => this.#reveal(key, true)))];
    if (this.#examined?.value !== value) this.#examined = examine(key, value);
    const {format, obstacle, fault, traits} = this.#examined;
    const place = takePlace(key);
    // A value that has grown too large in the editor stays there, where the user can undo that.
    if (obstacle && value !== this.#editor.value) {
      return [head(`A preview, because the value ${obstacle}`,
        h('button', {click: () => download(key, value)}, icon('down'), 'Download'),
        mayWrite(key) && h('button', {click: () => upload(entry)}, icon('up'), 'Upload…')), preview(value)];
    }
    if (place || (isBlankNewKey && !this.#editor.element.isConnected)) {
      queueMicrotask(() => place ? this.#editor.focus(place.line, place.column) : this.#editor.focus());
    }
    this.#editor.show({value, base: base ?? value, format, editable});
    const edit = mayWrite(key) ? h('button', {click: () => this.#edit()}, icon('edit'), 'Edit')
      : h('span.row.muted', null, icon('lock'), 'Editing needs the right write');
    return [head(traits, editable ? format === 'JSON' && this.#jsonTools(fault) : edit), this.#editor.element];
  }
}
