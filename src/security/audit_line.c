/* Formats an audit event as a line of JSON, and reads back from such a line which command of the
 * Raft log it records. */
#include "security/audit_line.h"

#include "base/plain_text.h"
#include "base/utf8.h"
#include "base/when.h"
#include "security/bytes_json.h"

#include <assert.h>
#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Adds one string field to the line. If its bytes are not UTF-8, it is encoded and named
 * NAME_base64, as in the API. */
static int text_add(json_t *line, const struct audit_text *text)
{
    if (strcmp(text->name, AUDIT_MEMBERS) == 0) {
        return json_object_update_new(line, json_loadb(text->bytes, text->n, JSON_ALLOW_NUL, NULL));
    }
    return bytes_json_set(line, text->name, text->bytes, text->n);
}

static int number_add(json_t *line, const char *name, uint64_t number)
{
    return json_object_set_new(line, name, json_integer((json_int_t)number));
}

/* Escapes DEL, the C1 control characters, and those that change the direction of text. JSON allows
 * them, but a terminal that shows the file would interpret them. Takes ownership of `text`, which
 * is UTF-8, and returns the escaped string. */
static char *controls_escape(char *text)
{
    char *escaped = NULL;
    size_t n;
    if (text == NULL || strpbrk(text, "\x7f\xc2\xe2") == NULL) {
        return text;
    }
    FILE *out = open_memstream(&escaped, &n);
    for (const char *at = text; out != NULL && *at != '\0';) {
        const size_t length = utf8_length((const unsigned char *)at);
        assert(length > 0);
        const uint32_t character = plain_text_code_point(at, length);
        if (plain_text_is_misleading(character)) {
            fprintf(out, "\\u%04x", character);
        } else {
            fwrite(at, 1, length, out);
        }
        at += length;
    }
    if (out != NULL) {
        fclose(out);
    }
    free(text);
    return escaped;
}

char *audit_line_write(const struct audit_event *event)
{
    json_t *line =
        json_pack("{so ss}", "time", json_string(when_format(event->time_ms, WHEN_UTC).text),
                  "event", event->event);
    int failed = 0;
    for (size_t i = 0; i < AUDIT_TEXTS_MAX && event->texts[i].name != NULL; i++) {
        if (event->texts[i].n > 0) {
            failed |= text_add(line, &event->texts[i]);
        }
    }
    if (event->has_source) {
        char text[SOURCE_TEXT_BYTES];
        source_text(&event->source, text);
        failed |= json_object_set_new(line, "from", json_string(text));
    }
    if (event->lease != 0) {
        failed |= json_object_set_new(line, "lease", json_sprintf("%" PRIu64, event->lease));
    }
    if (event->count != 0) {
        failed |= number_add(line, "count", event->count);
    }
    const struct audit_change *change = &event->change;
    if (change->index != 0) {
        failed |= number_add(line, "revision", change->revision);
        failed |=
            json_object_set_new(line, "id",
                                json_sprintf("%016" PRIx64 "-%" PRIu64 "-%" PRIu32,
                                             change->cluster_id, change->index, change->number));
    }
    char *text = NULL;
    if (failed == 0 && line != NULL) {
        text = json_dumps(line, JSON_COMPACT);
    }
    json_decref(line);
    return controls_escape(text);
}

bool audit_line_read(const char *line, size_t n, struct audit_change *ret_change)
{
    json_t *json = json_loadb(line, n, JSON_ALLOW_NUL, NULL);
    const char *id = json_string_value(json_object_get(json, "id"));
    struct audit_change change = {0};
    const bool is_one =
        id != NULL && sscanf(id, "%" SCNx64 "-%" SCNu64 "-%" SCNu32, &change.cluster_id,
                             &change.index, &change.number) == 3;
    json_decref(json);
    if (is_one) {
        *ret_change = change;
    }
    return is_one;
}
