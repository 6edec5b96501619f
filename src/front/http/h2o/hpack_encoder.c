/* The HPACK encoder for HTTP/2 responses, which replaces libh2o's (hpack_encoder.h explains why).
 * Runs on the thread of the connection's event loop.
 *
 * The encoder never searches HPACK's dynamic table. For each of a few header names, it remembers
 * the last value, and how many entries and bytes were added to the table before that value. These
 * counts give the entry's index. The entry has been evicted once it and all later entries together
 * exceed the table's size.
 */
#include "front/http/h2o/hpack_encoder.h"

#include "base/bytes.h"
#include "document/json/text.h"
#include "front/http/connection.h"
#include "front/loop/loop.h"

#include <dlfcn.h>
#include <h2o/http2_internal.h>
#include <string.h>

/* For each representation of a header (RFC 7541, section 6): its leading bits, and how many bits of
 * the first byte are left for the integer. */
#define INDEXED          0x80
#define INDEXED_BITS     7
#define ADDED            0x40
#define ADDED_BITS       6
#define LITERAL          0x00
#define LITERAL_BITS     4
#define SIZE_UPDATE      0x20
#define SIZE_UPDATE_BITS 5

#define STATIC_STATUS       8
#define STATIC_N            61
#define TABLE_BYTES_DEFAULT 4096
#define ENTRY_BYTES         32 /* Size of a table entry without its name and value */

/* The most bytes that an encoded header needs beside its name and value: the first byte and three
 * integers. */
#define FIELD_BYTES_MAX (1 + 3 * 10)

static char term_name[] = "tierkv-term", leader_name[] = "tierkv-leader";
static char type_options_name[] = "x-content-type-options";
static char policy_name[] = "content-security-policy";
h2o_iovec_t hpack_field_names[HPACK_ENCODER_OWN_N] = {
    [HPACK_FIELD_TERM] = {term_name, sizeof(term_name) - 1},
    [HPACK_FIELD_LEADER] = {leader_name, sizeof(leader_name) - 1},
    [HPACK_FIELD_TYPE_OPTIONS] = {type_options_name, sizeof(type_options_name) - 1},
    [HPACK_FIELD_POLICY] = {policy_name, sizeof(policy_name) - 1},
};

/* ---- Tracking which headers are in the client's dynamic table ---- */

static uint32_t table_bytes_max(const struct hpack_encoder *fields)
{
    return fields->is_smaller ? fields->bytes_max : TABLE_BYTES_DEFAULT;
}

void hpack_encoder_resize(struct hpack_encoder *fields, uint32_t bytes_max)
{
    if (bytes_max < table_bytes_max(fields)) {
        *fields = (struct hpack_encoder){
            .is_smaller = true, .bytes_max = bytes_max, .needs_size_update = true};
    }
}

static bool is_in_table(const struct hpack_encoder *fields, const struct hpack_field_kept *kept)
{
    return kept->is_added && fields->added_bytes - kept->earlier_bytes <= table_bytes_max(fields);
}

/* The headers that may enter the dynamic table, as indexes into `kept`. The values of enum
 * hpack_field come first. */
enum {
    KEPT_CACHE_CONTROL = HPACK_ENCODER_OWN_N,
    KEPT_CONTENT_TYPE,
    KEPT_DATE,
    KEPT_SERVER,
    /* This header and the next enter the table only if two consecutive responses have the same
     * value. */
    KEPT_ETAG,
    KEPT_CONTENT_LENGTH,
    KEPT_N
};
static_assert(KEPT_N == HPACK_ENCODER_KEPT_N, "each has its place");

static struct hpack_field_kept *kept_find(struct hpack_encoder *fields, const h2o_iovec_t *name)
{
    if (name >= hpack_field_names && name < hpack_field_names + HPACK_ENCODER_OWN_N) {
        return &fields->kept[name - hpack_field_names];
    }
    if (name == &H2O_TOKEN_CACHE_CONTROL->buf) {
        return &fields->kept[KEPT_CACHE_CONTROL];
    }
    if (name == &H2O_TOKEN_ETAG->buf) {
        return &fields->kept[KEPT_ETAG];
    }
    return name == &H2O_TOKEN_CONTENT_TYPE->buf ? &fields->kept[KEPT_CONTENT_TYPE] : NULL;
}

