/* Encodes the single versions of keys that a version store holds (version_store.h). Does no I/O.
 *
 * A version is a command with two puts of its key: first the metadata, then the value. The metadata
 * are varints: revision, until, 1 for a delete, time, created, version, lease, holder, lock_index,
 * lock_token. The author, the client's address, the user and an optional note follow, each after
 * its length.
 *
 * The command's time holds the version's `stamp`, a number by which it expires. The flags of the
 * first put hold its `rank` (quiet.h). Its expires_ms is 0, unless the value is still compressed
 * (packed_entry.h).
 */
#ifndef TIERKV_HISTORY_VERSIONS_VERSION_CODEC_H
#define TIERKV_HISTORY_VERSIONS_VERSION_CODEC_H

#include "base/bytes.h"
#include "state/command/command.h"
#include "state/command/signature.h"

struct volume_series_change;

#define VERSION_METADATA_BYTES_MAX                                                                 \
    (14 * BYTES_VARINT_MAX + COMMAND_NOTE_BYTES_MAX + COMMAND_AUTHOR_BYTES_MAX +                   \
     COMMAND_ADDRESS_BYTES + COMMAND_USER_BYTES_MAX)

/* Encodes the value of a version's first put, and returns its size. */
size_t version_metadata_encode(const struct volume_series_change *version,
                               unsigned char ret_bytes[VERSION_METADATA_BYTES_MAX]);
/* Decodes a version's first put into `version`, whose entry.op must be the second put. Returns
 * false if it is damaged. */
bool version_metadata_decode(const struct command_op *metadata,
                             struct volume_series_change *version);

/* A log entry in memory that grows by one version at a time. Initialize it with zeros. */
struct version_entry {
    unsigned char *bytes;
    size_t capacity;
    struct command_entry_writer writer; /* Its `next` is NULL while the entry is empty */
    unsigned char *command;             /* Room for encoding one version */
    size_t command_capacity;
};

/* Returns the entry's size, or 0 if it is empty. */
size_t version_entry_bytes(const struct version_entry *entry);
/* Appends a version, given as its two puts. Returns 0, -ENOMEM, or -EINVAL if the puts make no
 * valid command. */
int version_entry_add(struct version_entry *entry, const struct command_op puts[2], uint64_t stamp);
/* Completes an entry that is not empty, and returns its size. The bytes stay valid until the next
 * version is added, which begins a new entry. */
size_t version_entry_end(struct version_entry *entry);
/* Frees the memory, and leaves the entry empty. */
void version_entry_free(struct version_entry *entry);

#endif
