/* A *packed put* carries a zstd frame instead of its value (tiers/frames.h). Only the log and the
 * history have packed puts: requests, and all checks of the write path, use plain commands.
 *
 * The operation has the option COMMAND_PACKED, and its value is, in little-endian:
 *
 *   u32       the low bits of the dictionary's id
 *   u16       length of the plain value
 *   u64       hash of the plain value
 *             the frame
 *
 * All packed puts of an entry use the dictionary that the state has before that entry. Any thread
 * may call these functions.
 */
#ifndef TIERKV_STATE_COMMAND_PACKED_PUT_H
#define TIERKV_STATE_COMMAND_PACKED_PUT_H

#include "state/command/codec.h"
#include "tiers/frames.h"

/* A command with more operations stays plain, and so does its entry. Its values compress well
 * together, and packing them one by one would delay an event loop. */
#define COMMAND_PACK_OPS_MAX 31

/* The frames for the puts of one command. */
struct command_frames {
    uint64_t dictionary_id;
    size_t saved_bytes; /* The packed command is so much shorter */
    /* For each put: the size of its packed value as u16, or 0 if it stays plain; then that value. */
    unsigned char bytes[];
};

/* Compresses the values of a valid command's puts. The caller frees the result. Returns NULL if no
 * value is worth it, or if memory is short. */
struct command_frames *command_frames_make(const struct tiers_shared *shared, const void *command,
                                           size_t bytes);

/* Like command_entry_add, but packs the puts that have frames. The command must have the same puts
 * as at command_frames_make. */
void *command_entry_add_packed(struct command_entry_writer *writer, const void *command,
                               size_t bytes, const struct command_frames *frames);

/* Returns the number by which packed puts name a dictionary. It is never 0. */
uint32_t command_dictionary_number(const struct tiers_dictionary *dictionary);
/* Returns the number of the dictionary that an operation needs, or 0 if it is not packed. */
uint32_t command_op_dictionary(const struct command_op *op);

/* Gets the frame of a packed put, which it borrows. Returns false if `dictionary` is NULL, or not
 * the one that the put needs. */
bool command_op_frame(const struct command_op *op, const struct tiers_dictionary *dictionary,
                      struct tiers_frame *ret_frame);

/* Turns a packed put into a plain one, whose value lies in `buffer`. Leaves any other operation as
 * it is. Returns 0, TIERS_NO_MEMORY, or TIERS_CORRUPT if the frame does not give its value with
 * this dictionary. */
int command_op_unpack(struct command_op *op, const struct tiers_dictionary *dictionary,
                      unsigned char buffer[static TIERS_FRAME_VALUE_BYTES_MAX]);

/* Returns the size of an entry with plain puts in place of its packed ones. */
size_t command_entry_unpacked_bytes(struct command_entry_view entry);
/* Writes that entry. Fails like command_op_unpack. */
int command_entry_unpack(struct command_entry_view entry, const struct tiers_dictionary *dictionary,
                         void *ret_entry);

#endif
