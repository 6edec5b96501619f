/* Compresses the blobs of responses with gzip (RFC 1951 and 1952), without blocking the event loop
 * for long. A blob is a reference-counted buffer that several responses may send.
 *
 * - A response whose blob is not yet compressed waits in loop->compressing.
 * - Each iteration of the loop compresses about one slice (SLICE_BYTES) of a blob. Every slice is
 *   compressed on its own, and ends at a byte boundary. So no zlib state outlives an iteration, and
 *   slices can follow any other deflate blocks.
 * - The finished result is attached to the blob, for all responses that share the blob.
 * - Each response adds the gzip header, its own prefix and suffix as uncompressed blocks, and the
 *   trailer.
 *
 * If memory runs out or the server stops, all waiting responses are sent uncompressed.
 */
#include "front/http/gzip.h"

#include "base/bytes.h"
#include "front/http/preferences.h"
#include "front/http/respond.h"
#include "front/loop/range_cache.h"

#include <stdlib.h>
#define ZLIB_CONST
#include <zlib.h>

/* The input size of one slice, which takes about 2 ms to compress. An iteration of the loop begins
 * no further slice once it has compressed this many bytes. */
#define SLICE_BYTES (128u << 10)
/* Upper bound on the size of the empty deflate block that ends a slice. */
#define FLUSH_BYTES 16

#define STORED_HEAD_BYTES 5
#define STORED_BYTES_MAX  UINT16_MAX
#define TRAILER_BYTES     8

static const uint8_t file_head[] = {0x1f, 0x8b, Z_DEFLATED, 0, 0, 0, 0, 0, 0, 0xff};

/* The compression of one blob while it is in progress. The responses of one loop that send this
 * blob share the struct. */
struct deflation {
    size_t references;
    struct blob *blob;
    struct budget_account
        account;            /* Charges the output to the memory budget until it is complete */
    size_t part, part_done; /* The next slice begins in this part of the blob, at this offset */
};

/* A response that waits for its blob to be compressed. Allocated in the request's pool. */
struct response {
    h2o_linklist_t link; /* Link in loop->compressing */
    h2o_req_t *req;
    struct blob *blob;
    h2o_iovec_t before, after;
    bool head;
    struct deflation *deflation; /* NULL until compression begins */
};

/* ---- Compressing a blob slice by slice ---- */

static bool is_deflated(const struct blob *blob)
{
    return blob->deflated != NULL;
}

/* Compresses `n` bytes into `out`, as deflate blocks that end at a byte boundary. Returns false if
 * memory runs out. */
static bool slice_deflate(const char *bytes, size_t n, struct text *out)
{
    z_stream stream = {.next_in = (const Bytef *)bytes, .avail_in = (uInt)n};

    if (deflateInit2(&stream, Z_BEST_SPEED, Z_DEFLATED, -MAX_WBITS, 8, Z_DEFAULT_STRATEGY) !=
        Z_OK) {
        return false;
    }
    stream.avail_out = (uInt)deflateBound(&stream, n) + FLUSH_BYTES;
    stream.next_out = (Bytef *)text_room(out, stream.avail_out);
    const bool is_whole =
        stream.next_out != NULL && deflate(&stream, Z_SYNC_FLUSH) == Z_OK && stream.avail_out > 0;
    out->n = stream.total_out;
    deflateEnd(&stream);
    return is_whole;
}

/* Returns a reference to the compression of `blob` that another response has begun, or else begins
 * a new compression. Returns NULL if memory runs out. A blob of one slice is compressed all at
 * once, so no unfinished compression is searched for it. */
static struct deflation *deflation_join(const struct loop *loop, const struct blob *blob)
{
    for (h2o_linklist_t *link = loop->compressing.prev;
         (blob->n_parts > 1 || blob->bytes > SLICE_BYTES) && link != &loop->compressing;
         link = link->prev) {
        const struct response *other = container_of(link, struct response, link);
        if (other->blob == blob && other->deflation != NULL) {
            other->deflation->references++;
            return other->deflation;
        }
    }
    struct deflation *deflation = malloc(sizeof(*deflation));
    if (deflation != NULL) {
        *deflation = (struct deflation){.references = 1, .account.budget = blob->budget};
        deflation->blob = blob_new(&deflation->account);
    }
    return deflation;
}

/* Attaches the finished compressed form to `blob`, unless another loop has attached its own first.
 */
static void deflation_publish(struct loop *loop, struct deflation *deflation, struct blob *blob)
{
    struct blob *none = NULL;

    blob_complete(deflation->blob);
    if (atomic_compare_exchange_strong(&blob->deflated, &none, deflation->blob)) {
        deflation->blob = NULL;
        range_cache_deflated(loop->server->range_cache, blob);
    }
}

/* Compresses the next slice of the response's blob. Returns the slice's uncompressed size, or 0 if
 * memory runs out. */
static size_t slice_add(struct loop *loop, struct response *response)
{
    if (response->deflation == NULL) {
        response->deflation = deflation_join(loop, response->blob);
    }
    struct deflation *deflation = response->deflation;
    if (deflation == NULL || deflation->blob == NULL) {
        return 0;
    }
    const struct blob_part *part = &response->blob->parts[deflation->part];
    const char *bytes = part->bytes + deflation->part_done;
    const size_t left = part->n - deflation->part_done;
    const size_t n = left < SLICE_BYTES + SLICE_BYTES / 4 ? left : SLICE_BYTES;
    struct text out = {0};

    out.failed = !slice_deflate(bytes, n, &out);
    if (!blob_add(deflation->blob, &out)) {
        return 0;
    }
    deflation->blob->plain_crc =
        (uint32_t)crc32_z(deflation->blob->plain_crc, (const Bytef *)bytes, n);
    deflation->part += n == left;
    deflation->part_done = n == left ? 0 : deflation->part_done + n;
    if (deflation->part == response->blob->n_parts) {
        deflation_publish(loop, deflation, response->blob);
    }
    return n;
}