static uint64_t index_of(const struct hpack_encoder *fields, const struct hpack_field_kept *kept)
{
    return STATIC_N + fields->added_n - kept->earlier_n;
}

/* Records the header's value in `kept`, and adds it to the dynamic table if it fits and is likely
 * to repeat. Returns whether it was added. An addition shifts all indexes, so the cached references
 * are updated. */
static bool table_add(struct hpack_encoder *fields, struct hpack_field_kept *kept,
                      const h2o_iovec_t *name, const h2o_iovec_t *value)
{
    const size_t bytes = ENTRY_BYTES + name->len + value->len;
    if (value->len > sizeof(kept->value) || bytes > table_bytes_max(fields)) {
        return false;
    }
    const bool is_due =
        kept < &fields->kept[KEPT_ETAG] ||
        (kept->value_len == value->len && memcmp(kept->value, value->base, value->len) == 0);
    kept->is_added = is_due;
    kept->reference = 0;
    kept->value_len = (unsigned char)value->len;
    memcpy(kept->value, value->base, value->len);
    if (!is_due) {
        return false;
    }
    kept->earlier_n = fields->added_n++;
    kept->earlier_bytes = fields->added_bytes;
    fields->added_bytes += bytes;
    for (struct hpack_field_kept *each = fields->kept; each < fields->kept + KEPT_N; each++) {
        const uint64_t index = index_of(fields, each);
        const bool is_short = is_in_table(fields, each) && index < (1U << INDEXED_BITS) - 1;
        each->reference = is_short ? (uint8_t)(INDEXED | index) : 0;
    }
    return true;
}

/* ---- Encoding headers, and wrapping them in frames ---- */

/* Writes an HPACK integer into the low `bits` bits of the byte `first` and, if needed, into further
 * bytes. Returns the end of the output. */
static uint8_t *number_write(uint8_t *out, uint8_t first, unsigned bits, uint64_t number)
{
    const uint8_t most = (uint8_t)((1U << bits) - 1);
    if (number < most) {
        *out++ = (uint8_t)(first | number);
        return out;
    }
    *out++ = first | most;
    return bytes_varint_put(out, number - most);
}

static uint8_t *text_write(uint8_t *out, const char *text, size_t n)
{
    out = number_write(out, 0, 7, n);
    memcpy(out, text, n);
    return out + n;
}

/* Encodes a header as a reference to the dynamic table, or else as a literal, and returns the end
 * of the output. `kept` is the state for this header name, or NULL if the name never enters the
 * table. */
static uint8_t *field_write_slow(struct hpack_encoder *fields, struct hpack_field_kept *kept,
                                 uint8_t *out, h2o_iovec_t *name, const h2o_iovec_t *value)
{
    if (kept != NULL && is_in_table(fields, kept) && kept->value_len == value->len &&
        memcmp(kept->value, value->base, value->len) == 0) {
        return number_write(out, INDEXED, INDEXED_BITS, index_of(fields, kept));
    }
    const size_t in_static_table =
        h2o_iovec_is_token(name)
            ? (size_t)container_of(name, h2o_token_t, buf)->http2_static_table_name_index
            : 0;
    if (kept != NULL && table_add(fields, kept, name, value)) {
        out = number_write(out, ADDED, ADDED_BITS, in_static_table);
    } else {
        out = number_write(out, LITERAL, LITERAL_BITS, in_static_table);
    }
    if (in_static_table == 0) {
        out = text_write(out, name->base, name->len);
    }
    return text_write(out, value->base, value->len);
}

/* Whether `a` and `b` have the same `n` bytes. For such short strings, a call of memcmp() would
 * cost more than the comparison. */
