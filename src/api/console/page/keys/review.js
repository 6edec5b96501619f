// The diff of all drafts, their conflicts, what the server would refuse, and Publish. Afterwards it shows the
// watchers catching up.
import {hasStatus} from '../api.js';
import {dialog} from '../dialog.js';
import {h, keep, update} from '../dom.js';
import {count, plural, sentence} from '../format.js';
import {Source, panel} from '../panel.js';
import {rules} from '../rules/known.js';
import {veiled} from '../rules/secrets.js';
import {keyLink, mayWrite, onSession, session, whereToWrite} from '../session.js';
import {announce, failure, icon, spelled, success, visible, warning} from '../widgets.js';
import {conflictView} from './conflict.js';
import {diffView} from './diff.js';
import {drafts, lengthOf} from './drafts.js';
import {faultyLine} from './json.js';
import {goTo, placeOf} from './place.js';
import {REPEATING, publish, rehearse} from './publish.js';
import {readKey} from './store.js';
import {loadWatchers, progress, reached} from './watchers.js';

/** @typedef {import('./drafts.js').Draft} Draft */
/** @typedef {import('./store.js').Entry} Entry */
/** @typedef {import('./publish.js').Refusal} Refusal */

const CHECK_MS = 5000;
/** Each check uploads all values, so large drafts that do not change are checked less often. */
const LARGE_CHECK_MS = 60000;
const LARGE_LENGTH = 65536;
const RECEIPT_MS = 2000;
const RECEIPT_KEYS_MAX = 3;
const CONFLICTS_MAX = 10;
const DRAFTS_AT_ONCE = 25;
const EXCERPT_LENGTH_MAX = 300;

/** Asks before valid JSON is replaced by something else. @param {Draft[]} all */
async function confirmJson(all) {
  const broken = all.flatMap(({key, base, value}) => {
    const line = base && value !== null && !faultyLine(base) && faultyLine(value);
    return line ? [h('div.field', null, h('p', null, h('code', null, visible(key)), `, line ${line}:`),
      veiled(key, () => h('pre.command', null,
        h('code', null, spelled(value.split('\n')[line - 1].slice(0, EXCERPT_LENGTH_MAX))))))] : [];
  });
  return !broken.length || dialog('This is no longer valid JSON', broken, {action: 'Publish anyway'});
}

/** @param {Draft[]} unwanted */
function askToDiscard(unwanted) {
  return dialog(`Discard ${plural(unwanted.length, 'draft')}?`, [
    unwanted.length === 1 && h('p', null, h('code', null, visible(unwanted[0].key))),
    h('p', null, 'This cannot be undone.'),
  ], {action: 'Discard', submit: () => drafts.discard(...unwanted)});
}

/** @param {Refusal} refusal @param {Draft} draft */
function refusalView({message, line, column = 1, pointer}, {key, value}) {
  const click = () => goTo(key, line ? {line, column} : placeOf(value ?? '', pointer ?? ''));
  return h('div.row.refusal', {'data-id': 'refusal'}, warning(visible(sentence(message))),
    (line || pointer !== undefined) && h('button.link', {click}, line ? `Go to line ${line}` : 'Go to that place'));
}

/** @param {Draft[]} sent @param {number} revision @param {AbortSignal} signal */
function catchingUp(sent, revision, signal) {
  const keys = sent.slice(0, RECEIPT_KEYS_MAX).map(draft => draft.key);
  /** @type {Source<import('./watchers.js').Audience[]>} */
  const source = new Source(signal, async until => {
    const audiences = await Promise.all(keys.map(key => loadWatchers({key}, until)));
    // Keep polling hosts that have a health check, which may fail long after they have applied the change.
    const done = audiences.every(({watchers}) =>
      watchers.every(watcher => reached(watcher) >= revision && !watcher.delivery?.rollout?.health));
    source.everyMs = done ? 0 : RECEIPT_MS;
    return audiences;
  });
  return panel(source, 'write', audiences => [
    audiences.map((audience, i) => h('div.file', null, h('a.key', {href: keyLink(keys[i])}, visible(keys[i])),
      h('span.push', null, audience.total ? ['Watchers: ', progress(audience, revision)] : 'No watchers'))),
    sent.length > keys.length && h('div.file', null, `and ${plural(sent.length - keys.length, 'more key')}`),
    audiences[0].caveat && h('div.file', null, warning(audiences[0].caveat)),
  ]);
}

