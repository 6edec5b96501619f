/* Writes the JSON fields that the responses of /history/K and /history?prefix=P have in common. */
#include "api/native/history_text.h"

#include "base/utf8.h"
#include "base/when.h"
#include "document/json/writer.h"

#include <string.h>

static void time_write(struct text *text, const char *name, uint64_t time_ms)
{
    if (time_ms != 0) {
        json_put_string(text, name, when_format(time_ms, WHEN_UTC).text);
    }
}

/* Writes a JSON string field, unless the string is empty. The string is cut before any invalid
 * UTF-8. */
static void member_write(struct text *text, const char *name, const void *string, size_t n)
{
    if (n > 0) {
        json_put_stringn(text, name, string, utf8_prefix(string, n));
    }
}

void history_text_origin(struct text *text, uint64_t time_ms,
                         const struct history_authorship *origin)
{
    static const struct source unknown;
    char from[SOURCE_TEXT_BYTES];

    time_write(text, "time", time_ms);
    member_write(text, "by", origin->author, origin->author_len);
    member_write(text, "note", origin->note, origin->note_len);
    member_write(text, "user", origin->user, origin->user_len);
    if (memcmp(&origin->source, &unknown, sizeof(unknown)) != 0) {
        member_write(text, "from", from, source_text(&origin->source, from));
    }
}

void history_text_reach(struct text *text, uint64_t next, uint64_t oldest, uint64_t oldest_ms)
{
    if (next != 0) {
        json_put_u64(text, "next", next);
    }
    json_put_u64(text, "oldest", oldest);
    time_write(text, "oldest_time", oldest_ms);
}
