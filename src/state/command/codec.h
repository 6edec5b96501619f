/* Decodes commands and entries. Allocates nothing: all results point into the caller's bytes. */
#ifndef TIERKV_STATE_COMMAND_CODEC_H
#define TIERKV_STATE_COMMAND_CODEC_H

#include "state/command/command.h"

#define COMMAND_ENTRY_MAGIC UINT32_C(0x31564b54) /* "TKV1" */

/* Keys of member and cluster commands are ids of 8 bytes, big-endian. */
#define COMMAND_ID_BYTES 8

/* A command that has passed command_decode. Reading its operations needs no further check. */
struct command_view {
    enum command_type type;
    size_t n_ops;
    uint64_t time_ms;
    const unsigned char *signature; /* See signature.h */
    size_t signature_bytes;
    const unsigned char *next_op; /* command_view_next moves it on */
};

/* 0, or TIERS_CORRUPT: the bytes are not exactly one valid command of a known type. Does not check
 * a member's JSON text. */
int command_decode(const void *bytes, size_t size, struct command_view *ret_view);
/* The same without a check, for a command that is valid. */
struct command_view command_view_of(const void *bytes, size_t size);
/* Returns the next operation. Call it n_ops times at most. */
void command_view_next(struct command_view *view, struct command_op *ret_op);

/* Gives a valid command another time_ms. The times to live of its keys then count from `start_ms`. */
void command_time_set(void *command, uint64_t time_ms, uint64_t start_ms);
/* The expires_ms of a put whose value the history has erased. The log has no such put. */
#define COMMAND_ERASED UINT64_MAX
/* Fills the value of a put, a lock or an unlock with zeros, and marks it so. `op` is where next_op had been. */
void command_op_erase(unsigned char *op);
/* Whether the operation sets a user key, in a WRITE or a TXN. */
bool command_op_puts(const struct command_op *op);
/* Whether it takes a lock or stands in an election. Clients of etcd do both by a put with a lease. That has no value, or a
 * guard precedes it in its command. */
static inline bool command_op_acquires(const struct command_op *op, bool is_guarded)
{
    return op->type == COMMAND_OP_LOCK ||
           (op->type == COMMAND_OP_PUT && op->lease != 0 && (op->value_len == 0 || is_guarded));
}
/* Whether a valid command has a note or COMMAND_KEEP_EXPIRY, which release 0.2 cannot decode. */
bool command_notes_or_keeps(const void *command, size_t bytes);

struct command_entry_view {
    size_t count;              /* Number of commands */
    const unsigned char *next; /* command_entry_view_next moves it on */
};

/* 0, or TIERS_CORRUPT: the bytes are not exactly one entry of valid commands. */
int command_entry_decode(const void *entry, size_t bytes, struct command_entry_view *ret_view);
/* Returns the next command. Call it `count` times at most. */
void command_entry_view_next(struct command_entry_view *view, struct command_view *ret_command);

/* Whether user keys may need more room after this entry: it puts a user key, is compressed, or is
 * damaged. Reads no value. */
bool command_entry_puts_keys(const void *entry, size_t bytes);

/* Whether all bytes are zero, as after a command or a compressed entry. */
bool command_padding_valid(const unsigned char *bytes, size_t n);

void command_id_encode(uint64_t id, unsigned char ret_key[static COMMAND_ID_BYTES]);
uint64_t command_id_decode(const unsigned char *key);

#endif
