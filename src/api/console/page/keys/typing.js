// Makes typing, deleting and pasting keep a value's line ends and its byte-order mark.
//
// CodeMirror holds the exact text, so undo needs no help. It splits lines at LF, and the CR of a CRLF is the last
// character of its line. The handlers here keep the caret and each change from getting between the two.

/** @typedef {{line: number, ch: number}} Position */

const BOM = '\ufeff';
const LINE_END = /\r\n?|\n/g;
const LINE_ENDS = [
  {name: 'CRLF', text: '\r\n', pattern: /\r\n/},
  {name: 'LF', text: '\n', pattern: /(?<!\r)\n/},
  {name: 'CR', text: '\r', pattern: /\r(?!\n)/},
];

/** What was last cut or copied in an editor. The clipboard of Windows turns each LF into CRLF. */
let copied = '';

/** Returns the kinds of line end that a text has. @param {string} text */
export const lineEndsOf = text => LINE_ENDS.filter(({pattern}) => pattern.test(text));

/** Returns the character at which the editor splits a value into lines. @param {string} value */
export const separatorOf = value => value.includes('\r') && !value.includes('\n') ? '\r' : '\n';

/** @param {any} view @param {number} line */
const endsWithCrlf = (view, line) => line < view.lastLine() && view.getLine(line).endsWith('\r');

/** Moves a position between CR and LF before the CR. @param {any} view @param {Position} position */
function outsideCrlf(view, position) {
  const {line, ch} = position;
  return endsWithCrlf(view, line) && ch >= view.getLine(line).length
    ? {line, ch: view.getLine(line).length - 1} : position;
}

/** @param {Position} a @param {Position} b */
const isSame = (a, b) => a.line === b.line && a.ch === b.ch;

/**
 * Keeps selections out of a CRLF, and behind a byte-order mark. "Select all", which has no origin, includes the mark.
 * @param {any} view @param {{ranges: any[], origin?: string, update: (ranges: unknown[]) => void}} selection
 */
function guardSelection(view, selection) {
  const ranges = selection.ranges.map(range => {
    const sparesBom = view.getLine(0).startsWith(BOM) && (selection.origin || range.empty());
    const [anchor, head] = [range.anchor, range.head]
      .map(end => sparesBom && !end.line && !end.ch ? {line: 0, ch: 1} : outsideCrlf(view, end));
    return anchor === range.anchor && head === range.head ? range : {anchor, head};
  });
  if (ranges.some((range, i) => range !== selection.ranges[i])) selection.update(ranges);
}

/**
 * Makes a change take all of a CRLF, or none of it. Undo and redo have no `update`.
 * @param {any} view @param {{from: Position, to: Position, text: string[], update?: Function}} change
 */
function guardChange(view, change) {
  const [from, to] = [outsideCrlf(view, change.from), outsideCrlf(view, change.to)];
  if (from === change.from && to === change.to) return;
  const deletesCr = from === change.from && isSame(from, to) && change.text.join('\n') === '';
  change.update?.(from, deletesCr ? {line: to.line + 1, ch: 0} : to);
}

/**
 * Lets the caret move right at a CRLF, where `guardSelection` would put it back.
 * @param {Record<string, (view: any) => void>} commands those of CodeMirror
 */
export function stepOverLineEnds(commands) {
  for (const name of ['goCharRight', 'goGroupRight']) {
    const move = commands[name];
    commands[name] = view => {
      const [head, selected] = [view.getCursor(), view.somethingSelected()];
      move(view);
      const isStuck = isSame(head, view.getCursor()) && selected === view.somethingSelected();
      if (isStuck && endsWithCrlf(view, head.line)) view.extendSelection({line: head.line + 1, ch: 0});
    };
  }
}

/** A new line gets the ending and the indentation of the line that it continues. @param {any} view */
function breakLine(view) {
  if (view.isReadOnly()) return;
  const {line, ch} = view.getCursor('from');
  const end = endsWithCrlf(view, line && line === view.lastLine() ? line - 1 : line) ? '\r\n' : view.lineSeparator();
  view.replaceSelection(end + /^[ \t]*/.exec(view.getLine(line).slice(0, ch)), 'end', '+input');
}

/**
 * Takes text that comes without a key press, as from a touch keyboard. CodeMirror would leave it selected.
 * @param {any} view @param {InputEvent} event
 */
function insertText(view, event) {
  if (event.inputType !== 'insertText' || event.isComposing || !event.data) return;
  event.preventDefault();
  if (!view.isReadOnly()) view.replaceSelection(event.data, 'end', '+input');
}

/**
 * Text from an editor stays as it was. Other text gets the line end of the lines around it, if they agree on one.
 * @param {any} view @param {string} text
 */
function textToPaste(view, text) {
  if (text.replace(LINE_END, '\n') === copied.replace(LINE_END, '\n')) return copied;
  const value = view.getValue();
  const [from, to] = ['from', 'to'].map(side => view.indexFromPos(view.getCursor(side)));
  const ends = lineEndsOf(value.slice(0, from) + value.slice(to));
  return ends.length === 1 ? text.replace(LINE_END, ends[0].text) : text;
}

/** Pastes in place of CodeMirror, which would drop each CR. @param {any} view @param {ClipboardEvent} event */
function paste(view, event) {
  const text = event.clipboardData?.getData('text/plain');
  event.preventDefault();
  if (text && !view.isReadOnly()) view.replaceSelection(textToPaste(view, text), 'end', 'paste');
}

/** @param {any} view */
function rememberCopy(view) {
  if (view.somethingSelected()) copied = view.getSelection();
}

/** @param {any} view */
export function guardTyping(view) {
  view.on('beforeSelectionChange', (/** @type {unknown} */ _, /** @type {any} */ to) => guardSelection(view, to));
  view.on('beforeChange', guardChange);
  view.on('cut', rememberCopy);
  view.on('copy', rememberCopy);
  view.on('paste', paste);
  view.addKeyMap({Enter: breakLine, 'Shift-Enter': breakLine});
  view.getInputField().addEventListener('beforeinput', insertText.bind(null, view));
}
