/* The file of a backup: the state of a node at one revision, compressed. Integers are little-endian.
 *
 *   head     BACKUP_HEAD_BYTES: see struct backup_head
 *   parts    each can be checked by itself, and is compressed by itself with zstd:
 *            u32 number from 0, u32 plain bytes, u32 stored bytes, u32 zero, u64 XXH3-64, stored bytes
 *   end      a part without bytes
 *
 * Every part but the last has BACKUP_PART_BYTES plain bytes. So the number of a part says where it
 * belongs. Its checksum includes the backup's id: parts of two backups never pass for one.
 *
 * A backup as of an earlier revision has more parts, numbered on, and another end: the keys that were
 * changed after it, as they were then. Each is u32 key bytes, u32 value bytes (BACKUP_NO_VALUE: there was
 * no such key), the numbers of struct backup_former as u64 in their order, key, value.
 *
 * A backup with the history has format 2, and its pieces in that place (cluster/history/copy.h), each behind its size as
 * u32.
 *
 * The plain bytes before that are a checkpoint of the engine (include/tiers/checkpoint.h), whose checks a restore
 * makes, too. No I/O here. */
#ifndef TIERKV_STATE_BACKUP_FORMAT_H
#define TIERKV_STATE_BACKUP_FORMAT_H

#include <stdbool.h>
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

/* A key as it was; `value` NULL: it did not exist. */
struct backup_former {
    const void *key, *value;
    uint32_t key_len, value_len;
    uint64_t revision, created, version; /* The latter two may be 0: not known */
    uint64_t flags, expires_ms;
    uint64_t lease, holder, token; /* See struct tiers_claims */
};
void backup_former_encode(const struct backup_former *former,
                          unsigned char ret_head[BACKUP_FORMER_BYTES]);
/* Sets all but the pointers. *ret_exists: whether there was such a key. */
void backup_former_decode(const unsigned char head[BACKUP_FORMER_BYTES],
                          struct backup_former *ret_former, bool *ret_exists);

struct backup_head {
    uint64_t id; /* Random; tells backups apart. Never 0 */
    uint64_t cluster_id;
    uint64_t index, revision; /* Position of the state */
    uint64_t time_ms;         /* Unix time */
    uint64_t as_of;           /* Earlier revision; 0: there are no former keys behind the state */
    bool has_history;         /* Never with as_of */
    bool
        may_lack_values; /* Lost values are left out. `tierkv backup` clears it if there were none */
    bool lacks_hidden;   /* So are unknown keys, or records of the node: its index was damaged */
    bool lacks_versions;     /* The history that it has was damaged */
    uint64_t expected_bytes; /* About as many plain bytes will follow */
    char version[33];        /* Of the program that made it */
    char node[65];
};

void backup_head_encode(const struct backup_head *head, unsigned char ret_bytes[BACKUP_HEAD_BYTES]);
/* NULL, or what is wrong: "is …" or "was …", to follow the name of the file. */
const char *backup_head_decode(const unsigned char bytes[BACKUP_HEAD_BYTES],
                               struct backup_head *ret_head);

struct backup_part_head {
    uint32_t number, plain_bytes, stored_bytes;
    uint64_t hash;
};
void backup_part_encode(uint64_t id, uint32_t number, size_t plain_bytes, const void *stored,
                        size_t stored_bytes, unsigned char ret_head[BACKUP_PART_HEAD_BYTES]);
/* False: it is damaged, or not the part of that number. */
bool backup_part_decode(const unsigned char head[BACKUP_PART_HEAD_BYTES], uint32_t number,
                        struct backup_part_head *ret_head);
/* Whether the stored bytes are those of the head. */
bool backup_part_holds(uint64_t id, const struct backup_part_head *head, const void *stored);

#endif
