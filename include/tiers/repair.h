/* Repair of damaged values, for a program that has other copies of the state.
 *
 * A value is *damaged* if the index knows its key, revision and digest, but its bytes do not fit
 * that digest or cannot be read. The engine lists such values, whatever finds them: a read, the
 * background check of the files, a move between tiers or a checkpoint. The program takes them from
 * the list one by one, and makes an *attempt* to get their bytes. The engine checks these against
 * the digest, and writes them to the warm tier. Position and state hash stay as they are.
 *
 * After an attempt that fails, the value is *lost*: reads of its key fail at once.
 * tiers_repair_take offers the value again after a second; each further failure doubles that delay,
 * up to a minute. The value leaves the list when its key is overwritten or deleted.
 *
 * After an attempt that is postponed, the value *waits*: a holder of a copy has not answered. Its
 * reads fail in the same way, but it does not count as lost, and is offered again within a few
 * seconds.
 *
 * With tiers_options.repairs, a cold segment that is missing or short counts as damage of its
 * values. tiers_open still refuses a cold directory that has none of its segments.
 *
 * The list lies in memory, and has up to TIERS_DAMAGED_MAX values. The engine finds further ones
 * again once there is room. Any thread may call these functions, and none waits for a disk, unless
 * a comment says otherwise. */
#ifndef TIERS_REPAIR_H
#define TIERS_REPAIR_H

#include "tiers/tiers.h"

