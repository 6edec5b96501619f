/* See gzip.h. The formats are RFC 1951 and 1952. Each slice of a blob is compressed by itself and ends at a whole
 * byte. So no compressor's memory outlives a round, and slices can follow any other blocks. */
#include "front/http/gzip.h"

#include "base/bytes.h"
#include "front/http/preferences.h"
#include "front/http/respond.h"

#include <stdlib.h>
#define ZLIB_CONST
#include <zlib.h>

/* Takes about 2 ms. A round begins no further slice once it has compressed so much. */
#define SLICE_BYTES (128u << 10)
/* The empty block that ends a slice, at most. */
#define FLUSH_BYTES 16

#define STORED_HEAD_BYTES 5
#define STORED_BYTES_MAX  UINT16_MAX
#define TRAILER_BYTES     8

static const uint8_t file_head[] = {0x1f, 0x8b, Z_DEFLATED, 0, 0, 0, 0, 0, 0, 0xff};

/* In its request's pool. */
struct response {
    h2o_linklist_t link; /* In loop->compressing */
    h2o_req_t *req;
    struct blob *blob;
    h2o_iovec_t before, after;
    bool head;
};

/* ---- Compressing ---- */

static bool is_deflated(const struct blob *blob)
{
    return blob->deflated != NULL && blob->deflated->part == blob->n_parts;
}

/* False: out of memory. */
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

static bool deflated_begin(struct blob *blob)
{
    blob->deflated = calloc(1, sizeof(*blob->deflated));
    if (blob->deflated == NULL) {
        return false;
    }
    blob->deflated->account.budget = blob->budget;
    blob->deflated->blob = blob_new(&blob->deflated->account);
    return blob->deflated->blob != NULL;
}

/* Compresses the next slice, and returns its plain size. 0: there is no memory for it. */
static size_t slice_add(struct blob *blob)
{
    if (blob->deflated == NULL && !deflated_begin(blob)) {
        return 0;
    }
    struct blob_deflated *deflated = blob->deflated;
    const struct blob_part *part = &blob->parts[deflated->part];
    const char *bytes = part->bytes + deflated->part_done;
    const size_t left = part->n - deflated->part_done;
    const size_t n = left < SLICE_BYTES + SLICE_BYTES / 4 ? left : SLICE_BYTES;
    struct text out = {0};

    out.failed = !slice_deflate(bytes, n, &out);
    if (!blob_add(deflated->blob, &out)) {
        return 0;
    }
    deflated->crc = (uint32_t)crc32_z(deflated->crc, (const Bytef *)bytes, n);
    deflated->part += n == left;
    deflated->part_done = n == left ? 0 : deflated->part_done + n;
    if (is_deflated(blob)) {
        blob_complete(deflated->blob);
        account_settle(&deflated->account);
    }
    return n;
}

/* ---- Sending ---- */

/* Writes the text as an uncompressed block, and returns its end. */
static uint8_t *stored_write(uint8_t *out, h2o_iovec_t text, bool is_last)
{
    out[0] = is_last;
    little_endian_put(out + 1, text.len, 2);
    little_endian_put(out + 3, ~text.len, 2);
    if (text.len > 0) {
        memcpy(out + STORED_HEAD_BYTES, text.base, text.len);
    }
    return out + STORED_HEAD_BYTES + text.len;
}

static uLong crc_add(uLong crc, h2o_iovec_t text)
{
    return text.len > 0 ? crc32_z(crc, (const Bytef *)text.base, text.len) : crc;
}

static void deflated_send(const struct response *response, struct loop *loop)
{
    h2o_req_t *req = response->req;
    const struct blob *blob = response->blob;
    const size_t texts_bytes = response->before.len + response->after.len;
    const uLong crc = crc_add(
        crc32_combine(crc_add(0, response->before), blob->deflated->crc, (z_off_t)blob->bytes),
        response->after);
    uint8_t *before = h2o_mem_alloc_pool(&req->pool, sizeof(file_head) + 2 * STORED_HEAD_BYTES +
                                                         texts_bytes + TRAILER_BYTES);

    memcpy(before, file_head, sizeof(file_head));
    uint8_t *after = stored_write(before + sizeof(file_head), response->before, false);
    uint8_t *trailer = stored_write(after, response->after, true);
    little_endian_put(trailer, crc, 4);
    little_endian_put(trailer + 4, texts_bytes + blob->bytes, 4);
    respond_header(req, &H2O_TOKEN_CONTENT_ENCODING->buf, H2O_STRLIT("gzip"));
    respond_blob(req, loop, h2o_iovec_init(before, (size_t)(after - before)), blob->deflated->blob,
                 h2o_iovec_init(after, (size_t)(trailer + TRAILER_BYTES - after)), response->head);
}

/* ---- Waiting ---- */

/* Returns the response's reference. */
static struct blob *response_leave(struct response *response)
{
    if (!h2o_linklist_is_linked(&response->link)) {
        return NULL;
    }
    h2o_linklist_unlink(&response->link);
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
        deflated_send(&(struct response){{0}, req, blob, before, after, head}, loop);
    } else {
        struct response *response =
            h2o_mem_alloc_shared(&req->pool, sizeof(*response), response_disposed);
        *response = (struct response){
            {0}, req, blob_retain(blob), text_keep(req, before), text_keep(req, after), head};
        h2o_linklist_insert(&loop->compressing, &response->link);
    }
}

/* The others would only begin again, and fail again. A send may free other requests, which then leave the list. */
static void all_send_plain(struct loop *loop)
{
    while (gzip_is_due(loop)) {
        struct response *response =
            H2O_STRUCT_FROM_MEMBER(struct response, link, loop->compressing.next);
        struct blob *blob = response_leave(response);
        if (!is_deflated(blob)) {
            blob_deflated_drop(blob);
        }
        respond_blob(response->req, loop, response->before, blob, response->after, response->head);
        blob_release(blob);
    }
}

/* Responses take turns, so that a short list does not wait for the whole of a long one. */
void gzip_turn(struct loop *loop)
{
    for (size_t done_bytes = 0; gzip_is_due(loop);) {
        struct response *response =
            H2O_STRUCT_FROM_MEMBER(struct response, link, loop->compressing.next);
        if (!is_deflated(response->blob)) {
            if (done_bytes >= SLICE_BYTES) {
                return;
            }
            const size_t n = atomic_load(&loop->stopping) ? 0 : slice_add(response->blob);
            if (n == 0) {
                all_send_plain(loop);
                return;
            }
            done_bytes += n;
        }
        struct blob *blob = response_leave(response);
        if (is_deflated(blob)) {
            deflated_send(response, loop);
            blob_release(blob);
        } else {
            h2o_linklist_insert(&loop->compressing, &response->link);
        }
    }
}
