/* Encodes the headers of each HTTP/2 response (HPACK, RFC 7541), in place of libh2o's own code.
 *
 * In HPACK, client and server keep the same dynamic table of earlier headers, so that a response
 * can refer to them. libh2o adds every header to that table, even revisions and lengths. It then
 * searches the whole table for each header of the next response, which takes a third of the time of
 * a GET. Here, only headers that repeat enter the table.
 *
 * libh2o also ignores that a client may keep a smaller table, or none. Such a client could not
 * decode the responses.
 *
 * Runs on the thread of the connection's event loop.
 */
#ifndef TIERKV_FRONT_HTTP_H2O_HPACK_ENCODER_H
#define TIERKV_FRONT_HTTP_H2O_HPACK_ENCODER_H

#define H2O_USE_LIBUV 0
#include <h2o.h>

#include <stdint.h>

/* Headers of every HTTP/1 and HTTP/2 response for which libh2o has no predefined name. */
enum hpack_field {
    HPACK_FIELD_TERM,
    HPACK_FIELD_LEADER,
    HPACK_FIELD_TYPE_OPTIONS,
    HPACK_FIELD_POLICY,
    HPACK_ENCODER_OWN_N
};
/* The names of the headers in enum hpack_field. Use these entries, because the encoder recognizes
 * a header by the address of its name. */
extern h2o_iovec_t hpack_field_names[HPACK_ENCODER_OWN_N];

#define HPACK_ENCODER_KEPT_N 10
/* A header with a longer value is not added to HPACK's dynamic table. */
#define HPACK_FIELD_BYTES_MAX 47

/* The encoder's model of the dynamic table that one connection's client keeps. Initialize it with
 * zeros. */
struct hpack_encoder {
    bool is_smaller;    /* The client's table is smaller than the default */
    uint32_t bytes_max; /* The table's size, if `is_smaller` */
    bool needs_size_update;
    /* The total entries and bytes added, including entries that a full table has since evicted. */
    uint64_t added_n, added_bytes;
    struct hpack_field_kept {
        bool is_added;
        /* The byte that refers to this table entry in HPACK; 0 if the header is not in the table,
         * or its index needs more than one byte. */
        uint8_t reference;
        unsigned char value_len;
        char value[HPACK_FIELD_BYTES_MAX];
        /* The values of `added_n` and `added_bytes` before this entry was added. */
        uint64_t earlier_n, earlier_bytes;
    } kept[HPACK_ENCODER_KEPT_N];
};

/* Records the table size that the client has announced. Only a reduction has an effect. */
void hpack_encoder_resize(struct hpack_encoder *fields, uint32_t bytes_max);

#define HPACK_ENCODER_BEGIN_BYTES_MAX 8
/* Begins a header block: writes HPACK's size update if the client's table has shrunk. `bytes_max`
 * is the size that the client now announces. Returns the number of bytes written, usually 0. */
size_t hpack_encoder_begin(struct hpack_encoder *fields, uint32_t bytes_max, uint8_t *out);

/* Whether libh2o calls this module's encoder instead of its own. guard_is_linked() includes this
 * check. */
bool hpack_encoder_is_linked(void);

#endif