static inline bool is_same(const char *a, const char *b, size_t n)
{
    if (n >= 8) {
        for (size_t at = 0; at + 8 < n; at += 8) {
            if (memcmp(a + at, b + at, 8) != 0) {
                return false;
            }
        }
        return memcmp(a + n - 8, b + n - 8, 8) == 0;
    }
    if (n >= 4) {
        return memcmp(a, b, 4) == 0 && memcmp(a + n - 4, b + n - 4, 4) == 0;
    }
    return n == 0 || (a[0] == b[0] && a[n / 2] == b[n / 2] && a[n - 1] == b[n - 1]);
}

/* Encodes a header, and returns the end of the output. Most headers are the same as in the last
 * response, and take the fast path of one byte. */
__attribute__((always_inline)) static inline uint8_t *field_write(struct hpack_encoder *fields,
                                                                  struct hpack_field_kept *kept,
                                                                  uint8_t *out, h2o_iovec_t *name,
                                                                  const h2o_iovec_t *value)
{
    if (kept != NULL && kept->reference != 0 && kept->value_len == value->len &&
        is_same(kept->value, value->base, value->len)) {
        *out = kept->reference;
        return out + 1;
    }
    return field_write_slow(fields, kept, out, name, value);
}

static h2o_iovec_t decimal_of(uint64_t number, char digits[JSON_NUMBER_BYTES])
{
    return h2o_iovec_init(digits, (size_t)(json_number_write(digits, number) - digits));
}

static uint8_t *status_write(uint8_t *out, int status)
{
    static const int in_static_table[] = {200, 204, 206, 304, 400, 404, 500};
    for (size_t i = 0; i < sizeof(in_static_table) / sizeof(in_static_table[0]); i++) {
        if (in_static_table[i] == status) {
            return number_write(out, INDEXED, INDEXED_BITS, STATIC_STATUS + i);
        }
    }
    char digits[JSON_NUMBER_BYTES];
    const h2o_iovec_t text = decimal_of((uint64_t)status, digits);
    return text_write(number_write(out, LITERAL, LITERAL_BITS, STATIC_STATUS), text.base, text.len);
}

size_t hpack_encoder_begin(struct hpack_encoder *fields, uint32_t bytes_max, uint8_t *out)
{
    hpack_encoder_resize(fields, bytes_max);
    if (!fields->needs_size_update) {
        return 0;
    }
    fields->needs_size_update = false;
    /* First set the size to 0, which empties the client's table, because the size may briefly have
     * been smaller than it is now. */
    uint8_t *end = number_write(out, SIZE_UPDATE, SIZE_UPDATE_BITS, 0);
    return (size_t)(number_write(end, SIZE_UPDATE, SIZE_UPDATE_BITS, fields->bytes_max) - out);
}

/* Writes the frame headers of an encoded header block. The block begins at the offset `at`, after
 * room for one frame header. A block that is too long for one frame is split into CONTINUATION
 * frames. */
static void frames_finish(h2o_buffer_t **buffer, size_t at, uint32_t stream_id, size_t frame_bytes)
{
    const size_t bytes = (*buffer)->size - at - H2O_HTTP2_FRAME_HEADER_SIZE;
    if (bytes <= frame_bytes) {
        h2o_http2_encode_frame_header((uint8_t *)(*buffer)->bytes + at, bytes,
                                      H2O_HTTP2_FRAME_TYPE_HEADERS,
                                      H2O_HTTP2_FRAME_FLAG_END_HEADERS, (int32_t)stream_id);
        return;
    }
    const size_t last = (bytes - 1) / frame_bytes;
    h2o_buffer_reserve(buffer, last * H2O_HTTP2_FRAME_HEADER_SIZE);
    uint8_t *block = (uint8_t *)(*buffer)->bytes + at + H2O_HTTP2_FRAME_HEADER_SIZE;
    for (size_t i = last + 1; i-- > 0;) {
        const size_t n = i == last ? bytes - last * frame_bytes : frame_bytes;
        uint8_t *frame = block + i * (frame_bytes + H2O_HTTP2_FRAME_HEADER_SIZE);
        memmove(frame, block + i * frame_bytes, n);
        h2o_http2_encode_frame_header(
            frame - H2O_HTTP2_FRAME_HEADER_SIZE, n,
            i == 0 ? H2O_HTTP2_FRAME_TYPE_HEADERS : H2O_HTTP2_FRAME_TYPE_CONTINUATION,
            i == last ? H2O_HTTP2_FRAME_FLAG_END_HEADERS : 0, (int32_t)stream_id);
    }
    (*buffer)->size += last * H2O_HTTP2_FRAME_HEADER_SIZE;
}

