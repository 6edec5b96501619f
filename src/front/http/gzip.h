/* Sends large blobs with gzip to the clients that accept it. A blob is a reference-counted buffer
 * that several responses may send. Runs on the event loop's thread.
 *
 * A blob caches its compressed form, so responses that share the blob compress it only once. Each
 * response adds its own short prefix and suffix as uncompressed blocks. The loop compresses a
 * bounded amount in each iteration, and the responses wait meanwhile. If the memory budget has no
 * room, they are sent uncompressed.
 */
#ifndef TIERKV_FRONT_HTTP_GZIP_H
#define TIERKV_FRONT_HTTP_GZIP_H

#include "front/loop/loop.h"
#include "runtime/blob.h"

/* A blob below this size is sent uncompressed. */
#define GZIP_BYTES_MIN 4096

/* Sends a body made of `before`, `blob` and `after`, as respond_blob() does, but compressed if
 * possible. Adds the headers Vary and Content-Encoding as needed. The response may be sent in a
 * later iteration of the loop. It must have no ETag, because that would identify the uncompressed
 * bytes. */
void gzip_respond(h2o_req_t *req, struct loop *loop, h2o_iovec_t before, struct blob *blob,
                  h2o_iovec_t after, bool head);
/* Compresses a bounded amount, and sends the responses that are ready. The loop calls this in each
 * iteration. */
void gzip_turn(struct loop *loop);

/* Whether responses wait for compression, so that the loop's next iteration should not block. */
static inline bool gzip_is_due(const struct loop *loop)
{
    return loop->compressing.next != &loop->compressing;
}

#endif
