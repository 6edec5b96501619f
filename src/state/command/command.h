/* The contents of Raft's log: commands, and the entries that carry them.
 *
 * All integers are little-endian unless marked otherwise. An entry is:
 *
 *   u32       magic "TKV1"
 *   u32       number of commands
 *   then for each command:
 *   u32       size of the command
 *             command, then zeros up to a multiple of 8 bytes (libraft's rule)
 *
 * An entry may also be compressed: see compression.h. A command is:
 *
 *   u8        type
 *   u8        size of the signature; 0 before cluster version 1
 *   u16       number of operations
 *   u32       zero
 *   u64       time_ms, a Unix time: first by the requester's clock, in the log by the cluster's
 *   then for each operation:
 *   u8        operation
 *   u8        options; outside transactions only COMMAND_PACKED
 *   u16       key_len
 *   u32       value_len
 *   u64       flags
 *   u64       expires_ms
 *   u64       lease, only with the option COMMAND_HAS_LEASE
 *             key, value
 *   then the optional signature, which says who sent the command:
 *   16 bytes  the client's address
 *             the name of its user; may be empty
 *
 * The *cluster version* names the newest set of commands that all members know.
 *
 * WRITE has puts and deletes; deletes have neither flags nor expiry. Other commands reuse the
 * fields of an operation as the tables show; "-" marks an unused field.
 *
 * In the following commands the key is an id of 8 bytes, big-endian. Each has one operation, but
 * LEASE_LEFT may have many:
 *
 *   command          operation   key                value; flags; expires_ms
 *   MEMBER_SET       put         member's Raft id   member's JSON text (see member.h)
 *   MEMBER_REMOVE    delete      member's Raft id   -
 *   CLUSTER_INIT     put         cluster id         -
 *   CLUSTER_RESET    put         new cluster id     Raft id of the remaining member, big-endian;
 *                                                   from cluster version 2 on, the last revision
 *                                                   to skip
 *   CLUSTER_VERSION  put         the version        -
 *   LEASE_SET        put         lease              owner's text; TTL in ms; enum command_lease
 *   LEASE_END        delete      lease              -
 *   LEASE_LEFT       put         lease              -; remaining time in ms
 *   COMPACT          delete      revision           -
 *   CLOCK            put         leader's machine   -; the cluster's clock at time_ms; the
 *                                                   machine's clock
 *
 * From cluster version 3 on, LEASE_SET and LEASE_END may begin with a request operation, as TXN
 * does.
 *
 * EXPIRE has one delete for each expired key. `flags` holds the mod_revision that the key must
 * have, and `expires_ms` its expiry time.
 *
 * TXN has these operations. Request, author, note and guards come first, in this order:
 *
 *   operation     key              value; flags; expires_ms; options
 *   request       id of 16 bytes   -; from cluster version 3 on, index and time (see request.h)
 *   author        who asks         -
 *   note          why, as text     -
 *   guard         key              -; the number to compare with; -; see COMMAND_GUARD
 *   guard range   first key        end; number of keys, or COMMAND_ANY_NUMBER; the newest
 *                                  revision that a key may have
 *   put           key              value; flags; expires_ms; enum command_option
 *   delete        key              -
 *   delete range  first key        end
 *   lock          key              as put; its lease becomes the holder
 *   unlock        key              as put; its lease must be the holder
 *
 * CATALOG changes the catalog of services, and may begin with a request. Its other operations are
 * steps: the key is one byte, an enum catalog_verb, and the value is an item (state/catalog/item.h). Steps
 * that may need more space are puts, the others deletes.
 *
 * GRANT may begin with a request. Then it has one put, whose key is "G" and whose value is a change
 * of users and roles (grants/change.h).
 *
 * RULE is like GRANT, with the key "U" and a change of the rules for prefixes (rules/change.h).
 *
 * DICTIONARY has one put, whose key is "D" and whose value comes from tiers_samples_train. It is the
 * only command of its entry. The history keeps it without that value.
 *
 * ERASE may begin with a request, an author and a note. Then it has one delete or delete range,
 * which names the keys.
 *
 * IMPORT has one guard, which names the step. With COMMAND_IMPORT_KEYS, puts and deletes follow. A
 * put may have a lease:
 *
 *   operation     key          value; flags; expires_ms
 *   guard         the source   u64 run, u64 number; a revision; enum command_import_step
 *   put           key          u64 version, then the value; mod_revision; create_revision
 *   delete        key          -
 *
 * In the log, the expires_ms of a key refers to the cluster's clock: see
 * replica/lease/expiry_clock.h.
 *
 * The end of a range is exclusive, and an empty end means no upper bound. Each command has exactly
 * one valid encoding.
 *
 * The proposer's thread encodes; the Raft loop decodes. The decoder checks everything, because
 * entries come from disk and from the network.
 */
#ifndef TIERKV_STATE_COMMAND_COMMAND_H
#define TIERKV_STATE_COMMAND_COMMAND_H

#include "tiers/tiers.h"

#include <stddef.h>
#include <stdint.h>

