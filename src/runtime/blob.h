/* Encoded bytes that several responses share. They lie in parts, so that a large blob grows without
 * being copied. It counts in the budget once, until the last response has left. One thread writes it. Any thread
 * may use a complete one. */
#ifndef TIERKV_RUNTIME_BLOB_H
#define TIERKV_RUNTIME_BLOB_H

#include "base/text.h"
#include "runtime/budget.h"

#include <stdatomic.h>

/* A writer begins a new part at about this size. */
#define BLOB_PART_BYTES (128u << 10)

struct blob_part {
    char *bytes;
    size_t n; /* Not 0 */
};

struct blob {
    struct blob_part *parts;
    size_t n_parts;
    size_t bytes;                  /* Of all parts */
    bool has_secrets;              /* It is never compressed: its size could betray them */
    struct blob *_Atomic deflated; /* A reference, set once: see front/http/gzip.h. Or NULL */
    uint32_t plain_crc;            /* Of such a compressed form */
    uint64_t cache_hash;           /* By which a cache finds it */

    /* For blob.c */
    struct blob_part only; /* `parts`, while there is one */
    _Atomic size_t references;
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
/* Whether a parked blob may get a reference: it counts already, or the account could take as much. */
bool blob_has_room(const struct blob *blob, struct account *account);

/* ---- `blob` may be NULL ---- */

struct blob *blob_retain(struct blob *blob);
void blob_release(struct blob *blob);
/* For one cache, which counts the memory itself. A parked blob outlives its references, and counts in the budget only
 * while it has any. */
void blob_park(struct blob *blob);
void blob_unpark(struct blob *blob);
/* As the allocator has rounded it, without the compressed form. */
size_t blob_memory_bytes(const struct blob *blob);

#endif
