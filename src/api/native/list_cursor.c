/* See list_cursor.h. The text is base64url of these bytes; integers are little-endian:
 *
 *   u8 version, u8 values, u64 revision, u16 limit, u16 prefix_len, u16 from_len, u8 delimiter_len,
 *   from, delimiter
 *
 * `values` is 0 without values, 1 with them, and 2 with those of a folder. WITH_DETAILS may be added.
 */
#include "api/native/list_cursor.h"

#include "common/base64.h"

#include <endian.h>
#include <string.h>

#define CURSOR_VERSION 1
#define LIMIT_MAX      10000
#define WITH_DETAILS   4

struct __attribute__((packed)) head {
    uint8_t version, values;
    uint64_t revision;
    uint16_t limit, prefix_len, from_len;
    uint8_t delimiter_len;
};

size_t list_cursor_write(const struct list_cursor *cursor, char ret_text[LIST_CURSOR_TEXT_BYTES])
{
    unsigned char bytes[sizeof(struct head) + TIERS_LONG_KEY_BYTES_MAX + LIST_DELIMITER_BYTES_MAX];
    const struct head head = {
        .version = CURSOR_VERSION,
        .values = (uint8_t)((cursor->values && cursor->is_folder ? 2 : cursor->values) |
                            (cursor->details ? WITH_DETAILS : 0)),
        .revision = htole64(cursor->revision),
        .limit = htole16((uint16_t)cursor->limit),
        .prefix_len = htole16((uint16_t)cursor->prefix_len),
        .from_len = htole16((uint16_t)cursor->from_len),
        .delimiter_len = (uint8_t)cursor->delimiter_len};
    size_t n = sizeof(head);

    memcpy(bytes, &head, sizeof(head));
    memcpy(bytes + n, cursor->from, cursor->from_len);
    n += cursor->from_len;
    memcpy(bytes + n, cursor->delimiter, cursor->delimiter_len);
    n += cursor->delimiter_len;
    _Static_assert((sizeof(bytes) + 2) / 3 * 4 < LIST_CURSOR_TEXT_BYTES, "the text must fit");
    return base64_encode_url(ret_text, bytes, n);
}

static bool cursor_read(const unsigned char *bytes, size_t n, struct list_cursor *cursor)
{
    struct head head;

    if (n < sizeof(head)) {
        return false;
    }
    memcpy(&head, bytes, sizeof(head));
    *cursor = (struct list_cursor){.revision = le64toh(head.revision),
                                   .limit = le16toh(head.limit),
                                   .values = (head.values & ~WITH_DETAILS) != 0,
                                   .details = (head.values & WITH_DETAILS) != 0,
                                   .is_folder = head.values == 2,
                                   .prefix_len = le16toh(head.prefix_len),
                                   .from_len = le16toh(head.from_len),
                                   .delimiter_len = head.delimiter_len};
    if (head.version != CURSOR_VERSION || cursor->limit == 0 || cursor->limit > LIMIT_MAX ||
        cursor->from_len > TIERS_LONG_KEY_BYTES_MAX || cursor->prefix_len > cursor->from_len ||
        cursor->delimiter_len > LIST_DELIMITER_BYTES_MAX ||
        n != sizeof(head) + cursor->from_len + cursor->delimiter_len) {
        return false;
    }
    cursor->from = (const char *)bytes + sizeof(head);
    memcpy(cursor->delimiter, bytes + sizeof(head) + cursor->from_len, cursor->delimiter_len);
    return true;
}

bool list_cursor_read(const struct parameter_text *text, unsigned char *room,
                      struct list_cursor *ret_cursor)
{
    struct list_cursor cursor;
    size_t n;

    const bool good = base64_decode_strict(text->bytes, text->n, room, text->n, &n) &&
                      cursor_read(room, n, &cursor);
    if (good) {
        *ret_cursor = cursor;
    }
    return good;
}
