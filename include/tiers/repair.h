/* Repair of damaged values, for a program that has other copies of the state.
 *
 * A value is *damaged* if the index knows its key, revision and digest, but its bytes do not fit that digest or
 * cannot be read. The engine lists such values, whoever finds them: a read, the scrubber, a move or a checkpoint.
 * The program takes them from the list one by one, and makes an *attempt* to get their bytes. The engine checks
 * these against the digest, and writes them to the warm tier. Position and state hash stay as they are.
 *
 * After an attempt that fails, the value is *lost*: reads of its key fail at once. It is offered again after a
 * second, then after twice as long, up to a minute. It leaves the list when its key is overwritten or deleted.
 *
 * After an attempt that is postponed, the value *waits*: a holder of a copy has not answered. Its reads fail in the
 * same way, but it does not count as lost, and is offered again within a few seconds.
 *
 * With tiers_options.repairs, a cold segment that is missing or short counts as damage of its values. tiers_open
 * still refuses a cold directory that has none of its segments.
 *
 * The list lies in memory, and has up to TIERS_DAMAGED_MAX values. The engine finds further ones again once
 * there is room. Any thread may call these functions, and none waits for a disk, unless a comment says otherwise. */
#ifndef TIERS_REPAIR_H
#define TIERS_REPAIR_H

#include "tiers/tiers.h"

#ifdef __cplusplus
extern "C" {
#endif

#define TIERS_DAMAGED_MAX   4096
#define TIERS_AWAITED_BYTES 128

/* One version of one key. A copy is good if its record has this digest. */
struct tiers_damaged {
    enum tiers_space space;
    bool is_retry; /* From tiers_repair_take: an attempt has failed, so no reader waits */
    uint32_t value_len;
    uint64_t revision;
    uint64_t digest;
    size_t key_len;
    unsigned char key[TIERS_LONG_KEY_BYTES_MAX];
};

/* From now on the caller makes the attempts. `found` runs on the finder's thread when there is a new damaged value,
 * or when the index turns out to be damaged. It must neither block nor call the engine.
 *
 * NULL, which is the default without tiers_options.repairs: nobody makes attempts. Those under way fail, and every damaged value is lost at
 * once. An earlier `found` does not run after the call. */
void tiers_repair_attend(struct tiers *tiers, void (*found)(void *context), void *context);

/* Begins an attempt, first for the values that a reader waits for. The caller must end it with tiers_repair_put,
 * tiers_repair_fail or tiers_repair_postpone. TIERS_NOT_FOUND: none is due. Lost values become due without a call of
 * `found`, so ask about ten times a second, too.
 *
 * An attempt should end with a read of this engine's own copy: memory may have it, or the disk may read it now. */
int tiers_repair_take(struct tiers *tiers, struct tiers_damaged *ret_damaged);
/* The same, but only for a value that a reader waits for. */
int tiers_repair_take_awaited(struct tiers *tiers, struct tiers_damaged *ret_damaged);
/* Whether a reader waits for this attempt. One may come after the attempt has begun. */
bool tiers_repair_is_awaited(struct tiers *tiers, const struct tiers_damaged *damaged);
/* Copies the value. 0: the attempt has ended, and readers get the value at once. TIERS_CORRUPT: it does not fit
 * the digest. TIERS_NO_MEMORY. After both the attempt goes on. */
int tiers_repair_put(struct tiers *tiers, const struct tiers_damaged *damaged, const void *value,
                     size_t value_len);
void tiers_repair_fail(struct tiers *tiers, const struct tiers_damaged *damaged);
/* `awaited` names those who have not answered, and is copied. A lost value stays lost. */
void tiers_repair_postpone(struct tiers *tiers, const struct tiers_damaged *damaged,
                           const char *awaited);

/* The number of values that wait. `ret_awaited`, unless NULL, gets whom the first one waits for, or "". */
size_t tiers_repair_waiting(const struct tiers *tiers, char ret_awaited[TIERS_AWAITED_BYTES]);
/* Copies the first lost values, at most `n_max`, and returns their number. tiers_stats counts all of them. */
size_t tiers_repair_lost(struct tiers *tiers, struct tiers_damaged *ret_lost, size_t n_max);

/* Whether the index itself is damaged. Only a new state mends that, or tiers/salvage.h.
 *
 * With tiers_options.repairs the engine *endures* blocks and items that fail their checks. It opens, serves the other
 * keys, flushes, demotes, and merges newer runs. Purges wait. A change of a key that the damage hides fails its group
 * or its flush, unless it is allowed below. Other damage stops the engine when the mover meets it. */
bool tiers_index_is_damaged(const struct tiers *tiers);
/* For a program without other copies: a put or a delete of a user key then succeeds although damage hides the key. A put
 * creates it anew, with version 2. The state hash still includes the hidden version, so the index counts as damaged until a salvage.
 * Such an index also stores its system keys and dictionaries twice, and reads the copy that is intact. */
void tiers_index_allow_overwrites(struct tiers *tiers, bool are_allowed);

/* As tiers_apply_begin, for the first group on a salvaged state: the index stays. The group is durable no later than the
 * next one. */
void tiers_amend_begin(struct tiers *tiers);

/* The applier, in a group, where overwrites are allowed. Hides a user key as damage would, for a change whose result is
 * unknown. Observers get a tombstone for which tiers_record_is_hidden holds. Errors as for tiers_delete. */
int tiers_hide(struct tiers *tiers, const void *key, size_t key_len, uint64_t revision);

static inline bool tiers_record_is_hidden(const struct tiers_record *record)
{
    return record->tombstone && tiers_record_meta(record)->flags != 0;
}

/* As tiers_scan_keys for user keys, but it passes damage. It may show an outdated version of a hidden key. */
int tiers_scan_readable(struct tiers *tiers, const void *from, size_t from_len, const void *to,
                        size_t to_len, int (*visit)(void *context, const struct tiers_row *row),
                        void *context);

#define TIERS_HIDDEN_MAX       16
#define TIERS_HIDDEN_KEY_BYTES 256

/* User keys that damage in the index may hide. Longer keys are cut. */
struct tiers_hidden {
    bool is_range;              /* Else only `last` */
    size_t after_len, last_len; /* 0: no bound */
    unsigned char after[TIERS_HIDDEN_KEY_BYTES], last[TIERS_HIDDEN_KEY_BYTES];
};

/* Copies the first places that the scrubber has found, and returns their number. It hurries once the index is damaged. */
size_t tiers_index_hidden(struct tiers *tiers, struct tiers_hidden ret_hidden[TIERS_HIDDEN_MAX]);
/* Whether damage in the index hides the user key `from`, or one of the next `keys_max` keys before `to`. An empty `to`
 * is no bound. It waits for the SSD, so ask only if the index is damaged. */
bool tiers_index_hides(struct tiers *tiers, const void *from, size_t from_len, const void *to,
                       size_t to_len, size_t keys_max);

/* On the reader's thread. From now on its reads and pages that meet a damaged value wait for the attempt, as they
 * would for the cold disk. They get TIERS_CORRUPT only if the value is lost or waits. tiers_reader_get_wait and
 * tiers_reader_peek_durable never wait. Do not call it for the reader that looks for good copies. */
void tiers_reader_await_repairs(struct tiers_reader *reader);

#ifdef __cplusplus
}
#endif

#endif
