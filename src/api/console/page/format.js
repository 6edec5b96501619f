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

/**
 * Prints a time as the command line does: local, with its offset, as one word that can be pasted. The time of a version
 * ends with its revision, because several revisions can share a millisecond.
 * @param {number | string} time Unix milliseconds, or RFC 3339 @param {number} [revision]
 */
export function moment(time, revision) {
  const then = new Date(time);
  const aheadMs = -60000 * then.getTimezoneOffset();
  const zone = aheadMs ? (aheadMs < 0 ? '-' : '+') + new Date(Math.abs(aheadMs)).toISOString().slice(11, 16) : 'Z';
  // A host may report a time that is not valid.
  const local = new Date(then.getTime() + aheadMs).toJSON() ?? '–';
  return local.replace('Z', zone) + (revision ? `@${revision}` : '');
}
