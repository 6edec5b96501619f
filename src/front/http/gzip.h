/* Sends large blobs with gzip to the clients that accept it. Runs on the loop's thread.
 *
 * A blob keeps its compressed form, so responses that share the blob share that, too. Each response puts its own
 * short texts around it, as uncompressed blocks. The loop compresses a bounded amount in each round, and the
 * responses wait meanwhile. If the memory budget has no room, they are sent plain. */
#ifndef TIERKV_FRONT_HTTP_GZIP_H
#define TIERKV_FRONT_HTTP_GZIP_H

#include "front/loop/loop.h"
#include "runtime/blob.h"

/* A smaller blob is sent plain. */
#define GZIP_BYTES_MIN 4096

/* As respond_blob(), and adds the headers Vary and Content-Encoding. The response may leave in a later round. It
 * must have no ETag, which would name other bytes. */
void gzip_respond(h2o_req_t *req, struct loop *loop, h2o_iovec_t before, struct blob *blob,
                  h2o_iovec_t after, bool head);
/* In each round: compresses, and sends the responses that are ready. */
void gzip_turn(struct loop *loop);

/* Whether the next round should not wait. */
static inline bool gzip_is_due(const struct loop *loop)
{
    return loop->compressing.next != &loop->compressing;
}

#endif
