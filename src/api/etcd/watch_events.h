/* Filters and encodes a page (a batch) of events for etcd's watches. Watches with the same protocol
 * and filter share one encoded text. No I/O. */
#ifndef TIERKV_API_ETCD_WATCH_EVENTS_H
#define TIERKV_API_ETCD_WATCH_EVENTS_H

#include "api/etcd/message.h"
#include "front/watch/page_text.h"

struct etcd_event {
    bool deleted; /* If true, `kv` has only the key and the mod_revision */
    struct kv_row kv;
    const struct kv_row *prev_kv; /* The key's previous version, or NULL */
};

/* How a protocol encodes events. Define one static object for each protocol, and leave `keys` zero.
 */
struct watch_events_form {
    /* Appends one encoded event to the text. */
    void (*event_write)(struct text *text, const struct etcd_event *event);
    /* If true, the encoding of a small page records in page_text.cuts where each revision's events
     * end, so that each revision can be sent as its own message. */
    bool cuts;
    /* A page caches the encoded text of its events, and uses a pointer as the cache key. The
     * addresses of these bytes serve as such keys; their content is unused. There is one byte for
     * each combination of the three flags of struct watch_filter. */
    char keys[8];
};

struct watch_filter {
    const struct watch_events_form *form;
    struct budget *budget; /* The memory budget in which the encoded texts count */
    bool prev_kv, no_puts, no_deletes;
};

/* Returns the encoded events of the page that pass the filter. The caller must release the text. It
 * is empty if no event passes, and NULL if out of memory. `previous` is NULL, or an array parallel
 * to the page's events, with each key's state before its event. */
struct page_text *watch_events_text(const struct watch_filter *filter, struct watch_page *page,
                                    const struct watch_event *previous);
/* Like watch_events_text(), but starts at event *next, stops after about `bytes_max` bytes, and
 * advances *next. The text is not shared. */
struct page_text *watch_events_part(const struct watch_filter *filter,
                                    const struct watch_page *page,
                                    const struct watch_event *previous, size_t *next,
                                    size_t bytes_max);

#endif
