/* Private helpers for reading leases and checking access to them. Used by lease.c, lease_list.c,
 * lease_permit.c, lock.c and txn.c. */
#ifndef TIERKV_CORE_KV_LEASE_LEASE_H
#define TIERKV_CORE_KV_LEASE_LEASE_H

#include "core/kv/kv.h"

/* The key of a lease's row in TIERS_SPACE_SYSTEM begins with one of these letters, followed by the
 * big-endian lease id. See state/machine/store.h. */
#define LEASE_ROW      'L'
#define LEASE_ROW_KEYS 'K' /* The row's value is a key attached to or locked by the lease */

/* The lease-related state of a call, allocated in call->arena. */
struct kv_leasing {
    /* State of lease_rows_read(). To receive the next row, `take` returns KV_STEP_AGAIN without
     * changing call->resume. */
    enum kv_step (*take)(struct kv_call *call, const struct tiers_row *row);
    kv_resume *taken;
    unsigned char from[REPLICA_LEASE_KEY_BYTES], to[REPLICA_LEASE_KEY_BYTES + 1];
    size_t capacity; /* Capacity of the result array: call->leases or call->lease.keys */

    /* Used by lease.c. */
    struct kv_grant grant;
    size_t keys_max;
    bool skips_hidden;

    /* Used by lease_list.c. */
    size_t at; /* Current index in call->leases */
    kv_resume *timed;

    /* Used by lease_permit.c. */
    struct kv_lease_use *use, *end, one;
    kv_resume *permitted;
    bool is_confirmed, renews;
    size_t n_keys; /* Number of the lease's keys checked so far */
    /* Version of the users and roles when the check of the lease's keys began. */
    uint64_t grants_version;
    bool reads_all;
};

/* Allocates call->leasing if it is still NULL. Returns false if out of memory. */
bool kv_leasing_open(struct kv_call *call);
/* Calls `take` for each row of the type `letter` that belongs to lease `id`, or to any lease if
 * `id` is 0. Then continues with `taken`. Sets call->revision to the revision of the first page. */
enum kv_step lease_rows_read(struct kv_call *call, char letter, uint64_t id, size_t first_page_rows,
                             enum kv_step (*take)(struct kv_call *, const struct tiers_row *),
                             kv_resume *taken);
/* Like lease_rows_read(), for all leases whose id is `id` or greater. */
enum kv_step lease_rows_read_from(struct kv_call *call, char letter, uint64_t id,
                                  enum kv_step (*take)(struct kv_call *, const struct tiers_row *),
                                  kv_resume *taken);
/* Returns the lease id of a LEASE_ROW or LEASE_ROW_KEYS row, or 0 if its key is too short. */
uint64_t lease_row_id(const struct tiers_row *row);
/* Decodes a LEASE_ROW into *lease, and copies its strings to call->work. Returns false if out of
 * memory. */
bool lease_row_keep(struct kv_call *call, const struct tiers_row *row, struct kv_lease *lease);
/* Fills in call->lease from this node's state, and continues with `then`. */
enum kv_step lease_find(struct kv_call *call, uint64_t id, kv_resume *then);
/* Returns the id for a new lease. A retry with the same request id gets the same lease id. */
uint64_t lease_id_choose(const struct kv_call *call);
/* Requires GRANTS_RIGHT_ADMIN if the lease serves as the timer of a health check. An ordinary lease
 * is protected by the rights on its keys, but a health check's lease has no keys, and its id can be
 * guessed. Returns false and sets call->error on a denial. */
bool lease_id_permit(struct kv_call *call, uint64_t id);
/* Checks that the caller may use the lease in each of the `n` entries of `uses`, and continues with
 * `then`. A denial is handled as in kv_lease_permit(). May reorder `uses`. */
enum kv_step lease_permit(struct kv_call *call, struct kv_lease_use *uses, size_t n,
                          kv_resume *then);

#endif
