/* libtiers: an embeddable key-value engine that splits its data over three media.
 *
 *   hot    memory         values that are read often, and every write that is not yet flushed
 *   warm   LMDB on SSD    every key with its metadata, and its value or a pointer into cold
 *   cold   files on HDD   values that are seldom read, in append-only segments
 *
 * Writing. The engine has no log of its own. One thread, the applier, hands over the changes of a
 * replicated or local log, in log order. All changes of one log entry form a group, under the index
 * of that entry. Readers see a change at once. It becomes durable later, together with the rest of
 * its group. After a crash the engine is at the end of some earlier group: tiers_position_durable
 * says which. The caller then replays the log from there.
 *
 * Reading. Each reading thread has a tiers_reader. A read that memory can answer returns at once; a
 * slower one completes later, through a callback.
 *
 * Threads. Only one thread at a time may call the functions under "applier functions". Each
 * tiers_reader belongs to one thread. Any thread may call everything else. The engine has
 * background threads of its own, which move data and observe the load. A callback runs on a
 * caller's thread only where its description says so.
 *
 * Errors. Functions return 0 or a negative TIERS_ code. On failure they leave their ret_ parameters
 * unchanged. The library never prints; it reports events through tiers_options.
 */
#ifndef TIERS_TIERS_H
#define TIERS_TIERS_H

#include "tierkv/version.h"
#include "tiers/nodiscard.h"

