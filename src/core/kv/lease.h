/* What lease.c, lease_list.c, lease_permit.c, lock.c and txn.c share. */
#ifndef TIERKV_CORE_KV_LEASE_H
#define TIERKV_CORE_KV_LEASE_H

#include "core/kv/kv.h"

/* Rows in TIERS_SPACE_SYSTEM begin with a letter and the lease's id, big-endian: see state/machine/store.h. */
#define LEASE_ROW      'L'
#define LEASE_ROW_KEYS 'K' /* Its value is a key that the lease has or holds */

/* In call->arena. */
struct leasing {
    /* The reading of rows. `take` returns KV_STEP_AGAIN and leaves call->resume alone to get the next one */
    enum kv_step (*take)(struct kv_call *call, const struct tiers_row *row);
    kv_resume *taken;
    unsigned char from[REPLICA_LEASE_KEY_BYTES], to[REPLICA_LEASE_KEY_BYTES + 1];
    size_t capacity; /* Of the array that is filled */

    /* lease.c */
    struct kv_grant grant;
    size_t keys_max;
    bool skips_hidden;

    /* lease_list.c */
    size_t at; /* In call->leases */
    kv_resume *timed;

    /* lease_permit.c */
    struct kv_lease_use *use, *end, one;
    kv_resume *permitted;
    bool is_confirmed, renews;
    size_t n_keys;           /* That were checked */
    uint64_t grants_version; /* Before that */
    bool reads_all;
};

/* Sets call->leasing. False: out of memory. */
bool leasing_open(struct kv_call *call);
/* Gives `take` the rows of that letter: those of one lease, or with id 0 of all. Then goes on with `taken`.
 * call->revision is that of the first page. */
enum kv_step lease_rows_read(struct kv_call *call, char letter, uint64_t id, size_t first_page_rows,
                             enum kv_step (*take)(struct kv_call *, const struct tiers_row *),
                             kv_resume *taken);
/* The same for all leases from that id on. */
enum kv_step lease_rows_read_from(struct kv_call *call, char letter, uint64_t id,
                                  enum kv_step (*take)(struct kv_call *, const struct tiers_row *),
                                  kv_resume *taken);
/* Of a row of either letter. */
uint64_t lease_row_id(const struct tiers_row *row);
/* Reads a LEASE_ROW, with its text in call->work. False: there is no room. */
bool lease_row_keep(struct kv_call *call, const struct tiers_row *row, struct kv_lease *lease);
/* Fills in call->lease from this node's state, and goes on with `then`. */
enum kv_step lease_find(struct kv_call *call, uint64_t id, kv_resume *then);
/* The id for a new lease. A repeated request gets the same. */
uint64_t lease_id_choose(const struct kv_call *call);
/* The timer of a service's check has no keys, and its id can be guessed. False: see kv_permit(). */
bool lease_id_permit(struct kv_call *call, uint64_t id);
/* As kv_lease_permit(), and goes on with `then`. */
enum kv_step lease_permit(struct kv_call *call, struct kv_lease_use *uses, size_t n,
                          kv_resume *then);

#endif
