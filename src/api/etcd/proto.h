/* Protocol buffers: fields that are numbers, bytes or messages, as etcd's protocol has them. No I/O. */
#ifndef TIERKV_API_ETCD_PROTO_H
#define TIERKV_API_ETCD_PROTO_H

#include "api/etcd/message.h"
#include "base/text.h"

/* Field numbers with the type that the field has in the message. */
#define PROTO_NUMBER(field) ((unsigned)(field) << 3)
#define PROTO_BYTES(field)  ((unsigned)(field) << 3 | 2)

struct proto_field {
    unsigned tag;          /* One of these two, or that of a type that etcd does not use */
    uint64_t value;        /* Of a number */
    struct kv_bytes bytes; /* Borrowed from the message */
};

/* Takes the next field out of a message. False: the message has ended, or the rest cannot be read: then
 * message->n is not 0. */
bool proto_next(struct kv_bytes *message, struct proto_field *ret_field);
/* Takes the next number out of a packed list. False: as above. */
bool proto_number_take(struct kv_bytes *bytes, uint64_t *ret_number);

/* Room for one number with its field. */
#define PROTO_NUMBER_BYTES 20

/* These write a field at `to`, and return its end. They leave out what is 0 or empty. */
char *proto_number_at(char *to, unsigned field, uint64_t value);
char *proto_bytes_at(char *to, unsigned field, struct kv_bytes bytes);
/* Before an inner message of n bytes. */
char *proto_head_at(char *to, unsigned field, size_t n);
/* How many bytes the first two write. */
size_t proto_number_size(unsigned field, uint64_t value);
size_t proto_bytes_size(unsigned field, size_t n);

/* These append a field. They leave out what is 0, false or empty, as the receiver assumes that. */
void proto_put_number(struct text *text, unsigned field, uint64_t value);
void proto_put_bytes(struct text *text, unsigned field, struct kv_bytes bytes);
/* The fields between these two calls are those of an inner message, which is never left out. proto_end gets
 * what proto_begin has returned. */
size_t proto_begin(struct text *text, unsigned field);
void proto_end(struct text *text, size_t begin);

#endif