#include <assert.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
/* Some functions have the same name as a struct, which makes C++ compilers warn. */
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wshadow"
extern "C" {
#endif

/* Keys, prefixes and the bounds of ranges have up to TIERS_LONG_KEY_BYTES_MAX bytes. A key above
 * TIERS_KEY_BYTES_MAX, the limit of LMDB, is called a *long* key. */
#define TIERS_KEY_BYTES_MAX      511
#define TIERS_LONG_KEY_BYTES_MAX 2048
#define TIERS_VALUE_BYTES_MAX    (16u << 20)

#define TIERS_ERRORS(X)                                                                            \
    X(TIERS_NOT_FOUND, -1, "no such key")                                                          \
    X(TIERS_PENDING, -2, "the answer comes later")                                                 \
    X(TIERS_BUSY, -3, "too many operations are waiting")                                           \
    X(TIERS_INVALID, -4, "an argument is out of its range")                                        \
    X(TIERS_NO_MEMORY, -5, "out of memory")                                                        \
    X(TIERS_NO_SPACE, -6, "no space left on the device")                                           \
    X(TIERS_IO, -7, "input or output failed")                                                      \
    X(TIERS_CORRUPT, -8, "stored data is damaged")                                                 \
    X(TIERS_VERSION, -9, "stored data has a format this program does not know")                    \
    X(TIERS_LOCKED, -10, "another process uses the directory")                                     \
    X(TIERS_ACCESS, -11, "permission denied")                                                      \
    X(TIERS_STOPPED, -12, "the engine stopped after a failure")                                    \
    X(TIERS_STALE, -13, "the item has moved or changed since it was looked up")

enum tiers_error {
#define TIERS_ENUMERATOR_(name, code, message) name = code,
    TIERS_ERRORS(TIERS_ENUMERATOR_)
#undef TIERS_ENUMERATOR_
};

/* The message for a TIERS_ code, or for 0. Never NULL; a constant string. */
const char *tiers_strerror(int error);
/* The TIERKV_VERSION of the library that the program runs with. A constant string. */
const char *tiers_version(void);

/* There are two separate spaces of keys. Clients name the user keys. System keys hold replicated
 * bookkeeping, such as the members of a cluster; no client request reaches them. */
enum tiers_space { TIERS_SPACE_USER = 0, TIERS_SPACE_SYSTEM = 1 };

/* The metadata of a key. All of it is part of the replicated state. */
struct tiers_meta {
    uint64_t create_revision; /* Revision of the change that created the key */
    uint64_t mod_revision;    /* Revision of the last change; serves as ETag */
    uint64_t version;         /* 1 at creation, +1 with each later put */
    uint64_t flags;           /* Stored for the caller; the engine does not interpret it */
    /* Unix time in milliseconds; 0: never. The engine stores it, but deletes nothing by itself */
    uint64_t expires_ms;
};

/* The *claims* of a key: its lease and its lock. Most keys have neither. All fields are part of the
 * replicated state. */
struct tiers_claims {
    uint64_t lease;      /* The lease to which the key is attached; 0: none */
    uint64_t holder;     /* The lease that holds the key as a lock; 0: none */
    uint64_t lock_index; /* How often the key was locked */
    uint64_t lock_token; /* Fencing token: the revision at which `holder` took the lock; 0: none */
};

/* One version of one key, in memory. Records never change and are reference-counted: a reader may
 * keep one as long as it likes, and blocks neither writers nor eviction. Use the functions below to
 * get at the key, the value and the metadata.
 *
 * A record with `tombstone` set stands for a deleted key; only tiers_apply_observe shows one.
 * `bytes` holds the key, the value and, aligned, a struct tiers_record_tail. If the key has claims,
 * they follow. The fields that a look-up compares come first, so that they lie close together. */
struct tiers_record {
#if defined(__STDC_VERSION__) && __STDC_VERSION__ >= 201112L
    _Atomic uint32_t references;
#else
    uint32_t references; /* Same size as the atomic field above. Only the library uses it */
#endif
    uint32_t value_len;
    uint16_t key_len;
    uint8_t space; /* enum tiers_space */
    bool tombstone : 1;
    bool has_claims : 1;
    bool has_note_ : 1; /* Private to the engine */
    bool is_packed : 1; /* The value is compressed, and not in `bytes`: see tiers/frames.h */
    uint32_t charge;    /* Bytes of memory that this record takes, allocator overhead included */
#ifndef __cplusplus
    unsigned char bytes[];
#endif
};

struct tiers_record_tail {
    /* Hash of this record. tiers_position.state_hash is the sum of these hashes over all keys. */
    uint64_t digest;
    struct tiers_meta meta;
};

/* Helps to compute the alignment of struct tiers_record_tail, which equals the offset of `tail` in
 * this struct. */
struct tiers_record_tail_alignment_ {
    char before;
    struct tiers_record_tail tail;
};

static inline const void *tiers_record_key(const struct tiers_record *record)
{
    return record + 1;
}

static inline const void *tiers_record_value(const struct tiers_record *record)
{
    assert(!record->is_packed);
    return (const unsigned char *)(record + 1) + record->key_len;
}

static inline const struct tiers_record_tail *tiers_record_tail(const struct tiers_record *record)
{
    const size_t align = offsetof(struct tiers_record_tail_alignment_, tail);
    const size_t value_len = record->is_packed ? 0 : record->value_len;
    const size_t begin = (record->key_len + value_len + align - 1) / align * align;
    return (const struct tiers_record_tail *)(const void *)((const unsigned char *)(record + 1) +
                                                            begin);
}

static inline const struct tiers_meta *tiers_record_meta(const struct tiers_record *record)
{
    return &tiers_record_tail(record)->meta;
}

static inline uint64_t tiers_record_digest(const struct tiers_record *record)
{
    return tiers_record_tail(record)->digest;
}

/* Returns the key's lease and lock, or NULL if all fields of its claims are 0. */
static inline const struct tiers_claims *tiers_record_claims(const struct tiers_record *record)
{
    return record->has_claims ? (const struct tiers_claims *)(tiers_record_tail(record) + 1) : NULL;
}

/* Take and give back a reference. Any thread. The caller of `retain` must own a reference already,
 * or borrow one that lasts until the call returns. */
void tiers_record_retain(const struct tiers_record *record);
void tiers_record_release(const struct tiers_record *record);

/* Makes a record of a user key that is in no engine, for example of an earlier version. `claims`
 * may be NULL. The caller releases the record. Returns NULL if memory is short, or if a size is out
 * of its range. The key may be a long one. Any thread. */
const struct tiers_record *tiers_record_make(const void *key, size_t key_len, const void *value,
                                             size_t value_len, const struct tiers_meta *meta,
                                             const struct tiers_claims *claims);

/* ------------------------------------------------------------------------- opening and closing */

enum tiers_event_level { TIERS_EVENT_INFO, TIERS_EVENT_WARNING, TIERS_EVENT_ERROR };

struct tiers_key {
    const void *bytes;
    size_t len;
};

struct tiers_rule;

struct tiers_options {
    /* Both directories are created if absent. The strings may be freed after tiers_open. */
    const char *warm_dir;
    const char *cold_dir;
    /* Memory budget of the hot tier: for records, their hash table and the eviction policy. At
     * least 1 MiB. */
    uint64_t hot_bytes;
    /* Target size for the used pages of the LMDB file; at least 1 MiB. Under many writes, obsolete
     * versions may make the file exceed the target by an eighth. Values may always use a quarter of
     * the target, even if the index of the keys takes more than three quarters. */
    uint64_t warm_bytes;
    /* Hard limit of the LMDB file: its address range. 0: 1 TiB, or less if address space is
     * limited */
    uint64_t warm_map_bytes;
    uint64_t cold_segment_bytes; /* Size at which the engine begins a new segment. 0: 256 MiB */
    /* A flush begins once the unflushed changes reach this many bytes. 0: a sixteenth of hot_bytes,
     * but from 256 KiB to 16 MiB. */
    uint64_t flush_bytes;
    /* Unflushed bytes above which tiers_apply_ready is false. 0: half of hot_bytes */
    uint64_t dirty_bytes_max;
    /* A flush begins when a write has waited this long. 0: 1000, or up to 8000 while thousands of
     * keys wait and more keep coming */
    uint32_t flush_interval_ms;
    /* Limit on the reads in progress per tiers_reader. It applies separately to the SSD and to the
     * cold disk. 0 means 64; the maximum is 4096. */
    uint32_t read_depth_max;
    /* Threads that look up keys in the warm tier when its pages are not in memory. All readers
     * share them, and the engine starts them when it needs them. 0: 32. At most 256. */
    uint32_t warm_reader_threads;
    bool direct_io; /* Bypass the page cache for cold segments where the file system allows it */
    /* Eviction policy of the hot tier, by its name in tiers/policy.h. NULL: "lru". "auto" begins
     * with "lru" and later switches to the policy with the best predicted hit rate
     * (tiers_curve). */
    const char *policy;
    /* Turns off the sampling of reads that predicts hit rates. Then tiers_curve is empty, and the
     * policy "auto" is refused. */
    bool curve_off;

    /* Target for the reads that reach the cold tier, in thousandths of all reads. Above it, the
     * engine moves values to the warm tier more readily. 0: 50. */
    uint32_t cold_read_permille_max;

    /* Limits on background I/O on the cold disk, in bytes per second; 0: no limit.
     * cold_write_bytes_per_second_max covers both demotion (moving values to the cold tier) and
     * compaction. It is ignored while the warm tier exceeds its target by an eighth. */
    uint64_t cold_write_bytes_per_second_max;
    /* Limit on the bytes per second that compaction of cold segments reads and writes. */
    uint64_t compact_bytes_per_second_max;
    uint64_t scrub_bytes_per_second_max;
    /* The engine verifies all cold segments and the LMDB file once per interval of this length.
     * 0: never */
    uint64_t scrub_interval_ms;
    /* tiers_open verifies the whole LMDB file if it uses at most this many bytes. A larger file is
     * verified in the background, unless scrub_interval_ms is 0. 0: 256 MiB. */
    uint64_t warm_check_bytes_max;

    /* Callbacks; any may be NULL. They run on the mover, a background thread, or inside tiers_open
     * and tiers_close. They must not block, and must not call applier functions, tiers_flush,
     * tiers_each or tiers_close. `context` is passed to each of them. */
    void *context;
    /* Reports one event: a stable lower-case name and a short sentence. The strings are valid
     * during the call only. */
    void (*on_event)(void *context, enum tiers_event_level level, const char *event,
                     const char *detail);
    /* Called when all groups up to `index` are durable, so that the log may drop them. */
    void (*on_durable)(void *context, uint64_t index);
    /* Called when the applier may continue: tiers_apply_ready was false, and is true again. Also
     * called when a read-ahead that the applier has requested (tiers/preload.h) is complete, on a
     * thread that did the reading. */
    void (*on_ready)(void *context);
    /* The engine has stopped for good, after a failed fsync or because its index is damaged. The
     * process should end. Called at most once. */
    void (*on_failed)(void *context, int error, const char *detail);
    /* Returns the milliseconds of a monotonic clock. NULL selects CLOCK_MONOTONIC. Unlike the other
     * callbacks, it may be called on any thread. */
    uint64_t (*now_ms)(void *context);

    /* Prefixes of user keys whose values never go to the cold tier, even if the warm tier then
     * exceeds warm_bytes. Matching values that are already cold return in the background. A prefix
     * has the same maximum length as a key. The prefixes may be freed after tiers_open. */
    const struct tiers_key *keep_warm;
    size_t n_keep_warm;

    /* Name of the placement policy, which decides which values stay in the warm tier.
     * tiers_placement_rule_at lists the names. NULL: the engine adapts its placement to the load.
     */
    const char *placement;

    /* Set this if the program will repair damaged values from other copies, which it announces with
     * tiers_repair_attend (tiers/repair.h). Damaged values then wait for that call instead of
     * counting as lost. Also, tiers_open accepts a cold segment whose header is damaged, and the
     * background verification of the warm values starts at once. */
    bool repairs;

    /* A placement policy of your own (tiers/placement.h), instead of `placement`. It must stay
     * valid and unchanged until tiers_close. */
    const struct tiers_rule *placement_rule;
};

struct tiers;

/* Sets every field to its default. 0 and NULL mean the default where the field's comment says
 * so. */
void tiers_options_init(struct tiers_options *options);

/* Opens the state or creates it, and starts the background threads. On failure `error_text` gets
 * one sentence that names the cause, and the file if there is one. `error_text` may be NULL; it has
 * room for `error_text_size` bytes. */
TIERS_NODISCARD int tiers_open(const struct tiers_options *options, struct tiers **ret_tiers,
                               char *error_text, size_t error_text_size);

/* Flushes all applied changes, stops the background threads and frees the engine, whatever the
 * flush returned. Returns the result of the flush. Close all readers and checkpoints first. Records
 * that are still referenced stay valid. */
TIERS_NODISCARD int tiers_close(struct tiers *tiers);

/* ---- The applier functions: changing keys, in log order ---- */

/* Begin and end a group: the changes of one log entry. In between, call any of the functions below.
 * Each `index` must be higher than the one before. After a crash either all changes of a group are
 * there or none. */
void tiers_apply_begin(struct tiers *tiers, uint64_t index);
void tiers_apply_end(struct tiers *tiers);
/* Aborts the open group, if there is one, so that none of its changes becomes durable. Use it if
 * the applier cannot finish the group. Later changes, flushes and range reads then fail, instead of
 * waiting for the end of the group. */
void tiers_apply_abandon(struct tiers *tiers);

/* Increments the store's revision, and returns it. Call it only inside a group. */
uint64_t tiers_revision_next(struct tiers *tiers);
/* Advances the store's revision to `revision`, unless it is already that high. Call it only inside
 * a group. */
void tiers_revision_skip(struct tiers *tiers, uint64_t revision);

/* Creates or replaces a key. Only inside a group. `revision` comes from tiers_revision_next;
 * several keys may share one, and then count as one change. Key and value are copied.
 *
 * TIERS_INVALID: an argument is out of its range, and nothing was changed. After any other error
 * the group is incomplete: the engine accepts no more changes and never makes this group durable.
 * Close it, open it again and replay the log. */
TIERS_NODISCARD int tiers_put(struct tiers *tiers, enum tiers_space space, const void *key,
                              size_t key_len, const void *value, size_t value_len, uint64_t flags,
                              uint64_t expires_ms, uint64_t revision);

/* Like tiers_put, but also sets the key's lease and lock. If `claims` is NULL, they are removed, as
 * tiers_put does. */
TIERS_NODISCARD int tiers_put_claimed(struct tiers *tiers, enum tiers_space space, const void *key,
                                      size_t key_len, const void *value, size_t value_len,
                                      uint64_t flags, uint64_t expires_ms,
                                      const struct tiers_claims *claims, uint64_t revision);

/* Like tiers_put_claimed, but the caller sets all metadata, to copy a key from another store or to
 * restore an earlier version. Later puts continue from that version number. Also returns
 * TIERS_INVALID if `meta` is impossible: it has a revision later than the store's, a creation after
 * the last change, or version 0. */
TIERS_NODISCARD int tiers_put_meta(struct tiers *tiers, enum tiers_space space, const void *key,
                                   size_t key_len, const void *value, size_t value_len,
                                   const struct tiers_meta *meta,
                                   const struct tiers_claims *claims);

/* Deletes a key. Only inside a group; arguments and errors as for tiers_put. *ret_existed tells
 * whether the key was there. If it was not, nothing changes, and the result is 0. */
TIERS_NODISCARD int tiers_delete(struct tiers *tiers, enum tiers_space space, const void *key,
                                 size_t key_len, uint64_t revision, bool *ret_existed);

/* Gets the current metadata of a key, or returns TIERS_NOT_FOUND. May be called inside or outside a
 * group, and sees all changes so far. */
TIERS_NODISCARD int tiers_lookup_meta(struct tiers *tiers, enum tiers_space space, const void *key,
                                      size_t key_len, struct tiers_meta *ret_meta);

/* Like tiers_lookup_meta, but also gets the key's claims; all zeros if it has none. */
TIERS_NODISCARD int tiers_lookup(struct tiers *tiers, enum tiers_space space, const void *key,
                                 size_t key_len, struct tiers_meta *ret_meta,
                                 struct tiers_claims *ret_claims);

/* Sets a callback that gets the new record of each later change of a key, inside the call that
 * makes the change. A deleted key is passed as a tombstone with the revision of the delete. NULL
 * removes the callback. */
void tiers_apply_observe(struct tiers *tiers,
                         void (*changed)(void *context, const struct tiers_record *record),
                         void *context);

/* False if the applier should pause until on_ready: too many bytes wait for a flush, or the disk is
 * full. Applying more is still safe, but takes memory. Any thread. */
bool tiers_apply_ready(struct tiers *tiers);

/* True if the last flush found the disk or the LMDB file full. Any thread. */
bool tiers_no_space(const struct tiers *tiers);

/* ---- Prefetching keys that will be used soon ---- */

#define TIERS_PREFETCH_MAX 16

/* Announces keys that are about to be put, deleted or read. The processor then fetches their
 * entries of the hot tier from memory at the same time, not one after the other. Inside a group it
 * may also read the index, for user keys that the hot tier lacks. It changes no key. `n` is at most
 * TIERS_PREFETCH_MAX. Any thread. */
void tiers_prefetch(struct tiers *tiers, enum tiers_space space, const struct tiers_key *keys,
                    size_t n);

/* ---- Querying how far the log is applied, and making changes durable ---- */

/* A state of the store. Two nodes that applied the same log up to the same index have equal
 * positions. */
struct tiers_position {
    uint64_t index;      /* Log index of the last group in this state */
    uint64_t revision;   /* The latest revision */
    uint64_t state_hash; /* Sum of the digests of all keys: equal states have equal hashes */
};

/* The state after the last complete group, and the state that would survive a crash now. Any
 * thread. */
void tiers_position_applied(struct tiers *tiers, struct tiers_position *ret_position);
void tiers_position_durable(struct tiers *tiers, struct tiers_position *ret_position);
/* Returns only the revision of tiers_position_applied, and takes no lock. */
uint64_t tiers_revision_applied(const struct tiers *tiers);

/* Returns the revision of the last deletion of a user key since tiers_open, or 0 if there was none.
 * A deletion in a group that is still open counts, too. Any thread may call this.
 *
 * If a read has just found a key absent, the key was absent from this revision up to the revision
 * that was applied before the read.
 */
uint64_t tiers_revision_deleted(const struct tiers *tiers);

/* Makes all changes applied before the call durable, and waits for that. Any thread, but not inside
 * a group. */
TIERS_NODISCARD int tiers_flush(struct tiers *tiers);
/* Starts a flush now, without waiting for flush_interval_ms or flush_bytes, and returns at once. If
 * the last flush failed, the engine waits until it tries again. Any thread. */
void tiers_flush_soon(struct tiers *tiers);
/* Holds flushes back: no group from `index` on becomes durable, until another call sets a higher
 * limit. Use it if the caller must store data of its own first. UINT64_MAX, the default, means no
 * limit. Any thread may call this.
 *
 * tiers_flush waits until the limit is raised. tiers_close flushes nothing if the flush would pass
 * the limit; the caller then replays those groups from its log.
 */
void tiers_flush_limit(struct tiers *tiers, uint64_t index);
/* Tells the engine that the limit of tiers_flush_limit will never be raised. From now on, a
 * tiers_flush that the limit blocks returns TIERS_STOPPED instead of waiting. Any thread may call
 * this. */
void tiers_flush_limit_abandon(struct tiers *tiers);

/* ---- Reading keys ---- */

/* The handle through which one thread reads. Each reader takes a slot of LMDB's reader table, an
 * io_uring and an eventfd. */
struct tiers_reader;

TIERS_NODISCARD int tiers_reader_open(struct tiers *tiers, struct tiers_reader **ret_reader);

/* Cancels all reads in progress, without calling `done`. Waits for their I/O, then frees the
 * reader. */
void tiers_reader_close(struct tiers_reader *reader);

/* A descriptor for poll or epoll: it is readable when reads have completed. Then call
 * tiers_reader_complete. The reader owns it. */
int tiers_reader_fd(const struct tiers_reader *reader);

/* One read in progress. The caller provides the memory, and keeps it until `done` has run or the
 * read was cancelled. `done` gets a record only if `status` is 0, else NULL. It must release that
 * record. It may start and cancel other reads. */
struct tiers_read {
    void (*done)(struct tiers_read *read, int status, const struct tiers_record *record);
    void *owner;      /* Free for the caller's use */
    void *operation_; /* Private to the engine */
};

/* Reads a key. Counts as an access, and may move the value to a faster tier.
 *
 *   0                 *ret_record is the record; the caller releases it
 *   TIERS_NOT_FOUND   there is no such key
 *   TIERS_PENDING     `read->done` will run inside a later tiers_reader_complete of this reader
 *   TIERS_BUSY        try again after another read has completed, or at once if none is in progress
 *
 * TIERS_BUSY has one of these causes: read_depth_max reads of the same disk are in progress; the
 * cold values of all readers take an eighth of hot_bytes, or 8 MiB if that is more; or the record
 * was moved again and again during the look-up. `done` may get this status too. Other errors have
 * the meaning of their message. */
TIERS_NODISCARD int tiers_reader_get(struct tiers_reader *reader, enum tiers_space space,
                                     const void *key, size_t key_len, struct tiers_read *read,
                                     const struct tiers_record **ret_record);

/* Like tiers_reader_get, but does not count as an access, and moves no value between tiers. */
TIERS_NODISCARD int tiers_reader_peek(struct tiers_reader *reader, enum tiers_space space,
                                      const void *key, size_t key_len, struct tiers_read *read,
                                      const struct tiers_record **ret_record);

struct tiers_access {
    const void *key;
    size_t key_len;
    /* The value that the caller has read, or NULL. Passing it saves a read of the cold disk. */
    const void *value;
    size_t value_len;
};

/* Counts an access to each key as tiers_reader_get does, but returns no values. Use it for keys
 * that were read in another way: by a range read, or from the caller's own cache. Never blocks, and
 * keeps no pointer to its arguments. Any disk reads that it starts continue in later calls of
 * tiers_reader_complete, and take at most half of read_depth_max. */
void tiers_reader_touch(struct tiers_reader *reader, enum tiers_space space,
                        const struct tiers_access *accesses, size_t n);
/* Counts `n` reads that the caller's own cache has answered as hits of the hot tier. Moves no value
 * between tiers. */
void tiers_reader_hits_add(struct tiers_reader *reader, size_t n);

/* Calls `done` for reads that have completed; call it when the descriptor is readable. It handles a
 * few reads at a time, so that the next ones can start early. The descriptor stays readable while
 * there are more. */
void tiers_reader_complete(struct tiers_reader *reader);

/* Cancels a read in progress: `done` will not run, and `read` may be freed after the call. */
void tiers_reader_cancel(struct tiers_reader *reader, struct tiers_read *read);

/* tiers_reader_tier returns the tier that answered the reader's last successful read. Call it right
 * after tiers_reader_get has returned 0, or inside `done` with status 0. After TIERS_BUSY it
 * returns the tier that was busy. */
enum tiers_tier { TIERS_TIER_HOT, TIERS_TIER_WARM, TIERS_TIER_COLD };
enum tiers_tier tiers_reader_tier(const struct tiers_reader *reader);

/* As tiers_reader_get, but waits for the answer and never returns TIERS_PENDING. For tests and
 * tools. */
TIERS_NODISCARD int tiers_reader_get_wait(struct tiers_reader *reader, enum tiers_space space,
                                          const void *key, size_t key_len,
                                          const struct tiers_record **ret_record);

/* Calls `visit` for every key of a space, whichever tier has its value, in no particular order. The
 * record is borrowed: retain it to keep it. If `visit` returns a value other than 0, the walk
 * ends and returns that value.
 *
 * For start-up and tools: flushes first, reads disks and blocks. The applier must not run
 * meanwhile. */
TIERS_NODISCARD int tiers_each(struct tiers *tiers, enum tiers_space space,
                               int (*visit)(void *context, const struct tiers_record *record),
                               void *context);

#ifdef __cplusplus
}
#pragma GCC diagnostic pop
#endif

#include "tiers/preload.h"
#include "tiers/range.h"
#include "tiers/stats.h"

#endif
