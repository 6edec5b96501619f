/* Filters and encodes a page (a batch) of watch events for etcd's API, and caches the text in the
 * page. See watch_events.h. */
#include "api/etcd/watch_events.h"

#include <stdlib.h>

/* The events of a page can be sent as one message per revision, but only if their encoded size is
 * at most this. The reason is memory: each watch needs its own copy of such messages, whereas all
 * watches can share the text of a single message. */
#define CUT_BYTES_MAX (256u << 10)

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
    return !(event->deleted ? filter->no_deletes : filter->no_puts);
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

/* Encodes the page's events, and records in `cuts` the offsets at which one revision ends and
 * another follows. `cuts` must have room for one entry per event. Returns the number of cuts. */
static size_t events_write_cut(const struct watch_filter *filter, const struct watch_page *page,
                               const struct watch_event *previous, struct page_cut *cuts,
                               struct text *text)
{
    struct page_cut last = {0};
    size_t n = 0;

    for (size_t next = 0; next < page->n && !text->failed;) {
        /* Encode a single event: events_write() stops as soon as the text has grown by a byte. */
        events_write(filter, page, previous, &next, text->n + 1, text);
        const struct page_cut end = {text->n, page->events[next - 1].revision};
        if (last.offset > 0 && end.offset > last.offset && end.revision > last.revision) {
            cuts[n++] = last;
        }
        last = end;
    }
    return n;
}

struct page_text *watch_events_text(const struct watch_filter *filter, struct watch_page *page,
                                    const struct watch_event *previous)
{
    const char *key =
        &filter->form->keys[4 * filter->prev_kv + 2 * filter->no_puts + filter->no_deletes];
    struct page_text *found = page_text_find(page, key);
    struct text text = {0};
    size_t next = 0;

    if (found != NULL) {
        return found;
    }
    const size_t bytes = page_text_bytes(page, filter->prev_kv ? previous : NULL);
    const bool is_cut = filter->form->cuts && bytes <= CUT_BYTES_MAX &&
                        page->events[0].revision < page->events[page->n - 1].revision;
    struct page_cut *cuts = NULL;
    size_t n_cuts = 0;
    if (is_cut) {
        cuts = malloc(page->n * sizeof(*cuts));
    }
    (void)text_room(&text, bytes);
    if (cuts != NULL) {
        n_cuts = events_write_cut(filter, page, previous, cuts, &text);
    } else {
        events_write(filter, page, previous, &next, SIZE_MAX, &text);
    }
    struct page_text *made = page_text_new(filter->budget, page, key, &text);
    if (made == NULL) {
        free(cuts);
        return NULL;
    }
    made->cuts = cuts;
    made->n_cuts = n_cuts;
    return made;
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
