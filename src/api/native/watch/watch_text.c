/* Encodes watch events for the native API, as JSON or as server-sent events. See watch_text.h. */
#include "api/native/watch/watch_text.h"

#include "api/native/row.h"

#include <inttypes.h>
#include <stdio.h>

static void event_row_write(struct text *text, const struct watch_event *event, bool values)
{
    const struct kv_row row = {.key = {event->key, event->key_len},
                               .value = {event->value, event->value_len},
                               .create_revision = event->created,
                               .mod_revision = event->revision,
                               .version = event->version,
                               .flags = event->flags,
                               .expires_ms = event->expires_ms,
                               .claims = event->claims != NULL ? *event->claims
                                                               : (struct tiers_claims){0}};

    row_write(text, &row, values && !event->deleted);
}

static void listed_write(struct text *text, const struct kv_row *row, bool is_first, bool values)
{
    text_add_string(text, is_first ? "{\"type\":\"put\"," : ",{\"type\":\"put\",");
    row_write(text, row, values);
    text_add_string(text, "}");
}

void watch_text_listed(struct text *text, const struct kv_row *row, bool is_first)
{
    listed_write(text, row, is_first, true);
}

void watch_text_listed_key(struct text *text, const struct kv_row *row, bool is_first)
{
    listed_write(text, row, is_first, false);
}

static void poll_write(struct text *text, const struct watch_page *page, bool values)
{
    char head[64];

    snprintf(head, sizeof(head), "{\"revision\":%" PRIu64 ",\"events\":[", page->revision);
    text_add_string(text, head);
    for (size_t i = 0; i < page->n; i++) {
        text_add_string(text, i > 0 ? "," : "");
        text_add_string(text,
                        page->events[i].deleted ? "{\"type\":\"delete\"," : "{\"type\":\"put\",");
        event_row_write(text, &page->events[i], values);
        text_add_string(text, "}");
    }
    text_add_string(text, "]}\n");
}

/* Returns the id of server-sent event i, or 0 if it gets none. Only the last event of a revision
 * has an id. So a client that is disconnected before that event gets the whole revision again. */
static uint64_t id_of(const struct watch_page *page, size_t i, enum watch_form form)
{
    bool is_last = i + 1 == page->n;

    if (form == WATCH_STREAM) {
        uint64_t revision = page->events[i].revision;
        return is_last || page->events[i + 1].revision != revision ? revision : 0;
    }
    return is_last && form == WATCH_STATE ? page->revision : 0;
}

static void stream_write(struct text *text, const struct watch_page *page, enum watch_form form,
                         bool values)
{
    for (size_t i = 0; i < page->n; i++) {
        const struct watch_event *event = &page->events[i];
        uint64_t revision = id_of(page, i, form);
        char id[32];
        text_add_string(text, event->deleted ? "event: delete\n" : "event: put\n");
        if (revision != 0) {
            snprintf(id, sizeof(id), "id: %" PRIu64 "\n", revision);
            text_add_string(text, id);
        }
        text_add_string(text, "data: {");
        event_row_write(text, event, values);
        text_add_string(text, "}\n\n");
    }
}

struct page_text *watch_text_of(struct budget *budget, struct watch_page *page,
                                enum watch_form form, bool values)
{
    static const char forms[WATCH_FORMS][2];
    struct page_text *found = page_text_find(page, &forms[form][values]);
    struct text text = {0};

    if (found != NULL) {
        return found;
    }
    if (values) {
        (void)text_room(&text, page_text_bytes(page, NULL));
    }
    if (form == WATCH_POLL) {
        poll_write(&text, page, values);
    } else {
        stream_write(&text, page, form, values);
    }
    return page_text_new(budget, page, &forms[form][values], &text);
}
