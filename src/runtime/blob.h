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

struct blob {
    struct blob_part *parts;
    size_t n_parts;
    size_t bytes; /* Of all parts */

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

#endif
