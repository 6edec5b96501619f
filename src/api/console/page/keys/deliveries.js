// Shows the status that `tierkv sync`, `render` and `exec` report. The server does not verify these reports.
import {fieldOf} from '../bytes.js';
import {h} from '../dom.js';
import {count, duration} from '../format.js';
import {spelled, time, visible, warning} from '../widgets.js';

/**
 * @typedef {{command: string, host?: string, applied?: number, run?: string, serial?: number,
 *   rollout?: {candidate?: string, rejected?: string, health?: string, failed_checks?: number},
 *   failure?: {revision?: number, message?: string, time?: string}}} Delivery
 */

/** A shorter pause between two polls is no sign of trouble. */
const IDLE_MS_MIN = 2000;
/** After this time a rollout counts a host as lost. */
const SILENCE_MS_MAX = 10000;

/** @param {{idle_ms?: number}} watcher */
export const isSilent = ({idle_ms: idleMs = 0}) => idleMs > SILENCE_MS_MAX;

/** @param {Delivery} [delivery] */
export const isUnhealthy = delivery => delivery?.rollout?.health === 'failing';

/** @param {Delivery} delivery */
export const healthOf = delivery => isUnhealthy(delivery) && h('p', null, warning('health check failing'));

/** @param {{idle_ms?: number}} watcher */
export const absenceOf = ({idle_ms: idleMs = 0}) =>
  idleMs >= IDLE_MS_MIN && h('p.small', null, warning(`not waiting, last seen ${duration(idleMs)} ago`));

/** Whether nothing was applied since the last failure. @param {Delivery} delivery */
export const isFailing = ({applied = 0, failure}) =>
  Boolean(failure && (!applied || applied < (failure.revision ?? 0)));

/** @param {Delivery} delivery */
export const hostOf = delivery => h('code', null, visible(fieldOf(delivery, 'host') || 'unnamed'));

/** @param {Delivery} delivery @param {boolean} isBehind */
export function appliedOf({applied, rollout}, isBehind) {
  if (!applied) return warning('nothing applied');
  if (rollout?.candidate && !isBehind) return h('span.muted', null, 'on a candidate');
  return isBehind ? warning(`behind, applied #${count(applied)}`) : h('span.muted', null, `applied #${count(applied)}`);
}

/** Says where to look, because a host reports only that a command has failed. @param {Delivery} delivery */
export const whereOutputIs = ({command}) =>
  ['The output is on the host, in the log of ', h('code', null, 'tierkv ', visible(command)), '. '];

/** @param {Delivery} delivery */
export function failureOf(delivery) {
  const {failure} = delivery;
  return failure && h(`p.failure.${isFailing(delivery) ? 'care' : 'muted'}`, null, 'Last failure',
    failure.revision ? `, at #${count(failure.revision)}` : '', failure.time && [', ', time(failure.time)], ': ',
    spelled(fieldOf(failure, 'message')), isFailing(delivery) && ['. ', whereOutputIs(delivery)]);
}

/** @param {Delivery} delivery @param {boolean} isBehind @param {{idle_ms?: number}} watcher */
export const deliveryItem = (delivery, isBehind, watcher) => h('div.delivery.small', null,
  h('div.row', null, hostOf(delivery), h('span.tag', null, visible(delivery.command)),
    h('span.push', null, appliedOf(delivery, isBehind))),
  healthOf(delivery), absenceOf(watcher), failureOf(delivery));
