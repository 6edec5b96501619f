/* Reads the query and the body of POST /undo, and encodes the cursor that continues it. No I/O. */
#ifndef TIERKV_API_NATIVE_UNDO_QUERY_H
#define TIERKV_API_NATIVE_UNDO_QUERY_H

#include "core/kv/undo/undo.h"
#include "document/json/body_object.h"

/* Fills in the input of `undo`, except `bytes_max`. If undo->origin has no note, adds one. All bytes
 * are allocated in the arena. Returns false and fills `ret_error` if the request is invalid. */
bool undo_query_read(struct arena *arena, struct kv_bytes text, struct kv_bytes body,
                     struct kv_undo *undo, struct body_error *ret_error);
/* Appends the cursor as the JSON member "next". It needs no escaping in a query. */
void undo_query_cursor_write(struct text *text, const struct undo_cursor *cursor);

#endif