/* ---- Sending a compressed blob in the gzip format ---- */

/* Writes `text` to `out` as an uncompressed deflate block. Returns the end of that block. */
static uint8_t *stored_write(uint8_t *out, h2o_iovec_t text, bool is_last)
{
    out[0] = is_last;
    bytes_little_endian_put(out + 1, text.len, 2);
    bytes_little_endian_put(out + 3, ~text.len, 2);
    if (text.len > 0) {
        memcpy(out + STORED_HEAD_BYTES, text.base, text.len);
    }
    return out + STORED_HEAD_BYTES + text.len;
}

static uLong crc_add(uLong crc, h2o_iovec_t text)
{
    return text.len > 0 ? crc32_z(crc, (const Bytef *)text.base, text.len) : crc;
}

/* Sends a response whose blob is compressed: the gzip header, `before`, the compressed blob,
 * `after`, and the trailer with the CRC and size of the whole uncompressed body. */
static void deflated_send(const struct response *response, struct loop *loop)
{
    h2o_req_t *req = response->req;
    const struct blob *blob = response->blob;
    struct blob *deflated = blob->deflated;
    const size_t texts_bytes = response->before.len + response->after.len;
    const uLong crc = crc_add(
        crc32_combine(crc_add(0, response->before), deflated->plain_crc, (z_off_t)blob->bytes),
        response->after);
    uint8_t *before = h2o_mem_alloc_pool(&req->pool, sizeof(file_head) + 2 * STORED_HEAD_BYTES +
                                                         texts_bytes + TRAILER_BYTES);

    memcpy(before, file_head, sizeof(file_head));
    uint8_t *after = stored_write(before + sizeof(file_head), response->before, false);
    uint8_t *trailer = stored_write(after, response->after, true);
    bytes_little_endian_put(trailer, crc, 4);
    bytes_little_endian_put(trailer + 4, texts_bytes + blob->bytes, 4);
    respond_header(req, &H2O_TOKEN_CONTENT_ENCODING->buf, H2O_STRLIT("gzip"));
    respond_blob(req, loop, h2o_iovec_init(before, (size_t)(after - before)), deflated,
                 h2o_iovec_init(after, (size_t)(trailer + TRAILER_BYTES - after)), response->head);
}

/* ---- The queue of responses that wait for their blob to be compressed ---- */

/* Removes the response from the waiting list. Returns its reference to the blob, which the caller
 * must release, or NULL if the response was not in the list. */
static struct blob *response_leave(struct response *response)
{
    if (!h2o_linklist_is_linked(&response->link)) {
        return NULL;
    }
    h2o_linklist_unlink(&response->link);
    if (response->deflation != NULL && --response->deflation->references == 0) {
        blob_release(response->deflation->blob);
        budget_account_settle(&response->deflation->account);
        free(response->deflation);
    }
    return response->blob;
}

static void response_disposed(void *pointer)
{
    blob_release(response_leave(pointer));
}

static h2o_iovec_t text_keep(h2o_req_t *req, h2o_iovec_t text)
{
    return h2o_strdup(&req->pool, text.len > 0 ? text.base : "", text.len);
}

void gzip_respond(h2o_req_t *req, struct loop *loop, h2o_iovec_t before, struct blob *blob,
                  h2o_iovec_t after, bool head)
{
    const bool may = blob->bytes >= GZIP_BYTES_MIN && !blob->has_secrets &&
                     before.len + after.len <= STORED_BYTES_MAX;

    if (may) {
        respond_header(req, &H2O_TOKEN_VARY->buf, H2O_STRLIT("accept-encoding"));
    }
    if (!may || !preferences_accept_gzip(req)) {
        respond_blob(req, loop, before, blob, after, head);
    } else if (is_deflated(blob)) {
        deflated_send(&(struct response){{0}, req, blob, before, after, head, NULL}, loop);
    } else {
        struct response *response =
            h2o_mem_alloc_shared(&req->pool, sizeof(*response), response_disposed);
        *response = (struct response){
            {0}, req, blob_retain(blob), text_keep(req, before), text_keep(req, after), head, NULL};
        h2o_linklist_insert(&loop->compressing, &response->link);
    }
}

/* Sends all waiting responses uncompressed. After one compression has failed, the others would only
 * start over and fail too. Sending may free other requests, which then leave the list. */
static void all_send_plain(struct loop *loop)
{
    while (gzip_is_due(loop)) {
        struct response *response = container_of(loop->compressing.next, struct response, link);
        struct blob *blob = response_leave(response);
        respond_blob(response->req, loop, response->before, blob, response->after, response->head);
        blob_release(blob);
    }
}

/* Compresses the waiting responses round-robin, slice by slice, so that a small response does not
 * wait for the whole of a large one. */
void gzip_turn(struct loop *loop)
{
    for (size_t done_bytes = 0; gzip_is_due(loop);) {
        struct response *response = container_of(loop->compressing.next, struct response, link);
        if (!is_deflated(response->blob)) {
            if (done_bytes >= SLICE_BYTES) {
                return;
            }
            size_t n = 0;
            if (!atomic_load(&loop->stopping)) {
                n = slice_add(loop, response);
            }
            if (n == 0) {
                all_send_plain(loop);
                return;
            }
            done_bytes += n;
        }
        if (is_deflated(response->blob)) {
            struct blob *blob = response_leave(response);
            deflated_send(response, loop);
            blob_release(blob);
        } else {
            h2o_linklist_unlink(&response->link);
            h2o_linklist_insert(&loop->compressing, &response->link);
        }
    }
}
