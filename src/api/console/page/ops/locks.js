// The held locks and the leases, a page at a time.
import {read, write} from '../api.js';
import {fieldOf, segment} from '../bytes.js';
import {dialog} from '../dialog.js';
import {h} from '../dom.js';
import {count, duration, plural} from '../format.js';
import {empty, panel, Source} from '../panel.js';
import {rules} from '../rules/known.js';
import {keyLink} from '../session.js';
import {announce, card, success, table, visible, warning} from '../widgets.js';
import {rowAction} from './lead.js';

/**
 * @typedef {{token: number, lease: string, left?: number}} Lock with its key and value
 * @typedef {{lease: string, ttl?: number, left?: number, owner?: string, keys: number}} Lease
 */

const EVERY_MS = 5000;
const PAGE_ROWS = 50;
const HOLDER_LENGTH_MAX = 60;

/** @param {number | undefined} seconds */
const time = seconds => seconds === undefined ? '–' : duration(1000 * seconds);

/**
 * @param {AbortSignal} signal @param {string} path @param {string} right
 * @param {(page: any, refresh: () => unknown) => import('../dom.js').Child} render
 */
function paged(signal, path, right, render) {
  /** Where each page up to the present one begins, except the first. @type {string[]} */
  let starts = [];
  const source = new Source(signal, async signal => {
    const page = await read(path, {limit: PAGE_ROWS, next: starts.at(-1)}, signal);
    if (page.locks?.length) await rules.load();
    return page;
  }, EVERY_MS);
  /** @param {string} label @param {string[] | false} to */
  const turn = (label, to) => h('button', {
    'aria-disabled': !to,
    click() {
      starts = to || starts;
      source.refresh();
    },
  }, label);
  return panel(source, right, page => [
    render(page, () => source.refresh()),
    (starts.length > 0 || page.next) && h('div.buttons', {'data-id': 'pages'},
      turn('Previous', starts.length > 0 && starts.slice(0, -1)), turn('Next', page.next && [...starts, page.next])),
  ]);
}

/** @param {Lock} lock */
const release = lock => dialog('Release this lock?', [
  h('p.key', null, visible(fieldOf(lock))),
  warning('Its holder may still be at work when the next one acquires it.'),
], {
  action: 'Release',
  async submit() {
    await write('DELETE', `lock/${segment(fieldOf(lock))}`, {query: {lease: lock.lease}});
    announce(success('Released the lock'));
  },
});

/** @param {Lease} lease */
const revoke = ({lease, keys}) => dialog(`Revoke lease ${lease}?`,
  warning(`It has ${plural(keys, 'key')}. Its keys and locks end with it.`), {
    action: 'Revoke',
    async submit() {
      await write('DELETE', `lease/${lease}`);
      announce(success('Revoked the lease'));
    },
  });

/** @param {{locks: Lock[], next?: string}} page @param {() => unknown} refresh */
function lockTable({locks, next}, refresh) {
  if (!locks.length && !next) return empty('No lock is held.', 'tierkv lock jobs/nightly sleep 60');
  return table(['Key', 'Holder', '>Token', '>Expires in', '~Actions'], locks.map(lock => [
    h('a.key', {href: keyLink(fieldOf(lock))}, visible(fieldOf(lock))),
    rules.hides(fieldOf(lock)) ? h('span.tag', null, rules.wasSecret(fieldOf(lock)) ? 'secret' : 'hidden')
      : visible(fieldOf(lock, 'value').slice(0, HOLDER_LENGTH_MAX)),
    lock.token,
    time(lock.left),
    rowAction('Release', fieldOf(lock), () => release(lock).then(refresh)),
  ]), locks.map(lock => fieldOf(lock)));
}

/** @param {{leases: Lease[]}} page @param {() => unknown} refresh */
function leaseTable({leases}, refresh) {
  if (!leases.length) return empty('There is no lease.', 'tierkv lease grant 60s');
  return table(['Lease', 'Owner', '>Keys', '>TTL', '>Expires in', '~Actions'], leases.map(lease => [
    h('code', null, lease.lease),
    visible(fieldOf(lease, 'owner') || '–'),
    count(lease.keys),
    time(lease.ttl || undefined),
    time(lease.ttl ? lease.left : undefined),
    rowAction('Revoke', lease.lease, () => revoke(lease).then(refresh)),
  ]), leases.map(({lease}) => lease));
}

/** @param {AbortSignal} signal */
export const lockCards = signal => [
  card('half.listing', 'Locks', null, paged(signal, 'lock', 'read', lockTable)),
  card('half.listing', 'Leases', null, paged(signal, 'lease', 'admin', leaseTable)),
];