/* Limit on the operations of a command. A transaction may have this many changes, plus this many
 * guards. A guard is a condition on keys, which must hold for the changes to be applied. */
#define COMMAND_OPS_MAX          4096
#define COMMAND_REQUEST_BYTES    16
#define COMMAND_AUTHOR_BYTES_MAX 64
#define COMMAND_NOTE_BYTES_MAX   200
#define COMMAND_LEASE_TEXT_MAX   4096
/* The most keys in a range that a transaction checks or deletes. From cluster version 2 on, it also
 * limits the total number of keys that one command deletes, by deleting ranges or by ending leases.
 */
#define COMMAND_RANGE_KEYS_MAX 65536
/* Limit on the total length of the keys that one command deletes by deleting ranges or by ending
 * leases. Applies from cluster version 2 on. */
#define COMMAND_DELETED_BYTES_MAX (16u << 20)
/* Limit on the total number of keys in all ranges of a command, from cluster version 2 on. */
#define COMMAND_SCANNED_KEYS_MAX 262144

enum command_type {
    COMMAND_WRITE = 1,         /* Puts and deletes of user keys: atomic, with one revision */
    COMMAND_MEMBER_SET = 2,    /* Adds or updates a member in the member table */
    COMMAND_MEMBER_REMOVE = 3, /* Removes a member */
    COMMAND_CLUSTER_INIT = 4,  /* Sets the cluster's id, unless it has one already */
    COMMAND_CLUSTER_RESET = 5, /* Begins a new cluster, with another id and one member */
    /* Release 0.1 does not know the commands below, so they need cluster version 1 or higher. */
    COMMAND_CLUSTER_VERSION = 6, /* Raises the cluster version, once all members support it */
    COMMAND_TXN = 7,             /* If all guards hold, applies all changes with one revision */
    COMMAND_LEASE_SET = 8,       /* Adds a lease, unless the id is taken */
    COMMAND_LEASE_END = 9,       /* Ends a lease, and deletes or unlocks its keys */
    COMMAND_LEASE_LEFT = 10,     /* Records the remaining time of leases, for the next leader */
    COMMAND_EXPIRE = 11,         /* Deletes expired keys */
    /* Marks the versions of keys before a revision as compacted, as etcd's Compact call does. */
    COMMAND_COMPACT = 12,
    COMMAND_CATALOG = 13, /* Changes services, their nodes and their checks atomically */
    COMMAND_GRANT = 14,   /* Changes users and roles */
    /* Records the cluster's clock, by which keys expire. Needs cluster version 3. */
    COMMAND_CLOCK = 16,
    /* Erases earlier versions of keys: see state_erasure. Needs cluster version 3. */
    COMMAND_ERASE = 17,
    /* Sets or removes a rule, such as a quota or a value format for the keys under a prefix. Needs
     * cluster version 3. */
    COMMAND_RULE = 18,
    /* One step of a migration from another store: see machine/import.h. Needs cluster version 3. */
    COMMAND_IMPORT = 19,
    /* Sets the dictionary of packed puts: see packed_put.h. Needs cluster version 8. */
    COMMAND_DICTIONARY = 20,
};

enum command_import_step {
    COMMAND_IMPORT_RAISE = 1,
    COMMAND_IMPORT_BEGIN,
    COMMAND_IMPORT_KEYS,
    COMMAND_IMPORT_END,
    COMMAND_IMPORT_ABORT,
    /* Records that a copy from another store has finished. The field `run` of the command's guard
     * (see the table above) holds that store's revision. */
    COMMAND_IMPORT_NOTE,
};

enum command_import_refusal {
    COMMAND_IMPORT_NOT_EMPTY = 1,
    COMMAND_IMPORT_OTHER_SOURCE,
    /* This step of the import is outdated by an abort, a new attempt or a later step. */
    COMMAND_IMPORT_OVERTAKEN,
};
#define COMMAND_IMPORT_SOURCE_BYTES_MAX 128
#define COMMAND_IMPORT_HEAD_BYTES       16
#define COMMAND_IMPORT_VERSION_BYTES    8
/* The highest revision that an import may set. JavaScript's integers are exact up to 2^53, which
 * leaves 10^15 revisions for later writes. */
#define COMMAND_IMPORT_REVISION_MAX UINT64_C(8000000000000000)

enum command_op_type {
    COMMAND_OP_PUT = 1,
    COMMAND_OP_DELETE = 2,
    COMMAND_OP_DELETE_RANGE = 3,
    COMMAND_OP_LOCK = 4,
    COMMAND_OP_UNLOCK = 5,
    COMMAND_OP_GUARD = 6,
    COMMAND_OP_GUARD_RANGE = 7,
    COMMAND_OP_REQUEST = 8,
    COMMAND_OP_AUTHOR = 9,
    COMMAND_OP_NOTE = 10,
};

/* Options of puts, locks and unlocks in a transaction. A key locked with COMMAND_LOCK_ENDS also
 * keeps its lease at any put that names no lease. */
