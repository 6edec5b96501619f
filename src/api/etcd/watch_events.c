/* See watch_events.h. */
#include "api/etcd/watch_events.h"

static struct kv_row kv_of(const struct watch_event *event)
{
    struct kv_row kv = {.key = {event->key, event->key_len}, .mod_revision = event->revision};

    if (!event->deleted) {
        kv.value = (struct kv_bytes){event->value, event->value_len};
        kv.create_revision = event->created;
        kv.version = event->version;
        kv.claims.lease = event->claims != NULL ? event->claims->lease : 0;
    }
    return kv;
}

static bool is_wanted(const struct watch_filter *filter, const struct watch_event *event)
{
    return event->revision >= filter->start &&
           !(event->deleted ? filter->no_deletes : filter->no_puts);
}

static void events_write(const struct watch_filter *filter, const struct watch_page *page,
                         const struct watch_event *previous, size_t *next, size_t bytes_max,
                         struct text *text)
{
    for (; *next < page->n && text->n < bytes_max && !text->failed; (*next)++) {
        const struct watch_event *event = &page->events[*next];
        struct etcd_event told = {.deleted = event->deleted, .kv = kv_of(event)};
        struct kv_row before;
        if (!is_wanted(filter, event)) {
            continue;
        }
        if (filter->prev_kv && previous != NULL && previous[*next].revision != 0) {
            before = kv_of(&previous[*next]);
            told.prev_kv = &before;
        }
        filter->form->event_write(text, &told);
    }
}

struct page_text *watch_events_text(const struct watch_filter *filter, struct watch_page *page,
                                    const struct watch_event *previous)
{
    bool has_all = page->events[0].revision >= filter->start;
    const char *key =
        &filter->form->keys[4 * filter->prev_kv + 2 * filter->no_puts + filter->no_deletes];
    struct page_text *found = has_all ? page_text_find(page, key) : NULL;
    struct text text = {0};
    size_t next = 0;

    if (found != NULL) {
        return found;
    }
    (void)text_room(&text, page_text_bytes(page, filter->prev_kv ? previous : NULL));
    events_write(filter, page, previous, &next, SIZE_MAX, &text);
    return page_text_new(filter->budget, has_all ? page : NULL, key, &text);
}

struct page_text *watch_events_part(const struct watch_filter *filter,
                                    const struct watch_page *page,
                                    const struct watch_event *previous, size_t *next,
                                    size_t bytes_max)
{
    struct text text = {0};

    events_write(filter, page, previous, next, bytes_max, &text);
    return page_text_new(filter->budget, NULL, NULL, &text);
}
