/* The events of a page as a watch of etcd wants them. Events for many watches are written once. No I/O. */
#ifndef TIERKV_API_ETCD_WATCH_EVENTS_H
#define TIERKV_API_ETCD_WATCH_EVENTS_H

#include "api/etcd/message.h"
#include "front/loop/page_text.h"

struct etcd_event {
    bool deleted; /* Then `kv` has only the key and the mod_revision */
    struct kv_row kv;
    const struct kv_row *prev_kv; /* NULL: none */
};

/* How a protocol writes events. One object for each protocol, with zeros as keys. */
struct watch_events_form {
    /* Adds an event to those of an answer. */
    void (*event_write)(struct text *text, const struct etcd_event *event);
    bool cuts;    /* Small texts tell where their revisions end */
    char keys[8]; /* Their addresses tell apart the texts of a page */
};

struct watch_filter {
    const struct watch_events_form *form;
    struct budget *budget; /* For the texts */
    bool prev_kv, no_puts, no_deletes;
};

/* An empty text: none of the events is wanted. `previous`: see struct subscriber_type. NULL: out of memory. */
struct page_text *watch_events_text(const struct watch_filter *filter, struct watch_page *page,
                                    const struct watch_event *previous);
/* The events from *next on, up to about so many bytes. Moves *next. */
struct page_text *watch_events_part(const struct watch_filter *filter,
                                    const struct watch_page *page,
                                    const struct watch_event *previous, size_t *next,
                                    size_t bytes_max);

#endif
