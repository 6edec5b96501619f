// Modal dialogs.
import {h, update} from './dom.js';
import {announce, failure} from './widgets.js';

/** @typedef {import('./dom.js').Child} Child */

/**
 * Opens a dialog that is removed when it closes.
 * @param {string} classes @param {string} label @param {Child[]} content
 */
export function modal(classes, label, ...content) {
  // If a menu opens the dialog, focus the menu's button. The menu closes, so the focus could not return to its
  // entry.
  document.activeElement?.closest('.menu')?.querySelector('summary')?.focus();
  const element = h(`dialog.${classes}`, {'aria-label': label}, content);
  element.addEventListener('close', () => element.remove());
  document.body.append(element);
  element.showModal();
  return element;
}

/**
 * Makes a form that runs one `submit` at a time, and shows what it throws.
 * @param {Child} body @param {Child} buttons @param {(fields: FormData) => unknown} submit
 */
export function form(body, buttons, submit) {
  const problem = h('p', {role: 'alert'});
  const element = h('form.form', null, body, problem, h('div.buttons', null, buttons));
  element.addEventListener('submit', async event => {
    event.preventDefault();
    if (element.ariaBusy) return;
    element.ariaBusy = 'true';
    update(problem);
    try {
      await submit(new FormData(element));
    } catch (error) {
      // The end of the session may have closed the dialog while it waited.
      if (element.isConnected) update(problem, failure(error));
      else announce(failure(error));
    }
    element.ariaBusy = null;
  });
  return element;
}

/**
 * Asks a question, or only informs if there is no `action`. The dialog stays open while `submit` throws. The user
 * cannot close it while `submit` runs, because that would not stop a request.
 * @param {string} title @param {Child} body
 * @param {{action?: string, submit?: (fields: FormData) => unknown, wide?: boolean, mustBeRead?: boolean}} options
 *   with `mustBeRead`, the title gets the focus, so that a second Enter from the step before does nothing
 * @returns {Promise<boolean>} whether the action was done
 */
export function dialog(title, body, {action, submit, wide, mustBeRead} = {}) {
  // The second half of a double click was not aimed at these buttons.
  const cancel = h('button', {click: event => event.detail > 1 || element.close()}, action ? 'Cancel' : 'Close');
  const agree = action
    && h('button.primary', {type: 'submit', click: event => event.detail > 1 && event.preventDefault()}, action);
  const heading = h('h2', mustBeRead ? {tabindex: -1, autofocus: true} : null, title);
  /** @type {HTMLDialogElement} */
  const element = modal(wide ? 'wide' : '', title, form([heading, body], [cancel, agree], async fields => {
    cancel.disabled = true;
    element.setAttribute('closedby', 'none');
    try {
      await submit?.(fields);
    } finally {
      cancel.disabled = false;
      element.removeAttribute('closedby');
    }
    element.close('done');
  }));
  return new Promise(resolve => element.addEventListener('close', () => resolve(element.returnValue === 'done')));
}
