/* Hashes keys for the access trace, which records the requests for a sample of the keys. Uses
 * SipHash-2-4 with the node's secret. Without the secret nobody can tell the hash of a key, nor
 * whether the key is in the sample. Only one thread may use a hasher. */
#ifndef TIERKV_RUNTIME_ACCESS_TRACE_HASHER_H
#define TIERKV_RUNTIME_ACCESS_TRACE_HASHER_H

#include <stddef.h>
#include <stdint.h>

struct hasher;

struct hasher_secret {
    unsigned char bytes[16];
};

/* The two halves of a key's hash. They are independent, so sampling by `lot` leaves `name` evenly
 * distributed. */
struct access_key_hash {
    uint64_t name; /* Stands for the key in the trace */
    uint64_t lot;  /* Decides whether the key is in the sample; is never shown */
};

/* Reads the secret from its file, or creates a secret if the file is missing. Returns 0, or -1 with
 * a message in `error_text`. */
int hasher_secret_load(const char *path, struct hasher_secret *ret_secret, char *error_text,
                       size_t error_text_size);

/* Creates a hasher. Returns NULL if memory runs out, or OpenSSL offers no SipHash. */
struct hasher *hasher_new(const struct hasher_secret *secret);
/* Frees a hasher. NULL is ignored. */
void hasher_free(struct hasher *hasher);
/* Hashes a key. Returns false if OpenSSL fails. */
bool hasher_hash(struct hasher *hasher, const void *key, size_t key_len,
                 struct access_key_hash *ret_hash);

#endif
