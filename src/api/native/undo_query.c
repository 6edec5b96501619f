/* Turns a request of POST /undo into a struct kv_undo.
 *
 * A cursor is URL-safe Base64 of a version, the numbers of struct undo_cursor as varints, and a key. */
#include "api/native/undo_query.h"

#include "base/base64.h"
#include "base/bytes.h"
#include "base/utf8.h"
#include "base/when.h"
#include "document/json/body_value.h"
#include "document/json/writer.h"
#include "front/http/parameters.h"

#include <inttypes.h>
#include <stdio.h>

#define CURSOR_VERSION   1
#define CURSOR_BYTES_MAX (10 * (8 + 3 * UNDO_GROWTHS_MAX) + TIERS_LONG_KEY_BYTES_MAX + 1)
#define ABSENT           UINT64_MAX

struct query {
    struct parameter_text prefix, key, author, next;
    uint64_t revert, since, to, until; /* Each may be ABSENT */
    bool dry_run, values, in_steps, include_transient, force;
};

#define AT(name) offsetof(struct query, name)
/* clang-format off */
static const struct parameter list[] = {
    {"prefix",            PARAMETER_TEXT,   AT(prefix),            0, TIERS_LONG_KEY_BYTES_MAX, NULL},
    {"key",               PARAMETER_TEXT,   AT(key),               1, TIERS_LONG_KEY_BYTES_MAX, NULL},
    {"revert",            PARAMETER_NUMBER, AT(revert),            1, ABSENT - 1, "the number of a revision; for the changes after a time, use since"},
    {"since",             PARAMETER_NUMBER, AT(since),             0, ABSENT - 1, WHEN_ALLOWED},
    {"to",                PARAMETER_NUMBER, AT(to),                1, ABSENT - 1, WHEN_ALLOWED},
    {"until",             PARAMETER_NUMBER, AT(until),             1, ABSENT - 1, WHEN_ALLOWED},
    {"changed_by",        PARAMETER_TEXT,   AT(author),            1, HISTORY_AUTHOR_BYTES_MAX, NULL},
    {"dry_run",           PARAMETER_FLAG,   AT(dry_run),           0, 0, NULL},
    {"values",            PARAMETER_FLAG,   AT(values),            0, 0, NULL},
    {"in_steps",          PARAMETER_FLAG,   AT(in_steps),          0, 0, NULL},
    {"include_transient", PARAMETER_FLAG,   AT(include_transient), 0, 0, NULL},
    {"force",             PARAMETER_FLAG,   AT(force),             0, 0, NULL},
    {"next",              PARAMETER_TEXT,   AT(next),              1, BASE64_BYTES(CURSOR_BYTES_MAX), NULL}};
/* clang-format on */

static const struct parameter_list parameters = {
    "prefix, key, revert, since, to, until, changed_by, dry_run, values, in_steps, "
    "include_transient, force, next",
    list, sizeof(list) / sizeof(*list)};

static bool refuse_for_memory(struct body_error *ret_error)
{
    return body_refuse(ret_error, 503, "out_of_memory", "out of memory");
}

/* ---- The cursor ---- */

void undo_query_cursor_write(struct text *text, const struct undo_cursor *cursor)
{
    const uint64_t numbers[] = {CURSOR_VERSION,        cursor->pass,      cursor->since,
                                cursor->until,         cursor->n_changes, cursor->bytes,
                                cursor->shrinks_first, cursor->n_growths};
    unsigned char bytes[CURSOR_BYTES_MAX], *end = bytes;
    char encoded[BASE64_BYTES(CURSOR_BYTES_MAX) + 1];

    for (size_t i = 0; i < sizeof(numbers) / sizeof(*numbers); i++) {
        end = bytes_varint_put(end, numbers[i]);
    }
    for (size_t i = 0; i < cursor->n_growths; i++) {
        end = bytes_varint_put(end, cursor->growths[i].rule);
        end = bytes_varint_put(end, cursor->growths[i].bytes);
        end = bytes_varint_put(end, cursor->growths[i].keys);
    }
    end = mempcpy(end, cursor->from.at, cursor->from.n);
    json_put_stringn(text, "next", encoded,
                     base64_encode_url(encoded, bytes, (size_t)(end - bytes)));
}

