/* The format of a backup file: the compressed state of a node at one revision. Integers are
 * little-endian. This module does no I/O.
 *
 *   header   BACKUP_HEAD_BYTES: see struct backup_head
 *   parts    each has its own checksum, and is compressed separately with zstd:
 *            u32 number from 0, u32 plain (uncompressed) size, u32 stored size, u32 zero,
 *            u64 XXH3-64, stored bytes
 *   end      an empty part
 *
 * Together, the plain bytes of the parts form a checkpoint of the engine
 * (include/tiers/checkpoint.h). A restore also verifies that checkpoint.
 *
 * Every part but the last has BACKUP_PART_BYTES plain bytes, so a part's number gives its offset. A
 * part's checksum includes the backup's id, so parts of two backups cannot be mixed.
 *
 * An appendix may follow: more parts, whose numbers continue, and a second end. There are two
 * kinds:
 *
 * - A backup as of an earlier revision appends the *former keys*: the keys that changed after that
 *   revision, as they were at that revision. Each is u32 key size, u32 value size (BACKUP_NO_VALUE
 *   if the key did not exist), the u64 fields of struct backup_former in order, key, value.
 * - A backup with the history has format 2. It appends the pieces of the history
 *   (history/copy/copy.h), each preceded by its size as u32.
 */
#ifndef TIERKV_STATE_BACKUP_FORMAT_H
#define TIERKV_STATE_BACKUP_FORMAT_H

#include <stddef.h>
#include <stdint.h>

#define BACKUP_FORMAT          1
#define BACKUP_FORMAT_HISTORY  2
#define BACKUP_HEAD_BYTES      256
#define BACKUP_PART_HEAD_BYTES 24
#define BACKUP_PART_BYTES      (512u << 10)

#define BACKUP_NO_VALUE         UINT32_MAX
#define BACKUP_FORMER_BYTES     72
#define BACKUP_PIECE_HEAD_BYTES 4

/* A key as it was at the revision `as_of` of the backup. `value` is NULL if the key did not exist
 * then. */
struct backup_former {
    const void *key, *value;
    uint32_t key_len, value_len;
    uint64_t revision, created, version; /* `created` and `version` are 0 if unknown */
    uint64_t flags, expires_ms;
    /* The key's lease, the lease that holds the key's lock, and the lock's fencing token. */
    uint64_t lease, holder, token;
};
void backup_former_encode(const struct backup_former *former,
                          unsigned char ret_head[BACKUP_FORMER_BYTES]);
/* Decodes the header of a former key. Sets all fields except the pointers `key` and `value`.
 * *ret_exists tells whether the key existed. */
void backup_former_decode(const unsigned char head[BACKUP_FORMER_BYTES],
                          struct backup_former *ret_former, bool *ret_exists);

struct backup_head {
    uint64_t id; /* Random; tells backups apart. Never 0 */
    uint64_t cluster_id;
    uint64_t index, revision; /* Log index and revision of the saved state */
    uint64_t time_ms;         /* Unix time */
    /* The earlier revision that a restore returns to; 0 if no former keys follow the state. */
    uint64_t as_of;
    /* The history (the earlier versions of keys) follows the state in the file. Never set together
     * with as_of. */
    bool has_history;
    /* The backup may lack values that the node could not read. `tierkv backup` clears this flag if
     * no value is missing. */
    bool may_lack_values;
    /* The node's on-disk index of keys was damaged, so the backup lacks some keys or internal
     * records. It is not known which ones. */
    bool lacks_hidden;
    bool lacks_versions;     /* The history was damaged, so some earlier versions are missing */
    uint64_t expected_bytes; /* Estimate of the uncompressed bytes that follow */
    char version[33];        /* Version of the program that made the backup */
    char node[65];
};

void backup_head_encode(const struct backup_head *head, unsigned char ret_bytes[BACKUP_HEAD_BYTES]);
/* Decodes and verifies the file header. Returns NULL, or an error text ("is …" or "was …") to print
 * after the name of the file. */
const char *backup_head_decode(const unsigned char bytes[BACKUP_HEAD_BYTES],
                               struct backup_head *ret_head);

struct backup_part_head {
    uint32_t number, plain_bytes, stored_bytes;
    uint64_t hash;
};
void backup_part_encode(uint64_t id, uint32_t number, size_t plain_bytes, const void *stored,
                        size_t stored_bytes, unsigned char ret_head[BACKUP_PART_HEAD_BYTES]);
/* Decodes the header of a part. Returns false if the header is damaged, or if the part does not
 * have the expected `number`. */
bool backup_part_decode(const unsigned char head[BACKUP_PART_HEAD_BYTES], uint32_t number,
                        struct backup_part_head *ret_head);
/* Whether the stored bytes of a part match the checksum in its header. */
bool backup_part_holds(uint64_t id, const struct backup_part_head *head, const void *stored);

#endif
