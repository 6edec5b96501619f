/* Encoded bytes that several responses share. They lie in parts, so that a large blob grows without
 * being copied. It counts in the budget once, until the last response has left. One thread. */
#ifndef TIERKV_RUNTIME_BLOB_H
#define TIERKV_RUNTIME_BLOB_H

#include "base/text.h"
#include "runtime/budget.h"

/* A writer begins a new part at about this size. */
#define BLOB_PART_BYTES (128u << 10)

struct blob_part {
    char *bytes;
    size_t n; /* Not 0 */
};

/* A blob's bytes as blocks of deflate, as far as they are made: see front/http/gzip.h. */
struct blob_deflated {
    struct blob *blob;
    struct account account; /* Of that blob, until it is complete */
    size_t part, part_done; /* Where the next block begins */
    uint32_t crc;           /* Of the bytes before */
};

struct blob {
    struct blob_part *parts;
    size_t n_parts;
    size_t bytes;                   /* Of all parts */
    bool has_secrets;               /* It is never compressed: its size could betray them */
    struct blob_deflated *deflated; /* From malloc, and freed with the blob; or NULL */

    /* For blob.c */
    struct blob_part only; /* `parts`, while there is one */
    size_t references;
    struct account *account; /* NULL: it is complete */
    struct budget *budget;
};

/* Empty, with one reference. It counts in the account until it is complete. NULL: out of memory. */
struct blob *blob_new(struct account *account);
/* Moves the text into a new part, and leaves it as zeros. False: the text had failed, or the account has
 * no room. */
bool blob_add(struct blob *blob, struct text *text);
/* Nothing more is added. From now on it may be shared, and may outlive the account. */
void blob_complete(struct blob *blob);
struct blob *blob_retain(struct blob *blob);
/* `blob` may be NULL. */
void blob_release(struct blob *blob);
void blob_deflated_drop(struct blob *blob);

#endif
