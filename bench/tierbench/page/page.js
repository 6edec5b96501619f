// What a report does beyond being read: it sorts and copies tables, and saves its results.
// The buttons are made here, so that a page without JavaScript has none that do nothing.
'use strict';

// A folded table with more rows stays off the printed page, unless the reader has opened it.
const PRINTED_ROWS_MAX = 24;

/**
 * @param {string} label
 * @param {(button: HTMLButtonElement) => void} action
 */
function makeButton(label, action) {
  const button = document.createElement('button');
  button.type = 'button';
  button.textContent = label;
  button.addEventListener('click', () => action(button));
  return button;
}

/**
 * Copies text, and returns whether that worked. Falls back to execCommand, because the Clipboard
 * API is missing on plain HTTP, and may refuse.
 * @param {string} text
 */
async function copy(text) {
  try {
    await navigator.clipboard.writeText(text);
    return true;
  } catch {
    document.addEventListener('copy', supply);
    const copied = document.execCommand('copy');
    document.removeEventListener('copy', supply);
    return copied;
  }

  /** @param {ClipboardEvent} event */
  function supply(event) {
    event.clipboardData?.setData('text/plain', text);
    event.preventDefault();
  }
}

/**
 * @param {string} label
 * @param {() => string} text
 */
function makeCopyButton(label, text) {
  const button = makeButton(label, async () => {
    button.textContent = (await copy(text())) ? 'Copied' : 'Failed';
    setTimeout(() => (button.textContent = label), 1500);
  });
  button.ariaLive = 'polite';
  return button;
}

/** @param {HTMLTableElement} table */
function bodyRows(table) {
  return [...table.rows].slice(1);
}

/**
 * Sorts the table by a column, or reverses the order. Cells without a number come last in both
 * directions.
 * @param {HTMLTableElement} table
 * @param {HTMLTableCellElement} heading
 */
function sort(table, heading) {
  const direction = heading.getAttribute('aria-sort') === 'ascending' ? -1 : 1;
  const collator = new Intl.Collator('en', { numeric: true });
  const rows = bodyRows(table).sort((first, second) => {
    const a = first.cells[heading.cellIndex];
    const b = second.cells[heading.cellIndex];
    if (a.dataset.value === undefined) {
      return direction * collator.compare(a.textContent ?? '', b.textContent ?? '');
    }
    if (!a.dataset.value || !b.dataset.value) {
      return Number(!a.dataset.value) - Number(!b.dataset.value);
    }
    return direction * (Number(a.dataset.value) - Number(b.dataset.value));
  });
  for (const row of rows) {
    table.tBodies[0].append(row);
  }
  for (const other of table.rows[0].cells) {
    other.removeAttribute('aria-sort');
  }
  heading.setAttribute('aria-sort', direction > 0 ? 'ascending' : 'descending');
}

/**
 * Keeps a text in one cell of a spreadsheet, and keeps it from being taken for a formula.
 * @param {string} text
 */
function field(text) {
  const plain = text.replace(/\s+/g, ' ').trim().replace(/^[=+\-@]/, "'$&");
  return plain.includes('"') ? `"${plain.replaceAll('"', '""')}"` : plain;
}

/**
 * Returns tab-separated values. Numbers are bare, and an interval gets two more columns.
 * @param {HTMLTableElement} table
 */
function tabSeparated(table) {
  const rows = bodyRows(table);
  const headings = [...table.rows[0].cells];
  const hasIntervals = headings.map((_, i) => rows.some((row) => row.cells[i].dataset.low));
  const names = headings.flatMap((heading, i) => {
    const name = heading.textContent + (heading.dataset.unit ? ` (${heading.dataset.unit})` : '');
    return (hasIntervals[i] ? [name, `${name} low`, `${name} high`] : [name]).map(field);
  });
  const lines = rows.map((row) =>
    [...row.cells].flatMap((cell, i) => {
      const { value = field(cell.textContent ?? ''), low = value, high = value } = cell.dataset;
      return hasIntervals[i] ? [value, low, high] : [value];
    }));
  return [names, ...lines].map((line) => line.join('\t') + '\n').join('');
}

/** @param {HTMLTableElement} table */
function equipTable(table) {
  for (const heading of table.rows[0].cells) {
    const button = makeButton(heading.textContent ?? '', () => {});
    heading.replaceChildren(button);
    heading.addEventListener('click', () => sort(table, heading));
  }
  table.parentElement?.before(makeCopyButton('Copy', () => tabSeparated(table)));
}

function saveResults() {
  const link = document.createElement('a');
  const json = document.getElementById('results')?.textContent + '\n';
  link.href = URL.createObjectURL(new Blob([json], { type: 'application/json' }));
  link.download = 'results.json';
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), 60000);
}

function addActions() {
  const actions = document.createElement('div');
  const command = document.querySelector('#method code');
  actions.className = 'actions';
  if (command) {
    actions.append(makeCopyButton('Copy the command', () => command.textContent ?? ''));
  }
  actions.append(makeButton('Save the results as JSON', saveResults));
  document.getElementById('method')?.append(actions);
}

function openTablesForPrint() {
  for (const details of document.querySelectorAll('details')) {
    if (!details.open && details.querySelectorAll('tbody tr').length <= PRINTED_ROWS_MAX) {
      details.open = true;
      addEventListener('afterprint', () => (details.open = false), { once: true });
    }
  }
}

document.querySelectorAll('table').forEach(equipTable);
addActions();
addEventListener('beforeprint', openTablesForPrint);