/* Decodes a cursor into `buffer`, which has as many bytes as the text. */
static bool cursor_read(struct parameter_text text, char *buffer, struct undo_cursor *ret_cursor)
{
    size_t n;

    if (!base64_decode(text.bytes, text.n, buffer, &n)) {
        return false;
    }
    struct bytes_reader reader = bytes_reader_of(buffer, n);
    const uint64_t version = bytes_get_varint(&reader);
    const uint64_t pass = bytes_get_varint(&reader);
    ret_cursor->pass = (enum undo_pass)(pass % UNDO_PASSES);
    ret_cursor->since = bytes_get_varint(&reader);
    ret_cursor->until = bytes_get_varint(&reader);
    ret_cursor->n_changes = bytes_get_varint(&reader);
    ret_cursor->bytes = bytes_get_varint(&reader);
    ret_cursor->shrinks_first = bytes_get_varint(&reader) != 0;
    ret_cursor->n_growths = bytes_get_varint(&reader);
    if (ret_cursor->n_growths > UNDO_GROWTHS_MAX) {
        return false;
    }
    for (size_t i = 0; i < ret_cursor->n_growths; i++) {
        ret_cursor->growths[i].rule = bytes_get_varint(&reader);
        ret_cursor->growths[i].bytes = bytes_get_varint(&reader);
        ret_cursor->growths[i].keys = bytes_get_varint(&reader);
    }
    ret_cursor->from.n = bytes_left(&reader);
    ret_cursor->from.at = buffer + n - ret_cursor->from.n;
    return !reader.failed && version == CURSOR_VERSION && pass < UNDO_PASSES &&
           ret_cursor->until > ret_cursor->since && ret_cursor->from.n <= TIERS_LONG_KEY_BYTES_MAX;
}

/* ---- The query ---- */

/* Returns why the parameters do not go together, or NULL if they do. */
static const char *contradiction_of(const struct query *query, bool has_body)
{
    const bool has_key = query->key.bytes != NULL, has_prefix = query->prefix.bytes != NULL;
    const uint64_t since = query->since != ABSENT ? query->since : query->to;

    if ((query->revert != ABSENT) + (query->since != ABSENT) + (query->to != ABSENT) != 1) {
        return "give exactly one of revert, since and to";
    }
    if (has_key && (has_prefix || has_body || query->to == ABSENT || query->next.bytes != NULL)) {
        return "key goes only with to, and without prefix, next or a body";
    }
    if (!has_key && !has_prefix && query->revert == ABSENT) {
        return "name a prefix, or with to a key";
    }
    if (query->until != ABSENT && query->revert != ABSENT) {
        return "until goes only with since or to";
    }
    if (query->until != ABSENT && query->until < since && query->next.bytes == NULL) {
        return "until must not be before since or to";
    }
    if (query->author.bytes != NULL && query->since == ABSENT) {
        return "changed_by goes only with since";
    }
    if (query->next.bytes != NULL && !query->dry_run && !query->in_steps) {
        return "next goes only with dry_run or in_steps";
    }
    return query->values && !query->dry_run ? "values goes only with dry_run" : NULL;
}

static void query_apply(const struct query *query, struct kv_undo *undo)
{
    const struct parameter_text key = query->key.bytes != NULL ? query->key : query->prefix;

    undo->scope = query->key.bytes != NULL ? UNDO_KEY : UNDO_PREFIX;
    undo->key = (struct kv_bytes){key.n > 0 ? key.bytes : "", key.n};
    undo->author = (struct kv_bytes){query->author.bytes, query->author.n};
    undo->is_rollback = query->to != ABSENT;
    undo->is_dry = query->dry_run;
    undo->shows_values = query->values;
    undo->in_steps = query->in_steps;
    undo->includes_transient = query->include_transient;
    undo->forces = query->force;
    undo->is_continued = query->next.bytes != NULL;
    undo->cursor.from.at = "";
    if (query->revert != ABSENT) {
        undo->cursor.since = query->revert - 1;
        undo->cursor.until = query->revert;
    } else {
        undo->cursor.since = undo->is_rollback ? query->to : query->since;
        undo->cursor.until = query->until != ABSENT ? query->until : 0;
    }
}

/* Writes the note of an undo whose client has given none. */
static struct kv_bytes note_write(const struct query *query, const struct kv_undo *undo,
                                  char buffer[static KV_NOTE_BYTES_MAX])
{
    const uint64_t since = undo->cursor.since;
    const bool has_author =
        utf8_prefix(undo->author.at, undo->author.n) == undo->author.n && undo->author.n > 0;

    if (undo->is_rollback) {
        snprintf(buffer, KV_NOTE_BYTES_MAX, "rollback to %" PRIu64, since);
    } else if (query->revert != ABSENT) {
        snprintf(buffer, KV_NOTE_BYTES_MAX, "revert of %" PRIu64, since + 1);
    } else {
        snprintf(buffer, KV_NOTE_BYTES_MAX, "revert of changes after %" PRIu64 "%s%.*s", since,
                 has_author ? " by " : "", has_author ? (int)undo->author.n : 0,
                 has_author ? undo->author.at : "");
    }
    return (struct kv_bytes){buffer, strlen(buffer)};
}

