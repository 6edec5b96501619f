// Keys and values are bytes. The console holds them as strings, in which each byte that is not part of valid UTF-8
// is a lone surrogate from U+DC80 to U+DCFF. So text stays text, and all bytes survive the round trip.

const STRAY_BASE = 0xdc00;
const STRAY = /[\udc80-\udcff]/u;
/** A function takes only so many arguments. */
const CODES_AT_ONCE = 8192;
/** For each length of a UTF-8 sequence, the least code point that needs it. */
const LEAST_CODES = [0, 0, 0x80, 0x800, 0x10000];
/** Control, bidirectional and other characters that a reader would miss, except tab and blank. */
export const HIDDEN = /(?![\t ])[\p{Cc}\p{Cf}\p{Cs}\p{Z}]/u;

/** @param {number} code */
export const hex = (code, digits = 2) => code.toString(16).toUpperCase().padStart(digits, '0');
/** @param {string} binary with one character for each byte */
const percentEncode = binary => binary.replace(/[^\w.~/-]/g, byte => `%${hex(byte.charCodeAt(0))}`);
/** @param {string} text */
const percentDecode = text => text.replace(/%([\da-f]{2})/gi, (_, code) => String.fromCharCode(parseInt(code, 16)));

// A value has up to 16 MiB. So the conversions are plain loops, which make no string or array for each byte.

/** @param {Uint8Array | Uint16Array} codes */
function stringOf(codes) {
  let text = '';
  for (let at = 0; at < codes.length; at += CODES_AT_ONCE) {
    text += Reflect.apply(String.fromCharCode, null, codes.subarray(at, at + CODES_AT_ONCE));
  }
  return text;
}

/** @param {Uint8Array} bytes */
export function fromBytes(bytes) {
  const codes = new Uint16Array(bytes.length);
  let n = 0;
  for (let at = 0; at < bytes.length;) {
    const first = bytes[at];
    // The leading ones of the first byte give the length of its sequence.
    const length = Math.clz32(~first << 24);
    let code = first & 0x7f >> length;
    let got = 1;
    while (got < length && bytes[at + got] >> 6 === 2) code = code << 6 | bytes[at + got++] & 0x3f;
    const isSurrogate = code >= 0xd800 && code <= 0xdfff;
    const isSequence = length > 1 && got === length && code >= LEAST_CODES[length] && code <= 0x10ffff && !isSurrogate;
    if (!isSequence) code = first < 0x80 ? first : STRAY_BASE + first;
    if (code > 0xffff) {
      codes[n++] = 0xd800 + (code - 0x10000 >> 10);
      code = 0xdc00 + (code & 0x3ff);
    }
    codes[n++] = code;
    at += isSequence ? length : 1;
  }
  return stringOf(codes.subarray(0, n));
}

/** @param {string} text */
export function toBytes(text) {
  const bytes = new Uint8Array(3 * text.length);
  let n = 0;
  for (let at = 0; at < text.length; at++) {
    const code = text.codePointAt(at) ?? 0;
    const isByte = code < 0x80 || (code >= 0xd800 && code <= 0xdfff);
    const further = isByte ? 0 : code < 0x800 ? 1 : code < 0x10000 ? 2 : 3;
    bytes[n++] = isByte ? code : 0xff80 >> further | code >> 6 * further;
    for (let left = further - 1; left >= 0; left--) bytes[n++] = 0x80 | code >> 6 * left & 0x3f;
    if (code > 0xffff) at++;
  }
  return bytes.subarray(0, n);
}

/** @param {string} binary */
function fromBinary(binary) {
  const bytes = new Uint8Array(binary.length);
  for (let at = 0; at < bytes.length; at++) bytes[at] = binary.charCodeAt(at);
  return fromBytes(bytes);
}

/** Returns one character for each byte. Such strings sort as the server's keys do. @param {string} text */
export const toBinary = text => /\P{ASCII}/u.test(text) ? stringOf(toBytes(text)) : text;
/** @param {string} text */
export const isUtf8 = text => !STRAY.test(text);
/** @param {string} text */
export const sizeOf = text => (isUtf8(text) ? new TextEncoder().encode(text) : toBytes(text)).length;
/** Percent-encodes for a query, a fragment or a header. Slashes stay. @param {string} text */
export const encode = text => percentEncode(toBinary(text));
/** Percent-encodes for a path, in which a browser would resolve "a/../b". @param {string} text */
export const segment = text => encode(text).replaceAll('/', '%2F');
/** @param {string} encoded */
export const decode = encoded => fromBinary(percentDecode(toBinary(encoded)));

/** @param {number} length in bytes */
export const randomHex = length =>
  Array.from(crypto.getRandomValues(new Uint8Array(length)), byte => hex(byte)).join('');

/** Reads the field NAME or NAME_base64 of a response. @param {any} object @returns {string} */
export function fieldOf(object, name = 'key') {
  return object[name] ?? fromBinary(atob(object[`${name}_base64`] ?? ''));
}

/** Makes the field NAME or NAME_base64 of a request. @param {string} name @param {string} text */
export function field(name, text) {
  return isUtf8(text) ? {[name]: text} : {[`${name}_base64`]: btoa(toBinary(text))};
}

/** Whether a prefix ends between names, which is at any punctuation: web/ or web: @param {string} name */
export const isPrefix = name => /[!-/:-@[-`{-~]$/.test(name);

/** Spells out a hidden character or a stray byte. @param {string} character */
export function spell(character) {
  const code = character.codePointAt(0) ?? 0;
  if (STRAY.test(character)) return `\\x${hex(code - STRAY_BASE)}`;
  return {0: 'NUL', 9: 'TAB', 10: 'LF', 13: 'CR', 32: 'SP', 0xa0: 'NBSP', 0xfeff: 'BOM'}[code]
    ?? `U+${hex(code, 4)}`;
}

/** Quotes a word for a shell. @param {string} word */
export function shellQuote(word) {
  if (/^[\w./:=@%+,-]+$/.test(word)) return word;
  if (!/[\p{C}\p{Zl}\p{Zp}]/u.test(word)) return `'${word.replaceAll("'", "'\\''")}'`;
  return `$'${encode(word).replaceAll('%', '\\x')}'`;
}
