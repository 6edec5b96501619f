/* Converts a row from a read into a watch event. The event points into the row. */
#ifndef TIERKV_FRONT_WATCH_ROW_EVENT_H
#define TIERKV_FRONT_WATCH_ROW_EVENT_H

#include "core/kv/kv.h"
#include "core/watch/hub.h"

static inline struct watch_event row_event(const struct kv_row *row)
{
    return (struct watch_event){.key = row->key.at,
                                .key_len = row->key.n,
                                .value = row->value.n > 0 ? row->value.at : "",
                                .value_len = row->value.n,
                                .deleted = row->is_gone,
                                .revision = row->mod_revision,
                                .created = row->create_revision,
                                .version = row->version,
                                .flags = row->flags,
                                .expires_ms = row->expires_ms,
                                .claims = &row->claims};
}

#endif