#ifdef __cplusplus
extern "C" {
#endif

#define TIERS_DAMAGED_MAX   4096
#define TIERS_AWAITED_BYTES 128

/* Identifies a damaged version of a key. A copy is good if its record has this digest. */
struct tiers_damaged {
    enum tiers_space space;
    /* Set by tiers_repair_take if an earlier attempt did not succeed. No reader waits for such an
     * attempt, because reads of the key fail at once. */
    bool is_retry;
    uint32_t value_len;
    uint64_t revision;
    uint64_t digest;
    size_t key_len;
    unsigned char key[TIERS_LONG_KEY_BYTES_MAX];
};

/* Tells the engine that the caller makes the repair attempts from now on. `found` is called when
 * there is a new damaged value, or when the index turns out to be damaged. It runs on the thread
 * that found the damage, and must neither block nor call the engine. A previously set callback does
 * not run after this call.
 *
 * If `found` is NULL, nobody makes attempts: those under way fail, and every damaged value is lost
 * at once. This is the default without tiers_options.repairs.
 */
void tiers_repair_attend(struct tiers *tiers, void (*found)(void *context), void *context);

/* Takes a damaged value from the list, and begins an attempt to repair it. Values that a reader
 * waits for come first. The caller must end the attempt with tiers_repair_put, tiers_repair_fail or
 * tiers_repair_postpone.
 *
 * Returns TIERS_NOT_FOUND if no attempt is due. Lost values become due without a call of `found`,
 * so also poll about ten times a second.
 *
 * As its last step, an attempt should read this engine's own copy: memory may have it, or the disk
 * may be able to read it now.
 */
TIERS_NODISCARD int tiers_repair_take(struct tiers *tiers, struct tiers_damaged *ret_damaged);
/* Like tiers_repair_take, but takes only a value that a reader waits for. */
TIERS_NODISCARD int tiers_repair_take_awaited(struct tiers *tiers,
                                              struct tiers_damaged *ret_damaged);
/* Returns true if a reader waits for this attempt. A reader may start waiting after the attempt has
 * begun. */
bool tiers_repair_is_awaited(struct tiers *tiers, const struct tiers_damaged *damaged);
/* Supplies the bytes of a damaged value, which are copied. On success it returns 0, the attempt
 * ends, and readers get the value at once. Returns TIERS_CORRUPT if the value does not match the
 * digest, or TIERS_NO_MEMORY. After either error the attempt stays open. */
TIERS_NODISCARD int tiers_repair_put(struct tiers *tiers, const struct tiers_damaged *damaged,
                                     const void *value, size_t value_len);
void tiers_repair_fail(struct tiers *tiers, const struct tiers_damaged *damaged);
/* Ends an attempt as postponed. `awaited` names the holders of a copy who have not answered, and is
 * copied. A value that is already lost stays lost. */
void tiers_repair_postpone(struct tiers *tiers, const struct tiers_damaged *damaged,
                           const char *awaited);

/* Returns the number of values whose repair is postponed. `ret_awaited`, unless NULL, gets the
 * `awaited` text of the first such value, or "". */
size_t tiers_repair_waiting(const struct tiers *tiers, char ret_awaited[TIERS_AWAITED_BYTES]);
/* Copies the first lost values, at most `n_max`, and returns their number. tiers_stats counts all
 * of them. */
size_t tiers_repair_lost(struct tiers *tiers, struct tiers_damaged *ret_lost, size_t n_max);

/* Returns true if the key index itself is damaged. The only remedies are a new copy of the state,
 * or a salvage, which rebuilds the index and gives up the unreadable keys (tiers/salvage.h).
 *
 * With tiers_options.repairs the engine keeps running although blocks or entries of the index fail
 * their checks. It still opens, serves the other keys, writes changes to disk, moves values to the
 * cold tier, and compacts the newer parts of the index. Requests to erase old versions
 * (tiers/purge.h) wait. Other kinds of damage stop the engine when its background work meets them.
 *
 * The damage *hides* the keys that it makes unreadable. A change of a hidden key fails when it is
 * applied or flushed, unless tiers_index_allow_overwrites allows it.
 */
bool tiers_index_is_damaged(const struct tiers *tiers);
/* Allows a put or a delete of a user key that damage in the index hides. This is meant for a
 * program without other copies of the state. A put creates the key anew, with version 2, because
 * version 1 would claim that the key was absent. The state hash still includes the hidden version,
 * so the index counts as damaged until a salvage.
 *
 * While overwrites are allowed, the index also stores its system keys and compression dictionaries
 * twice, and reads the copy that is intact. */
void tiers_index_allow_overwrites(struct tiers *tiers, bool are_allowed);

/* Begins an atomic group of changes like tiers_apply_begin, but without advancing the log index.
 * Use it for the first changes after tiers_salvage (tiers/salvage.h) has given up the unreadable
 * keys. The group becomes durable no later than the next group. */
void tiers_amend_begin(struct tiers *tiers);

/* Makes a user key unreadable, as damage would. Use it if the key must change, but its new content
 * cannot be determined. The callback of tiers_apply_observe gets a tombstone for which
 * tiers_record_is_hidden is true.
 *
 * Call this only between tiers_apply_begin and tiers_apply_end, on that thread, and only with
 * tiers_index_allow_overwrites. Returns the same errors as tiers_delete.
 */
TIERS_NODISCARD int tiers_hide(struct tiers *tiers, const void *key, size_t key_len,
                               uint64_t revision);

static inline bool tiers_record_is_hidden(const struct tiers_record *record)
{
    return record->tombstone && tiers_record_meta(record)->flags != 0;
}

/* Like tiers_scan_keys for user keys, but skips damaged parts of the index. May show an outdated
 * version of a key that the damage hides. */
TIERS_NODISCARD int tiers_scan_readable(struct tiers *tiers, const void *from, size_t from_len,
                                        const void *to, size_t to_len,
                                        int (*visit)(void *context, const struct tiers_row *row),
                                        void *context);

#define TIERS_HIDDEN_MAX       16
#define TIERS_HIDDEN_KEY_BYTES 256

/* A user key, or a range of them, that damage in the index may hide. Keys longer than
 * TIERS_HIDDEN_KEY_BYTES are truncated. */
struct tiers_hidden {
    bool is_range;              /* True: the range (after, last]. False: only the key `last` */
    size_t after_len, last_len; /* A length of 0 means that this side has no bound */
    unsigned char after[TIERS_HIDDEN_KEY_BYTES], last[TIERS_HIDDEN_KEY_BYTES];
};

/* Copies up to TIERS_HIDDEN_MAX keys and ranges that damage in the index may hide, and
 * returns their number. They are found by the scrubber, the engine's background check of its files,
 * which speeds up once the index is known to be damaged. */
size_t tiers_index_hidden(struct tiers *tiers, struct tiers_hidden ret_hidden[TIERS_HIDDEN_MAX]);
/* Whether damage in the index hides the user key `from`, or one of the next `keys_max` keys before
 * `to`. An empty `to` is no bound. It waits for the SSD, so ask only if the index is damaged. */
bool tiers_index_hides(struct tiers *tiers, const void *from, size_t from_len, const void *to,
                       size_t to_len, size_t keys_max);

/* Makes this reader's key reads and range reads wait for the repair attempt when they meet a
 * damaged value, as they would wait for the cold disk. They get TIERS_CORRUPT only if the value is
 * lost, or its repair is postponed. tiers_reader_get_wait and tiers_reader_peek_durable never wait
 * for a repair.
 *
 * Call this on the reader's thread. Do not call it for the reader that looks for good copies.
 */
void tiers_reader_await_repairs(struct tiers_reader *reader);

#ifdef __cplusplus
}
#endif

#endif