/* ---- The body ---- */

/* Decodes the JSON string at `value` into `buffer`. */
static struct kv_bytes string_read(const char *value, char *buffer)
{
    return (struct kv_bytes){
        buffer, body_string_decode((struct body_range){value, body_value_end(value)}, buffer)};
}

static bool has_name(const struct body_item *item, const char *quoted)
{
    return kv_bytes_compare((struct kv_bytes){item->name.at, body_range_bytes(item->name)},
                            (struct kv_bytes){quoted, strlen(quoted)}) == 0;
}

/* Reads a string, or an object with "key" or "key_base64". Returns an empty key if it is neither. */
static struct kv_bytes key_read(const char *value, char *buffer)
{
    struct body_item item;

    if (*value == '"') {
        return string_read(value, buffer);
    }
    for (const char *at = value + 1; *value == '{' && body_item_next(at, true, &item);
         at = body_value_end(item.value)) {
        if (*item.value != '"') {
            continue;
        }
        struct kv_bytes key = string_read(item.value, buffer);
        if (has_name(&item, "\"key\"") ||
            (has_name(&item, "\"key_base64\"") && base64_decode_in_place(buffer, key.n, &key.n))) {
            return key;
        }
    }
    return (struct kv_bytes){0};
}

static bool body_read(struct arena *arena, struct kv_bytes body, struct kv_undo *undo,
                      struct body_error *ret_error)
{
    char *buffer = arena_take(arena, body.n);
    struct body_range object;
    struct body_item keys, item;

    if (buffer == NULL) {
        return refuse_for_memory(ret_error);
    }
    if (!body_value_read((struct body_range){body.at, body.at + body.n}, buffer, &object,
                         ret_error)) {
        return false;
    }
    if (*object.at != '{' || !body_item_next(object.at + 1, true, &keys) ||
        !has_name(&keys, "\"keys\"") || *keys.value != '[' ||
        body_item_next(body_value_end(keys.value), true, &item) ||
        !body_item_next(keys.value + 1, false, &item)) {
        return body_refuse(ret_error, 400, "invalid_body",
                           "the body must be empty, or {\"keys\":[...]} with at least one key");
    }
    for (const char *at = keys.value + 1; body_item_next(at, false, &item);
         at = body_value_end(item.value)) {
        const struct kv_bytes key = key_read(item.value, buffer);
        if (key.n == 0 || key.n > TIERS_LONG_KEY_BYTES_MAX || key.n < undo->key.n ||
            memcmp(key.at, undo->key.at, undo->key.n) != 0) {
            return body_refuse(ret_error, 400, "invalid_body",
                               "keys[%zu] is not a key with the request's prefix", undo->only.n);
        }
        if (undo->only.n == UNDO_KEYS_MAX) {
            return body_refuse(ret_error, 413, "too_large", "the body may name at most %d keys",
                               UNDO_KEYS_MAX);
        }
        if (!kv_rows_add(arena, &undo->only, (struct kv_row){.key = key})) {
            return refuse_for_memory(ret_error);
        }
        buffer += key.n;
    }
    kv_rows_sort(&undo->only);
    return true;
}

bool undo_query_read(struct arena *arena, struct kv_bytes text, struct kv_bytes body,
                     struct kv_undo *undo, struct body_error *ret_error)
{
    struct query query = {.revert = ABSENT, .since = ABSENT, .to = ABSENT, .until = ABSENT};
    char error_text[URI_ERROR_BYTES];
    char *texts = arena_take(arena, text.n + 1), *cursor = arena_take(arena, text.n + 1);
    char *note = arena_take(arena, KV_NOTE_BYTES_MAX);

    if (texts == NULL || cursor == NULL || note == NULL) {
        return refuse_for_memory(ret_error);
    }
    if (!parameters_parse_texts(&parameters, text.at, text.n, texts, &query, sizeof(query), NULL,
                                error_text)) {
        return body_refuse(ret_error, 400, "invalid_query", "%s", error_text);
    }
    const char *contradiction = contradiction_of(&query, body.n > 0);
    if (contradiction != NULL) {
        return body_refuse(ret_error, 400, "invalid_query", "%s", contradiction);
    }
    query_apply(&query, undo);
    if (undo->is_continued && !cursor_read(query.next, cursor, &undo->cursor)) {
        return body_refuse(ret_error, 400, "invalid_query",
                           "next must be the text from the previous response");
    }
    if (undo->origin.note.n == 0) {
        undo->origin.note = note_write(&query, undo, note);
    }
    return body.n == 0 || body_read(arena, body, undo, ret_error);
}
