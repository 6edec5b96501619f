// CodeMirror, set up to change no byte that the user did not type.
import {spell} from '../bytes.js';
import {h, keep, stylesheet} from '../dom.js';
import {hunksOf} from './hunks.js';
import {guardTyping, separatorOf, stepOverLineEnds} from './typing.js';

/** @param {string} name */
const library = name => import(new URL(`../lib/${name}.js`, import.meta.url).href);
await Promise.all([library('codemirror'), stylesheet('lib/codemirror.css')]);
await Promise.all(['javascript', 'yaml', 'properties'].map(library));
const {CodeMirror} = /** @type {any} */ (window);

const MODES = {JSON: 'application/json', YAML: 'yaml', Properties: 'properties', Text: null};
const MARKS_MAX = 500;
// CodeMirror takes no Unicode classes. It would turn a no-break space into a blank, unless that is listed here.
const SPECIAL = new RegExp(['[^ -~\xa1-\uffff]', '[\xad\u061c\u180e\u200b-\u200f\u2028-\u202e\u2060-\u206f]',
  '[\ufeff\ufff9-\ufffc]', '\udb40', '(?<=\udb40).'].join('|'));

stepOverLineEnds(CodeMirror.commands);

/**
 * Returns the value after the changes. A single change is spliced in, because joining all lines of a large value
 * would take a third of a keystroke's time.
 * @param {any} view @param {string} before @param {any[]} changes @returns {string}
 */
function valueAfter(view, before, changes) {
  const [{from, text, removed, origin}] = changes;
  if (changes.length > 1 || origin === 'setValue') return view.getValue();
  const start = view.indexFromPos(from);
  const separator = view.lineSeparator();
  return before.slice(0, start) + text.join(separator) + before.slice(start + removed.join(separator).length);
}

export class Editor {
  element = keep(h('div.editor'));
  #view = CodeMirror(this.element, {
    theme: 'tierkv',
    lineNumbers: true,
    lineSeparator: '\n',
    inputStyle: 'contenteditable',
    screenReaderLabel: 'Value',
    tabindex: 0,
    electricChars: false,
    dragDrop: false,
    lineWiseCopyCut: false,
    // Limit highlighting: each colored token is an element, so a screen of minified JSON would take seconds to
    // draw.
    maxHighlightLength: 1000,
    specialChars: SPECIAL,
    specialCharPlaceholder: (/** @type {string} */ character) => h('span.control', null, spell(character)),
    extraKeys: {Tab: false, 'Shift-Tab': false},
  });
  #value = '';
  /** @type {{base?: string, value?: string, lines: unknown[]}} */
  #marked = {lines: []};

  /** @param {(value: string) => void} edited */
  constructor(edited) {
    Object.assign(this.#view.getInputField(), {role: 'textbox', ariaMultiLine: 'true'});
    guardTyping(this.#view);
    this.#view.on('changes', (/** @type {any} */ view, /** @type {any[]} */ changes) => {
      const value = valueAfter(view, this.#value, changes);
      if (value === this.#value) return;
      this.#value = value;
      edited(value);
    });
    new ResizeObserver(() => this.#view.refresh()).observe(this.element);
  }

  /** @param {{value: string, base: string, format: keyof MODES, editable: boolean}} state */
  show({value, base, format, editable}) {
    const view = this.#view;
    if (view.getOption('mode') !== MODES[format]) view.setOption('mode', MODES[format]);
    view.setOption('readOnly', !editable);
    view.getInputField().ariaReadOnly = String(!editable);
    if (value !== this.#value) {
      const [{left, top}, selections] = [view.getScrollInfo(), view.listSelections()];
      this.#value = value;
      view.swapDoc(CodeMirror.Doc(value, MODES[format], 0, separatorOf(value)));
      view.setSelections(selections);
      view.scrollTo(left, top);
    }
    if (this.#marked.base !== base || this.#marked.value !== value) view.operation(() => this.#mark(base, value));
  }

  /** @param {string} base @param {string} value */
  #mark(base, value) {
    for (const line of this.#marked.lines) this.#view.removeLineClass(line, 'wrap', 'edited');
    const [old, now] = [base, value].map(text => text.split(this.#view.lineSeparator()));
    const lines = hunksOf(old, now).flatMap(({to, added}) => added.map((_, i) => to + i))
      .slice(0, MARKS_MAX).map(line => this.#view.addLineClass(line, 'wrap', 'edited'));
    this.#marked = {base, value, lines};
  }

  get value() {
    return this.#value;
  }

  /**
   * Replaces the whole value, as an edit that the user can undo.
   * @param {string} value
   */
  rewrite(value) {
    this.#view.setValue(value);
    this.focus();
  }

  /** Takes the focus back, and moves neither the caret nor the page. */
  resume() {
    this.#view.getInputField().focus({preventScroll: true});
    // Restore the caret, which the browser has moved to the first drawn line.
    this.#view.refresh();
  }

  /** @param {number} [line] counted from 1, like the column */
  focus(line, column = 1) {
    this.#view.focus();
    if (!line) return;
    // The editor may have entered the page just now, and must know its size to scroll.
    this.#view.refresh();
    this.#view.setCursor(line - 1, column - 1);
  }
}
