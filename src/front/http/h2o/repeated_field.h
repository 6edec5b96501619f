/* Spares the decoding of a token that a client sends again and again over HTTP/2.
 *
 * Clients built on libnghttp2 keep the field Authorization out of HPACK's table. Decoding it for each request
 * takes a tenth of the time of a GET. So a connection remembers this field if it ends a header block. Such a
 * field changes no table, so that libh2o need not see it. Runs on the connection's loop. */
#ifndef TIERKV_FRONT_HTTP_H2O_REPEATED_FIELD_H
#define TIERKV_FRONT_HTTP_H2O_REPEATED_FIELD_H

#include "front/loop/loop.h"

/* Returns the length of the block without its last field if that is the remembered one, and else `n`. */
size_t repeated_field_find(const struct connection *connection, const uint8_t *block, size_t n);
/* Call this when libh2o has parsed the first `parsed` bytes without an error. Adds the remembered field to the
 * request if it was left out. Else remembers the last field, if it is of that kind. */
void repeated_field_settle(struct connection *connection, h2o_req_t *req, const uint8_t *block,
                           size_t n, size_t parsed);
void repeated_field_forget(struct connection *connection);

#endif