export class Review {
  element = h('section.card.sheet.review', {tabindex: -1});
  #note = keep(h('input', {
    placeholder: 'Note for the history: why this change?',
    'aria-label': 'Note for the history',
    input(event) {
      drafts.note = event.target.value;
    },
  }));
  /**
   * Caches the diff or conflict view of each draft.
   * @type {WeakMap<Draft, {against?: number, view: HTMLElement | false}>}
   */
  #views = new WeakMap();
  #limit = DRAFTS_AT_ONCE;
  #publishing = false;
  /** How the last Publish is going, or why it failed. @type {() => import('../dom.js').Child} */
  #outcome = () => null;
  /** @type {{text: string, watchers: HTMLElement, shown: AbortController} | undefined} */
  #receipt;
  /**
   * The last dry run. `theirs` is the present state of the keys whose drafts are outdated.
   * @type {Source<{checked: Draft[], refusal?: Refusal, theirs: Entry[]}>}
   */
  #check;

  /** @param {AbortSignal} signal */
  constructor(signal) {
    this.#check = new Source(signal, async until => {
      if (drafts.all.length) await rules.load();
      const checked = session.leaderless ? [] : drafts.all;
      this.#check.everyMs = lengthOf(checked) > LARGE_LENGTH ? LARGE_CHECK_MS : CHECK_MS;
      const {refusal, conflicts} = await rehearse(checked, CONFLICTS_MAX, until);
      const theirs = await Promise.all(conflicts.map(({key}) => readKey(key)));
      if (!until.aborted) for (const entry of theirs) drafts.stored(entry);
      return {checked, refusal, theirs};
    }, CHECK_MS);
    this.#check.subscribe(() => this.#draw());
    onSession(['leaderless'], signal, () => this.#draw());
    drafts.addEventListener('change', () => {
      // Clear the outcome of the last Publish, unless the user is still typing and may not have seen it.
      if (!drafts.all.length || !document.activeElement?.closest('.editor')) this.#outcome = () => null;
      this.#closeReceipt();
      this.#check.refresh();
    }, {signal});
  }

  #closeReceipt() {
    this.#receipt?.shown.abort();
    this.#receipt = undefined;
    this.#draw();
  }

  /**
   * Returns the stored entry that conflicts with a draft, if any. Returns none during Publish, when a new revision may
   * be our own.
   * @param {Draft} draft
   */
  #theirs({key, revision}) {
    return this.#check.data?.theirs
      .find(entry => !this.#publishing && entry.key === key && entry.revision !== revision);
  }

  /** Returns the refusal of the last dry run, unless a checked draft has changed since. */
  #refusal() {
    const {checked = [], refusal} = this.#check.data ?? {};
    return checked.every(draft => drafts.get(draft.key) === draft) ? refusal : undefined;
  }

  /** Says why the drafts cannot be published now, if so. */
  #obstacle() {
    if (session.leaderless) return 'Publishing needs a leader.';
    if (hasStatus(this.#check.error, 401, 403)) {
      return drafts.all.every(({key}) => mayWrite(key)) ? 'Not permitted. This needs the rights read and write.'
        : visible(`Not permitted. ${whereToWrite()}.`);
    }
    if (drafts.all.some(draft => this.#theirs(draft))) return 'Resolve the conflicts to publish.';
    const refusal = this.#refusal();
    return refusal && [
      refusal.key && drafts.get(refusal.key) ? 'The cluster would refuse this change.'
        : visible(sentence(refusal.message)),
      ' ', h('button.link', {click: () => this.#check.refresh()}, 'Check again'),
    ];
  }

  /** @param {Draft[]} sent */
  async #send(sent) {
    const {succeeded, revision} = await publish(sent, drafts.note, () => {
      this.#outcome = () => warning(REPEATING);
      this.#draw();
    });
    if (!succeeded) {
      await this.#check.refresh();
      throw new Error('nothing was written, because a key has changed meanwhile');
    }
    this.#outcome = () => null;
    drafts.published(sent, revision);
    const shown = new AbortController();
    const text = `Published ${plural(sent.length, 'key')} as revision ${count(revision)}`;
    const watchers = catchingUp(sent, revision, AbortSignal.any([shown.signal, this.#check.signal]));
    this.#receipt = {text, watchers, shown};
    // Announce the success if the confirmation is not visible, for example because new drafts replace it.
    if (drafts.all.length || !this.element.isConnected) announce(success(text));
  }

  /**
   * Publishes all drafts. If the review has not shown one of their keys yet, it only redraws the review.
   * @param {Draft[]} shown
   */
  async #publish(shown) {
    const sent = drafts.all;
    const reviewed = new Set(shown.map(draft => draft.key));
    if (!sent.every(draft => reviewed.has(draft.key))) return drafts.commit();
    if (this.#publishing || this.#obstacle() || !sent.length || !await confirmJson(sent)) return;
    this.#publishing = true;
    this.#outcome = () => null;
    this.#draw();
    drafts.sending(sent);
    try {
      await this.#send(sent);
    } catch (error) {
      drafts.failed();
      this.#outcome = () => failure(error);
      if (!drafts.all.length || !this.element.isConnected) announce(failure(error));
    }
    this.#publishing = false;
    this.#draw();
    if (document.activeElement === document.body) this.element.focus();
  }

  /** @param {Draft} draft */
  #item(draft) {
    const {key, revision, base, value, end, lostEnd} = draft;
    const theirs = this.#theirs(draft);
    const refusal = this.#check.data?.refusal?.key === key && this.#refusal();
    const known = this.#views.get(draft);
    // Also rebuild a view that has left the page, because it no longer tracks whether its secret is masked.
    if (!known || known.against !== theirs?.revision || (known.view && !known.view.isConnected)) {
      const view = theirs ? conflictView(draft, theirs)
        : base !== undefined && veiled(key, () => diffView(base, value, 0));
      this.#views.set(draft, {against: theirs?.revision, view});
    }
    const label = 'Discard this draft';
    return h('div', {'data-id': keyLink(key)},
      h('div.file', null, h('a.key', {href: keyLink(key)}, visible(key)),
        value === null && h('span.tag.del', null, 'delete'), !revision && h('span.tag.ins', null, 'new'),
        value === null && end && warning(`This key has ${end}`),
        lostEnd && warning(`This key had ${lostEnd}, and will be permanent`),
        !mayWrite(key) && warning('You may not write this key'),
        h('button.plain', {'aria-label': label, title: label, click: () => askToDiscard([draft])}, icon('close'))),
      refusal && refusalView(refusal, draft),
      this.#views.get(draft)?.view);
  }

  /** @param {Draft[]} all */
  #review(all) {
    const obstacle = !this.#publishing && this.#obstacle();
    const {error} = this.#check;
    const showMore = () => {
      this.#limit *= 2;
      this.#draw();
    };
    const discard = () => askToDiscard(all);
    return [
      h('div.head', null, h('h2', null, `Review ${plural(all.length, 'key')}`),
        h('span.muted', null, 'Not published yet. All drafts become one revision.')),
      h('div.drafts', null, all.slice(0, this.#limit).map(draft => this.#item(draft)), all.length > this.#limit
        && h('div.file', null, h('button.link', {click: showMore}, `Show more (${all.length - this.#limit} left)`))),
      h('p.notice', {role: 'alert'}, this.#outcome()),
      h('p.notice', null, obstacle ? warning(obstacle) : !this.#outcome() && error && failure(error)),
      h('p.notice', null, drafts.volatile && warning('The drafts exceed the browser’s storage: a reload loses them.')),
      h('p.notice', null,
        drafts.hasSecrets && 'The browser does not store drafts that may be secret: a reload loses them.'),
      h('div.row.foot', null, this.#note, h('button', {click: discard, disabled: this.#publishing}, 'Discard'),
        h('button.primary', {'aria-disabled': this.#publishing || Boolean(obstacle), click: () => this.#publish(all)},
          this.#publishing ? 'Publishing…' : `Publish ${plural(all.length, 'key')}`)),
    ];
  }

  #draw() {
    const refused = this.#refusal()?.key;
    /** Drafts that prevent publishing come first. @param {Draft} draft */
    const rank = draft => this.#theirs(draft) || !mayWrite(draft.key) || draft.key === refused ? 0 : 1;
    const all = drafts.all.sort((a, b) => rank(a) - rank(b));
    const receipt = this.#receipt;
    if (this.#note.value !== drafts.note) this.#note.value = drafts.note;
    this.#note.readOnly = this.#publishing;
    this.element.ariaLabel = receipt?.text ?? 'Review';
    this.element.hidden = !all.length && !receipt;
    update(this.element, all.length ? this.#review(all) : receipt && [
      h('div.head', null, h('h2', null, h('div', {role: 'alert'}, success(receipt.text))),
        h('button.plain.push', {'aria-label': 'Close', click: () => this.#closeReceipt()}, icon('close'))),
      receipt.watchers,
    ]);
  }
}
