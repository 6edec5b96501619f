// Numbers and times as people read them.

/** @param {number} n */
export const count = n => Math.round(n).toLocaleString('en');
/** Rounds a sampled figure to three digits. @param {number} n */
export const sampled = n => Number(n.toPrecision(3)).toLocaleString('en');
/** @param {number} n @param {string} one */
export const plural = (n, one, many = `${one}s`) => `${count(n)} ${n === 1 ? one : many}`;
/** @param {number} share from 0 to 1 */
export const percent = (share, decimals = 1) => `${(100 * share).toFixed(decimals)}%`;
/** Turns a message of the server into a sentence. @param {string} text */
export const sentence = text => text.charAt(0).toUpperCase() + text.slice(1) + (text.endsWith('.') ? '' : '.');

/** @param {number} n */
export function short(n) {
  if (n >= 999500) return `${sampled(n / 1e6)} M`;
  return n >= 1000 ? `${sampled(n / 1000)} k` : sampled(n);
}

/** @param {number} n */
export function bytes(n) {
  const power = Math.min(4, Math.floor(Math.log2(Math.max(n, 1)) / 10));
  const scaled = n / 1024 ** power;
  return `${Number(scaled.toFixed(scaled < 100 && power ? 1 : 0))} ${['B', 'KiB', 'MiB', 'GiB', 'TiB'][power]}`;
}

/** @param {number} us */
export function micros(us) {
  if (us >= 1e6) return `${sampled(us / 1e6)} s`;
  return us >= 1000 ? `${sampled(us / 1000)} ms` : `${Number(us.toFixed(us < 10 ? 1 : 0))} µs`;
}

/** @param {number} ms */
export function duration(ms) {
  const seconds = Math.max(0, ms / 1000);
  if (seconds < 90) return `${count(seconds)} s`;
  if (seconds < 90 * 60) return `${count(seconds / 60)} min`;
  return seconds < 48 * 3600 ? `${count(seconds / 3600)} h` : `${count(seconds / 86400)} days`;
}

/** The local time of day. @param {number | string} time Unix milliseconds, or RFC 3339 */
export const clock = time => new Date(time).toTimeString().slice(0, 5);

/** The time of day, with the date unless it is today's. @param {number | string} time */
export function moment(time) {
  const [then, now] = [new Date(time), new Date()];
  if (then.toDateString() === now.toDateString()) return clock(time);
  const day = then.toLocaleDateString('en-GB', {day: 'numeric', month: 'short'});
  return `${day} ${then.getFullYear() === now.getFullYear() ? clock(time) : then.getFullYear()}`;
}
