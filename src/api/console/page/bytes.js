// Keys and values are bytes. The console holds them as strings, in which each byte that is not part of valid UTF-8
// is a lone surrogate from U+DC80 to U+DCFF. So text stays text, and all bytes survive the round trip.

const STRAY_BASE = 0xdc00;
const STRAY = /[\udc80-\udcff]/u;
const CHARACTER_OR_STRAY = new RegExp('((?:[\xc2-\xdf]|\xe0[\xa0-\xbf]|[\xe1-\xec\xee\xef][\x80-\xbf]|\xed[\x80-\x9f]'
  + '|(?:\xf0[\x90-\xbf]|[\xf1-\xf3][\x80-\xbf]|\xf4[\x80-\x8f])[\x80-\xbf])[\x80-\xbf])|[\x80-\xff]', 'g');
/** Control, bidirectional and other characters that a reader would miss, except tab and blank. */
export const HIDDEN = /(?![\t ])[\p{Cc}\p{Cf}\p{Cs}\p{Z}]/u;

/** @param {number} code */
export const hex = (code, digits = 2) => code.toString(16).toUpperCase().padStart(digits, '0');
/** @param {string} binary with one character for each byte */
const percentEncode = binary => binary.replace(/[^\w.~/-]/g, byte => `%${hex(byte.charCodeAt(0))}`);
/** @param {string} text */
const percentDecode = text => text.replace(/%([\da-f]{2})/gi, (_, code) => String.fromCharCode(parseInt(code, 16)));

/** @param {string} binary */
function fromBinary(binary) {
  return binary.replace(CHARACTER_OR_STRAY, (bytes, valid) =>
    valid ? decodeURIComponent(percentEncode(bytes)) : String.fromCharCode(STRAY_BASE + bytes.charCodeAt(0)));
}

/** Returns one character for each byte. Such strings sort as the server's keys do. @param {string} text */
export function toBinary(text) {
  return text.replace(/(\p{Cs})|[^\p{ASCII}\p{Cs}]+/gu, (run, stray) =>
    stray ? String.fromCharCode(run.charCodeAt(0) & 0xff) : percentDecode(encodeURIComponent(run)));
}

/** @param {string} text */
export const isUtf8 = text => !STRAY.test(text);
/** @param {string} text */
export const sizeOf = text => isUtf8(text) ? new TextEncoder().encode(text).length : toBinary(text).length;
/** @param {string} text */
export const toBytes = text => Uint8Array.from(toBinary(text), byte => byte.charCodeAt(0));
/** @param {Uint8Array} bytes */
export const fromBytes = bytes => fromBinary(Array.from(bytes, byte => String.fromCharCode(byte)).join(''));
/** Percent-encodes for a query, a fragment or a header. Slashes stay. @param {string} text */
export const encode = text => percentEncode(toBinary(text));
/** Percent-encodes for a path, in which a browser would resolve "a/../b". @param {string} text */
export const segment = text => encode(text).replaceAll('/', '%2F');
/** @param {string} encoded */
export const decode = encoded => fromBinary(percentDecode(toBinary(encoded)));

/** Reads the field NAME or NAME_base64 of a response. @param {any} object @returns {string} */
export function fieldOf(object, name = 'key') {
  return object[name] ?? fromBinary(atob(object[`${name}_base64`] ?? ''));
}

/** Makes the field NAME or NAME_base64 of a request. @param {string} name @param {string} text */
export function field(name, text) {
  return isUtf8(text) ? {[name]: text} : {[`${name}_base64`]: btoa(toBinary(text))};
}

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
