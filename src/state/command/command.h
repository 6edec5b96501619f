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
 * Or it is such an entry in compressed form: see compression.h. A command is:
 *
 *   u8        type
 *   u8        size of the signature; 0 before cluster version 1
 *   u16       number of operations
 *   u32       zero
 *   u64       time_ms, a Unix time: the requester's, and in the log the cluster's
 *   then for each operation:
 *   u8        operation
 *   u8        options; 0 outside transactions
 *   u16       key_len
 *   u32       value_len
 *   u64       flags
 *   u64       expires_ms
 *   u64       lease, only if the options say so
 *             key, value
 *   then the signature, if there is one:
 *   16 bytes  the client's address
 *             the name of its user; may be empty
 *
 * WRITE has puts and deletes; deletes have neither flags nor expiry. The following commands are about
 * ids of 8 bytes, big-endian. They have one operation, except LEASE_LEFT:
 *
 *   command          operation   key                value, flags, expires_ms
 *   MEMBER_SET       put         member's Raft id   member's JSON text; see member.h
 *   MEMBER_REMOVE    delete      member's Raft id   -
 *   CLUSTER_INIT     put         cluster id         -
 *   CLUSTER_RESET    put         new cluster id     Raft id of the member that stays, big-endian; from
 *                                                   cluster version 2 on, the last revision to leave out
 *   CLUSTER_VERSION  put         the version        -
 *   LEASE_SET        put         lease              the owner's text; ttl in ms; enum command_lease
 *   LEASE_END        delete      lease              -
 *   LEASE_LEFT       put         lease              -; how long it still lasts, in ms
 *   COMPACT          delete      revision           -
 *   CLOCK            put         leader's machine   -; the cluster's clock at time_ms; the machine's
 *
 * From cluster version 3 on, LEASE_SET and LEASE_END may begin with a client's request, as TXN does.
 *
 * EXPIRE deletes keys whose time is over: delete, key, with the mod_revision that the key must have as
 * flags, and its expires_ms. TXN has these operations, in this order:
 *
 *   operation     key          value, flags, expires_ms, options
 *   request       16 bytes     -; from cluster version 3 on, an index and a time: see request.h
 *   author        text         -; who asks for the change
 *   note          text         -; why
 *   guard         key          -; a number; -; field and comparison: see COMMAND_GUARD
 *   guard range   first key    end; number of keys, or COMMAND_ANY_NUMBER; the newest revision that
 *                              one may have
 *   put           key          value; flags; expires_ms; enum command_option
 *   delete        key          -
 *   delete range  first key    end
 *   lock          key          as put; its lease becomes the holder
 *   unlock        key          as put; its lease must be the holder
 *
 * NAMING may begin with a request. Its other operations are steps: the key is one byte, an enum
 * naming_verb, and the value an item (naming/item.h). Steps that may need more room are puts, the
 * others deletes.
 *
 * GRANT may begin with a request. Then it has one put, whose key is "G" and whose value is a change of users
 * and roles (grants/change.h).
 *
 * RULE is the same, with the key "U" and a change of the rules by prefix (rules/change.h).
 *
 * ERASE may begin with a request, an author and a note. Then it has one delete or delete range, which names the keys.
 *
 * IMPORT has one guard, which names the step. With COMMAND_IMPORT_KEYS, puts and deletes follow:
 *
 *   operation     key          value; flags; expires_ms
 *   guard         the source   u64 run, u64 number; a revision; enum command_import_step
 *   put           key          u64 version, then the value; mod_revision; create_revision. It may have a lease
 *   delete        key          -
 *
 * In the log, the expires_ms of a key is by the cluster's clock: see replica/lease/expiry_clock.h.
 *
 * A range ends before its end. An empty end means that there is none. Each content has exactly one
 * encoding.
 *
 * The proposer's thread encodes; the Raft loop decodes. The decoder checks everything,
 * because entries come from disk and from the network. */
#ifndef TIERKV_STATE_COMMAND_COMMAND_H
#define TIERKV_STATE_COMMAND_COMMAND_H

#include "tiers/tiers.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define COMMAND_OPS_MAX          4096 /* A transaction has as many changes, and as many guards */
#define COMMAND_REQUEST_BYTES    16
#define COMMAND_AUTHOR_BYTES_MAX 64
#define COMMAND_NOTE_BYTES_MAX   200
#define COMMAND_LEASE_TEXT_MAX   4096
/* Keys in one range. From cluster version 2 on, also those that all ranges and leases of a command delete
 * together */
#define COMMAND_RANGE_KEYS_MAX 65536
/* From cluster version 2 on: the bytes of those deleted keys */
#define COMMAND_DELETED_BYTES_MAX (16u << 20)
/* From cluster version 2 on: keys in all ranges of a command */
#define COMMAND_SCANNED_KEYS_MAX 262144