enum command_option {
    COMMAND_HAS_LEASE = 1,  /* Set by the encoder if the operation has a lease */
    COMMAND_KEEP_FLAGS = 2, /* The key keeps the flags that it has */
    COMMAND_KEEP_LEASE = 4, /* The key keeps its lease */
    COMMAND_LOCK_ENDS = 8,  /* The key is deleted when the lease that holds its lock ends */
    /* For a lock or unlock: do not check which lease holds the lock, because earlier operations of
     * the same transaction change the holder. The node that built the transaction has made that
     * check, and has added a guard (a condition) on the key. */
    COMMAND_HOLDER_CHECKED = 16,
    COMMAND_KEEP_EXPIRY = 32, /* The key keeps its expires_ms */
    /* From cluster version 7 on, a put with the flags 0 keeps the key's format flags
     * (document/flat/format_flags.h), unless it has this option. */
    COMMAND_CLEAR_FLAGS = 64,
    COMMAND_PACKED = 128, /* Set by the encoder for a packed put, which a WRITE may have too */
};

/* An option of COMMAND_OP_REQUEST, from cluster version 3 on: if the command is refused, that
 * result is not saved under its request id. So the client can retry with the same id. */
#define COMMAND_REQUEST_WAITS 2

/* Flags in the result of a successful command that has a client's request id, from cluster version
 * 3 on. */
enum command_mark {
    COMMAND_KEPT = 1, /* Always set if the command succeeded and has a client's request id */
    /* The command changed something, and the result has the revision of that change. */
    COMMAND_CHANGED = 2,
    /* The result comes from an earlier command with the same id, whose contents may have differed.
     */
    COMMAND_REPEATED = 4,
};

/* The field of a key that a guard compares. All fields of an absent key count as 0. So do the
 * holder and the token of a lock whose lease has ended. */
enum command_field {
    COMMAND_MOD_REVISION,
    COMMAND_CREATE_REVISION,
    COMMAND_VERSION,
    COMMAND_KEY_LEASE,
    COMMAND_HOLDER,
    COMMAND_LOCK_TOKEN,
    /* 1 for an ordinary key. 0 if the key is absent, or is a lock that will be deleted when the
     * lease holding it ends. */
    COMMAND_IS_DATA,
};
enum command_comparison { COMMAND_EQUAL, COMMAND_NOT_EQUAL, COMMAND_LESS, COMMAND_GREATER };
#define COMMAND_GUARD(field, comparison) ((uint8_t)((field) | (comparison) << 4))
#define COMMAND_ANY_NUMBER               UINT64_MAX

/* Flags of a lease. The bits above them hold a Consul session's lock delay: the time after the
 * session's end during which nobody can acquire its locks. */
enum command_lease {
    COMMAND_LEASE_RELEASES = 0, /* When the lease ends, the keys that it has locked stay */
    COMMAND_LEASE_DELETES = 1,  /* When the lease ends, the keys that it has locked are deleted */
    /* The lease is a Consul session. Its creation and its end each increment the store's revision.
     * See state/machine/session.h. */
    COMMAND_LEASE_SESSION = 2,
};
#define COMMAND_LEASE_DELAY_SHIFT  2 /* Bit position of the lock delay, which is in ms */
#define COMMAND_LEASE_DELAY_MS_MAX 60000

struct command_op {
    enum command_op_type type;
    uint8_t options;
    const void *key;
    size_t key_len;
    const void *value;
    size_t value_len;
    uint64_t flags;
    uint64_t expires_ms;
    uint64_t lease;
    /* The encoded value of a packed put (packed_put.h), or NULL. If it is set, `value` is NULL, and
     * `value_len` is the length of the plain value. */
    const unsigned char *packed;
    uint32_t packed_len;
};

/* Validates a command, and returns the number of bytes that command_encode will write. Returns 0 if
 * the command is invalid or larger than 1 GiB. */
size_t command_size(enum command_type type, const struct command_op *ops, size_t n_ops);
/* Encodes a valid command into `ret_bytes`. Writes exactly command_size bytes. */
void command_encode(enum command_type type, const struct command_op *ops, size_t n_ops,
                    uint64_t time_ms, void *ret_bytes);

/* The size of an entry: command_entry_begin_size plus command_entry_item_size for each command. It
 * is always a multiple of 8. */
size_t command_entry_begin_size(void);
size_t command_entry_item_size(size_t command_bytes);

/* Writes an entry, one command after the other, into a buffer of the entry's size. */
struct command_entry_writer {
    unsigned char *next;
    unsigned char *base;
    uint32_t count;
};
void command_entry_begin(struct command_entry_writer *writer, void *buffer);
/* Appends an encoded command to the entry. Returns the address of the copy in the entry. */
void *command_entry_add(struct command_entry_writer *writer, const void *command, size_t bytes);
/* Like command_entry_add, but the caller writes the command to the returned address. */
void *command_entry_reserve(struct command_entry_writer *writer, size_t bytes);
void command_entry_end(struct command_entry_writer *writer);

#endif
