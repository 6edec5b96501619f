/* Reads and writes the wire format of Protocol Buffers, for the types that etcd uses: varints,
 * bytes and nested messages. Does no I/O. */
#ifndef TIERKV_API_ETCD_PROTO_H
#define TIERKV_API_ETCD_PROTO_H

#include "api/etcd/message.h"
#include "base/text.h"

/* The tag of a varint field, and of a length-delimited field, with the given field number. */
#define PROTO_NUMBER(field) ((unsigned)(field) << 3)
#define PROTO_BYTES(field)  ((unsigned)(field) << 3 | 2)

struct proto_field {
    unsigned tag;          /* The field number and the wire type, as in the macros above */
    uint64_t value;        /* The value of a varint field */
    struct kv_bytes bytes; /* The content of a length-delimited field; points into the message */
};

/* Reads the next field, and advances *message past it. Returns false at the end of the message, or
 * if it is malformed. In the second case message->n is not 0. */
bool proto_next(struct kv_bytes *message, struct proto_field *ret_field);
/* Reads the next varint of a packed list, and advances *bytes past it. Returns false at the end of
 * the list, or if it is malformed. In the second case bytes->n is not 0. */
bool proto_number_take(struct kv_bytes *bytes, uint64_t *ret_number);

/* Enough bytes for a tag and a varint. */
#define PROTO_NUMBER_BYTES 20

/* These two write a field at `to`, and return the position after it. They write nothing for a value
 * that is 0 or empty. */
char *proto_number_at(char *to, unsigned field, uint64_t value);
char *proto_bytes_at(char *to, unsigned field, struct kv_bytes bytes);
/* Writes the tag and the length that precede a nested message of n bytes. */
char *proto_head_at(char *to, unsigned field, size_t n);
/* These two return how many bytes proto_number_at() and proto_bytes_at() write. */
size_t proto_number_size(unsigned field, uint64_t value);
size_t proto_bytes_size(unsigned field, size_t n);

/* These two append a field to `text`. They omit a value that is 0, false or empty, which is the
 * default in protobuf. */
void proto_put_number(struct text *text, unsigned field, uint64_t value);
void proto_put_bytes(struct text *text, unsigned field, struct kv_bytes bytes);
/* proto_begin() and proto_end() enclose the fields of a nested message, which is written even if it
 * is empty. Pass the result of proto_begin() to proto_end(). */
size_t proto_begin(struct text *text, unsigned field);
void proto_end(struct text *text, size_t begin);

#endif
