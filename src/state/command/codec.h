/* Decodes commands and entries. Allocates nothing: all results point into the caller's bytes. */
#ifndef TIERKV_STATE_COMMAND_CODEC_H
#define TIERKV_STATE_COMMAND_CODEC_H

#include "state/command/command.h"

#define COMMAND_ENTRY_MAGIC UINT32_C(0x31564b54) /* "TKV1" */

/* Keys of member and cluster commands are ids of 8 bytes, big-endian. */
#define COMMAND_ID_BYTES 8
/* The bytes before a command's first operation, and before the frame of a packed put. */
#define COMMAND_HEAD_BYTES        16
#define COMMAND_PACKED_HEAD_BYTES 14

/* A command that has passed command_decode. Reading its operations needs no further check. */
struct command_view {
    enum command_type type;
    size_t n_ops;
    uint64_t time_ms;
    const unsigned char *signature; /* The client's address and user: see signature.h */
    size_t signature_bytes;
    const unsigned char *next_op; /* The next operation; command_view_next advances this pointer */
};

/* Validates a command, and makes a view of it. Returns 0, or TIERS_CORRUPT if the bytes are not
 * exactly one valid command of a known type. Does not check a member's JSON text. */
int command_decode(const void *bytes, size_t size, struct command_view *ret_view);
/* Makes a view of a command that is known to be valid. Checks nothing. */
struct command_view command_view_of(const void *bytes, size_t size);
/* Decodes the next operation into *ret_op. Call it n_ops times at most. */
void command_view_next(struct command_view *view, struct command_op *ret_op);
/* Like command_view_next, but counts n_ops down, and returns false if no operation is left. */
static inline bool command_view_take(struct command_view *view, struct command_op *ret_op)
{
    if (view->n_ops == 0) {
        return false;
    }
    view->n_ops--;
    command_view_next(view, ret_op);
    return true;
}
static inline struct command_op command_first_op(struct command_view view)
{
    struct command_op op;
    command_view_next(&view, &op);
    return op;
}
/* The last operation holds the change; a request id, an author and a note come before it. */
static inline struct command_op command_last_op(struct command_view view)
{
    struct command_op op = {0};
    while (command_view_take(&view, &op)) {
    }
    return op;
}

/* Encodes a valid operation at `to`, and returns the address behind it. */
unsigned char *command_op_encode(const struct command_op *op, unsigned char *to);

/* Replaces the time_ms of a valid encoded command. In a transaction it also shifts the expiry
 * times, so that the TTLs of the keys count from `start_ms`. */
void command_time_set(void *command, uint64_t time_ms, uint64_t start_ms);
/* This expires_ms marks a put whose value was erased on request from the history, the archive of
 * earlier versions of keys. It never occurs in the Raft log. */
#define COMMAND_ERASED UINT64_MAX
/* Overwrites the value of an encoded plain put, lock or unlock with zeros, and marks it with
 * COMMAND_ERASED. `op` points to the operation's first byte, as command_view.next_op does. */
void command_op_erase(unsigned char *op);
/* Whether this operation of a COMMAND_WRITE or COMMAND_TXN writes a key's value. Puts, locks and
 * unlocks do. */
bool command_op_puts(const struct command_op *op);
/* Whether the operation acquires a lock or campaigns in an election. Clients of etcd do either by a
 * put with a lease. That put has an empty value, or follows a condition in its transaction
 * (`is_guarded`). */
static inline bool command_op_acquires(const struct command_op *op, bool is_guarded)
{
    return op->type == COMMAND_OP_LOCK ||
           (op->type == COMMAND_OP_PUT && op->lease != 0 && (op->value_len == 0 || is_guarded));
}

struct command_entry_view {
    size_t count;              /* Number of commands */
    const unsigned char *next; /* The next command; command_entry_view_next advances this pointer */
};

/* Validates a log entry, and makes a view of it. Returns 0, or TIERS_CORRUPT if the bytes are not
 * exactly one entry of valid commands. */
int command_entry_decode(const void *entry, size_t bytes, struct command_entry_view *ret_view);
/* Sets *ret_command to a view of the next command. Call it `count` times at most. */
void command_entry_view_next(struct command_entry_view *view, struct command_view *ret_command);
/* Like command_entry_view_next, but counts `count` down, and returns false if no command is
 * left. */
static inline bool command_entry_view_take(struct command_entry_view *view,
                                           struct command_view *ret_command)
{
    if (view->count == 0) {
        return false;
    }
    view->count--;
    command_entry_view_next(view, ret_command);
    return true;
}

/* Whether applying this entry may need more space for user keys. Returns true if the entry puts a
 * user key, is compressed, or is damaged. Reads no value. */
bool command_entry_puts_keys(const void *entry, size_t bytes);

/* Whether all bytes are zero, as the padding after a command or a compressed entry must be. */
bool command_padding_valid(const unsigned char *bytes, size_t n);

void command_id_encode(uint64_t id, unsigned char ret_key[static COMMAND_ID_BYTES]);
uint64_t command_id_decode(const unsigned char *key);

#endif
