/* Writes the header block of each HTTP/2 answer (HPACK, RFC 7541), in place of libh2o's own code.
 *
 * HPACK lets client and server keep the same table of earlier fields, so that an answer can refer
 * to them. libh2o adds every field to that table, even revisions and lengths. Then it searches the
 * whole table for each field of the next answer. That took a third of the time of a GET. Here only
 * fields that repeat go into the table.
 *
 * libh2o also ignores that a client may keep a smaller table, or none. Such a client could not read
 * its answers.
 *
 * Runs on the connection's loop.
 */
#ifndef TIERKV_FRONT_HTTP_H2O_ANSWER_FIELDS_H
#define TIERKV_FRONT_HTTP_H2O_ANSWER_FIELDS_H

#define H2O_USE_LIBUV 0
#include <h2o.h>

#include <stdbool.h>
#include <stdint.h>

/* Fields that libh2o does not know, and that stand in every answer over either version of HTTP. */
enum answer_field {
    ANSWER_FIELD_TERM,
    ANSWER_FIELD_LEADER,
    ANSWER_FIELD_TYPE_OPTIONS,
    ANSWER_FIELD_POLICY,
    ANSWER_FIELDS_OWN_N
};
/* Their names. A header is known by the address of its name. */
extern h2o_iovec_t answer_field_names[ANSWER_FIELDS_OWN_N];

#define ANSWER_FIELDS_KEPT_N   10
#define ANSWER_FIELD_BYTES_MAX 47 /* Longer values do not go into the table */

/* The table of one connection, as its client has it. All zeros at first. */
struct answer_fields {
    bool is_smaller;    /* The client's table is smaller than the default */
    uint32_t bytes_max; /* Its size, if it is smaller */
    bool is_to_be_told;
    uint64_t added_n, added_bytes; /* Since the start. A full table drops its oldest entries */
    struct answer_field_kept {
        bool is_added;
        uint8_t reference; /* The one byte that refers to it now; 0: there is none */
        unsigned char value_len;
        char value[ANSWER_FIELD_BYTES_MAX];
        uint64_t earlier_n, earlier_bytes; /* Total before this entry was added */
    } kept[ANSWER_FIELDS_KEPT_N];
};

/* The client's table has this size from now on. */
void answer_fields_resize(struct answer_fields *fields, uint32_t bytes_max);

#define ANSWER_FIELDS_BEGIN_BYTES_MAX 8
/* Writes what the next header block must begin with if the client's table has this size now.
 * Returns the number of bytes written, mostly 0. */
size_t answer_fields_begin(struct answer_fields *fields, uint32_t bytes_max, uint8_t *out);

/* See guard_is_linked(). */
bool answer_fields_is_linked(void);

#endif
