/* Protocol buffers for tests: small requests, and the fields of answers. It shares no code with the server. */
#ifndef TIERKV_TESTS_PROTOBUF_H
#define TIERKV_TESTS_PROTOBUF_H

#include <stddef.h>
#include <stdint.h>

/* Begins as zeros. */
struct protobuf {
    char bytes[1024];
    size_t n;
};

void protobuf_add_number(struct protobuf *message, unsigned field, uint64_t number);
void protobuf_add_bytes(struct protobuf *message, unsigned field, const void *bytes, size_t n);

/* A whole message, or one of its fields. All zeros: there is none. */
struct field {
    const char *bytes;
    size_t n;
    uint64_t number;
};

/* `index` counts the fields with that number. Fails the test if the message is malformed. */
struct field protobuf_field(struct field message, unsigned field, size_t index);

#endif
