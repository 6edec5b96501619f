/* Encodes and decodes the pagination cursor of a list. The text is base64url of these bytes;
 * integers are little-endian:
 *
 *   u8 version, u8 values, u64 revision, u16 limit, u16 prefix_len, u16 from_len,
 *   u8 delimiter_len, from, delimiter
 *
 * `values` is 0 for a list without values, 1 for values with ?peek (which does not count as an
 * access), and 2 for values that are read normally. The bit WITH_DETAILS may be added.
 *
 * The count of a key's accesses decides in which tier its value is kept.
 */
#include "api/native/list_cursor.h"

#include "base/base64.h"
#include "base/bytes.h"

#include <string.h>

#define CURSOR_VERSION 1
#define LIMIT_MAX      10000
#define WITH_DETAILS   4
#define HEAD_BYTES     17

size_t list_cursor_write(const struct list_cursor *cursor, char ret_text[LIST_CURSOR_TEXT_BYTES])
{
    unsigned char bytes[HEAD_BYTES + TIERS_LONG_KEY_BYTES_MAX + LIST_DELIMITER_BYTES_MAX];
    struct bytes_writer out = bytes_writer_of(bytes, sizeof(bytes));

    bytes_put(&out, CURSOR_VERSION, 1);
    bytes_put(&out,
              (cursor->values && !cursor->peeks ? 2 : cursor->values) |
                  (cursor->details ? WITH_DETAILS : 0),
              1);
    bytes_put(&out, cursor->revision, 8);
    bytes_put(&out, cursor->limit, 2);
    bytes_put(&out, cursor->prefix_len, 2);
    bytes_put(&out, cursor->from_len, 2);
    bytes_put(&out, cursor->delimiter_len, 1);
    bytes_put_string(&out, cursor->from, cursor->from_len);
    bytes_put_string(&out, cursor->delimiter, cursor->delimiter_len);
    static_assert((sizeof(bytes) + 2) / 3 * 4 < LIST_CURSOR_TEXT_BYTES, "the text must fit");
    return base64_encode_url(ret_text, bytes, (size_t)(out.at - bytes));
}

static bool cursor_read(const unsigned char *bytes, size_t n, struct list_cursor *cursor)
{
    struct bytes_reader in = bytes_reader_of(bytes, n);
    const uint64_t version = bytes_get(&in, 1), values = bytes_get(&in, 1);

    *cursor = (struct list_cursor){.values = (values & ~WITH_DETAILS) != 0,
                                   .details = (values & WITH_DETAILS) != 0,
                                   .peeks = values != 2};
    cursor->revision = bytes_get(&in, 8);
    cursor->limit = bytes_get(&in, 2);
    cursor->prefix_len = bytes_get(&in, 2);
    cursor->from_len = bytes_get(&in, 2);
    cursor->delimiter_len = bytes_get(&in, 1);
    cursor->from = bytes_take(&in, cursor->from_len);
    if (in.failed || version != CURSOR_VERSION || cursor->limit == 0 || cursor->limit > LIMIT_MAX ||
        cursor->from_len > TIERS_LONG_KEY_BYTES_MAX || cursor->prefix_len > cursor->from_len ||
        cursor->delimiter_len > LIST_DELIMITER_BYTES_MAX ||
        bytes_left(&in) != cursor->delimiter_len) {
        return false;
    }
    memcpy(cursor->delimiter, in.at, cursor->delimiter_len);
    return true;
}

bool list_cursor_read(const struct parameter_text *text, unsigned char *buffer,
                      struct list_cursor *ret_cursor)
{
    struct list_cursor cursor;
    size_t n;

    const bool good = base64_decode_strict(text->bytes, text->n, buffer, text->n, &n) &&
                      cursor_read(buffer, n, &cursor);
    if (good) {
        *ret_cursor = cursor;
    }
    return good;
}
