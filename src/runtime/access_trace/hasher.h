/* Hashes keys with SipHash-2-4 and the node's secret. Without the secret nobody can tell the hash of a key,
 * nor whether the key is in the sample. One thread for each hasher. */
#ifndef TIERKV_RUNTIME_ACCESS_TRACE_HASHER_H
#define TIERKV_RUNTIME_ACCESS_TRACE_HASHER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct hasher;

struct hasher_secret {
    unsigned char bytes[16];
};

/* Two independent halves, so that the names in a sample are as well mixed as all names. */
struct key_hash {
    uint64_t name; /* Stands for the key in the trace */
    uint64_t lot;  /* Decides whether the key is in the sample; is never shown */
};

/* Reads the secret from its file, or makes both. 0, or -1 with one sentence. */
int hasher_secret_load(const char *path, struct hasher_secret *ret_secret, char *error_text,
                       size_t error_text_size);

/* NULL: memory is short, or OpenSSL offers no SipHash. */
struct hasher *hasher_new(const struct hasher_secret *secret);
/* `hasher` may be NULL. */
void hasher_free(struct hasher *hasher);
/* False: OpenSSL has failed. */
bool hasher_hash(struct hasher *hasher, const void *key, size_t key_len, struct key_hash *ret_hash);

#endif