enum command_type {
    COMMAND_WRITE = 1,         /* Puts and deletes of user keys: atomic, with one revision */
    COMMAND_MEMBER_SET = 2,    /* Adds or updates a member in the member table */
    COMMAND_MEMBER_REMOVE = 3, /* Removes a member */
    COMMAND_CLUSTER_INIT = 4,  /* Sets the cluster's id. Later ones change nothing */
    COMMAND_CLUSTER_RESET = 5, /* Begins a new cluster, with another id and one member */
    /* Release 0.1 knows no later command. So those are used from cluster version 1 on. */
    COMMAND_CLUSTER_VERSION = 6, /* All members know the commands of this cluster version */
    COMMAND_TXN = 7,             /* If all guards hold, all changes with one revision; else none */
    COMMAND_LEASE_SET = 8,       /* Adds a lease, unless the id is taken */
    COMMAND_LEASE_END = 9,       /* Ends a lease, and its keys */
    COMMAND_LEASE_LEFT = 10,     /* Notes how long leases still last, for the next leader */
    COMMAND_EXPIRE = 11,         /* Deletes keys whose time is over */
    COMMAND_COMPACT = 12, /* Versions before that revision count as removed: see state_hooks */
    COMMAND_NAMING = 13,  /* Changes services, their nodes and checks: all steps, or none */
    COMMAND_GRANT = 14,   /* Changes users and roles */
    COMMAND_CLOCK = 16,  /* From cluster version 3 on. Notes the cluster's clock: see state_clock */
    COMMAND_ERASE = 17,  /* From cluster version 3 on. Erases earlier versions: see state_erasure */
    COMMAND_RULE = 18,   /* From cluster version 3 on. Sets or removes a rule by prefix */
    COMMAND_IMPORT = 19, /* From cluster version 3 on. A step of a move: see machine/import.h */
};
/* Cluster version 2 has no command of its own. It limits the work of an entry: see state/machine/store.h. And it
 * allows keys and bounds of ranges above TIERS_KEY_BYTES_MAX, notes, and COMMAND_KEEP_EXPIRY. */
#define COMMAND_CLUSTER_VERSION_NOW 4
#define COMMAND_VERSION_OF_REPAIR   4
#define COMMAND_VERSION_OF_ERASE    3
#define COMMAND_VERSION_OF_IMPORT   3

enum command_import_step {
    COMMAND_IMPORT_RAISE = 1,
    COMMAND_IMPORT_BEGIN,
    COMMAND_IMPORT_KEYS,
    COMMAND_IMPORT_END,
    COMMAND_IMPORT_ABORT,
    COMMAND_IMPORT_NOTE, /* In place of `run` it has the revision of the other store */
};

enum command_import_refusal {
    COMMAND_IMPORT_NOT_EMPTY = 1,
    COMMAND_IMPORT_OTHER_SOURCE,
    COMMAND_IMPORT_OVERTAKEN, /* By an abort, another run, or a later step */
};
#define COMMAND_IMPORT_SOURCE_BYTES_MAX 128
#define COMMAND_IMPORT_HEAD_BYTES       16
#define COMMAND_IMPORT_VERSION_BYTES    8
/* JavaScript counts exactly up to 2^53, which leaves 10^15 revisions. */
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

/* Of puts, locks and unlocks in a transaction. A lock that ends with its holder keeps its lease at any
 * put that names none. */
enum command_option {
    COMMAND_HAS_LEASE = 1,  /* Set by the encoder if the operation has a lease */
    COMMAND_KEEP_FLAGS = 2, /* The key keeps the flags that it has */
    COMMAND_KEEP_LEASE = 4, /* The key keeps its lease */
    COMMAND_LOCK_ENDS = 8,  /* The locked key ends with its holder */
    /* Earlier operations change the holder. So the proposer has checked it, and guards the key */
    COMMAND_HOLDER_CHECKED = 16,
    COMMAND_KEEP_EXPIRY = 32, /* The key keeps its expires_ms */
};

/* Of a client's request, from cluster version 3 on: a refusal is not kept, so the same id can be tried again. */
#define COMMAND_REQUEST_WAITS 2

/* What the result says of a command with a client's id that has succeeded, from cluster version 3 on. */
enum command_mark {
    COMMAND_KEPT = 1,     /* Always */
    COMMAND_CHANGED = 2,  /* It has taken the revision of the result */
    COMMAND_REPEATED = 4, /* The result is that of an earlier command, which may have differed */
};

/* What a guard compares, and how. An absent key has 0 everywhere, and so has a lock whose lease is
 * over. */
enum command_field {
    COMMAND_MOD_REVISION,
    COMMAND_CREATE_REVISION,
    COMMAND_VERSION,
    COMMAND_KEY_LEASE,
    COMMAND_HOLDER,
    COMMAND_LOCK_TOKEN,
    COMMAND_IS_DATA, /* 1: the key exists, and is no lock that ends with its holder */
};
enum command_comparison { COMMAND_EQUAL, COMMAND_NOT_EQUAL, COMMAND_LESS, COMMAND_GREATER };
#define COMMAND_GUARD(field, comparison) ((uint8_t)((field) | (comparison) << 4))
#define COMMAND_ANY_NUMBER               UINT64_MAX

/* The kind of a lease: a sum of these, and of a session's lock delay. */
enum command_lease {
    COMMAND_LEASE_RELEASES = 0, /* The keys that it holds stay when it ends */
    COMMAND_LEASE_DELETES = 1,  /* They end with it */
    COMMAND_LEASE_SESSION =
        2, /* Its beginning and its end take a revision. See state/machine/session.h */
};
#define COMMAND_LEASE_DELAY_SHIFT  2 /* Of the lock delay in ms */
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
};

/* The number of bytes for command_encode. 0: the command is not valid, for example because of its
 * size. The limit is 1 GiB. */
size_t command_size(enum command_type type, const struct command_op *ops, size_t n_ops);
/* Writes exactly command_size bytes. */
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
/* Returns the command's copy. */
void *command_entry_add(struct command_entry_writer *writer, const void *command, size_t bytes);
void command_entry_end(struct command_entry_writer *writer);

#endif