static size_t block_bytes_max(const h2o_res_t *answer, const h2o_iovec_t *server_name)
{
    /* Four headers are added to those in `answer`: status, content length, date and server. */
    size_t bytes = HPACK_ENCODER_BEGIN_BYTES_MAX + 4 * FIELD_BYTES_MAX + H2O_TIMESTR_RFC1123_LEN +
                   server_name->len;
    for (size_t i = 0; i < answer->headers.size; i++) {
        const h2o_header_t *field = &answer->headers.entries[i];
        bytes += FIELD_BYTES_MAX + field->name->len + field->value.len;
    }
    return bytes;
}

/* Export the function below, so that it overrides libh2o's function of the same name. */
#pragma GCC visibility push(default)

void h2o_hpack_flatten_response(h2o_buffer_t **buf, h2o_hpack_header_table_t *header_table,
                                uint32_t stream_id, size_t max_frame_size, h2o_res_t *res,
                                h2o_timestamp_t *ts, const h2o_iovec_t *server_name,
                                size_t content_length)
{
    const h2o_http2_conn_t *http2 =
        container_of(header_table, h2o_http2_conn_t, _output_header_table);
    struct loop_connection *connection = http2->sock->on_close.data;
    struct hpack_encoder *fields = &http_of(connection)->answer_fields;
    h2o_iovec_t date = {ts->str->rfc1123, H2O_TIMESTR_RFC1123_LEN};
    const size_t at = (*buf)->size;

    h2o_buffer_reserve(buf, H2O_HTTP2_FRAME_HEADER_SIZE + block_bytes_max(res, server_name));
    uint8_t *out = (uint8_t *)(*buf)->bytes + at + H2O_HTTP2_FRAME_HEADER_SIZE;
    out += hpack_encoder_begin(fields, http2->peer_settings.header_table_size, out);
    out = status_write(out, res->status);
    out = field_write(fields, &fields->kept[KEPT_SERVER], out, &H2O_TOKEN_SERVER->buf, server_name);
    out = field_write(fields, &fields->kept[KEPT_DATE], out, &H2O_TOKEN_DATE->buf, &date);
    if (content_length != SIZE_MAX) {
        char digits[JSON_NUMBER_BYTES];
        const h2o_iovec_t length = decimal_of(content_length, digits);
        out = field_write(fields, &fields->kept[KEPT_CONTENT_LENGTH], out,
                          &H2O_TOKEN_CONTENT_LENGTH->buf, &length);
    }
    for (size_t i = 0; i < res->headers.size; i++) {
        h2o_header_t *field = &res->headers.entries[i];
        out = field_write(fields, kept_find(fields, field->name), out, field->name, &field->value);
    }
    (*buf)->size = (size_t)(out - (uint8_t *)(*buf)->bytes);
    frames_finish(buf, at, stream_id, max_frame_size);
}

#pragma GCC visibility pop

bool hpack_encoder_is_linked(void)
{
    return dlsym(RTLD_NEXT, "h2o_hpack_flatten_response") != NULL &&
           dlsym(RTLD_DEFAULT, "h2o_hpack_flatten_response") == (void *)h2o_hpack_flatten_response;
}
