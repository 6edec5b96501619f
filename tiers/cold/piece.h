/* Reads a segment sequentially in *pieces*: chunks of the file that are loaded into memory. Any
 * thread may use it.
 *
 * Unlike a scan (cold.h), it holds no resources between two pieces, can also read the segment that
 * is still being written, and stops at the first damage.
 */
#ifndef TIERS_COLD_PIECE_H
#define TIERS_COLD_PIECE_H

#include "cold/cold.h"
#include "tiers/packed.h"

struct cold_piece;

/* Reads about a megabyte from `offset` on, and waits for the disk. The piece has at least the
 * record that begins there. Offset 0 stands for the first record.
 *
 * TIERS_NOT_FOUND: the segment ends there. TIERS_STALE: no such segment. TIERS_CORRUPT,
 * TIERS_VERSION, TIERS_IO, TIERS_ACCESS, TIERS_NO_MEMORY. */
[[nodiscard]] int cold_piece_read(struct cold *cold, uint64_t segment, uint64_t offset,
                                  struct cold_piece **ret_piece);
/* Like cold_piece_read, but reads up to `end`, which must be the end of a record. */
[[nodiscard]] int cold_piece_read_to(struct cold *cold, uint64_t segment, uint64_t offset,
                                     uint64_t end, struct cold_piece **ret_piece);
/* Like cold_piece_read_to, for a read that a client waits for. It counts like that of a
 * cold_reader: background work gives way, and a modelled disk delays it. A failure does not count
 * against the disk's health, so the caller should then read the client's record alone. */
[[nodiscard]] int cold_piece_read_for_client(struct cold *cold, uint64_t segment, uint64_t offset,
                                             uint64_t end, struct cold_piece **ret_piece);
bool cold_piece_has(const struct cold_piece *piece, const struct cold_location *place);
/* Gets the record at `place`, like cold_piece_next. `key_hash`, the record_key_hash of its key,
 * selects among the members of a pack. Consecutive calls for one pack decode it once. Returns
 * TIERS_NOT_FOUND if the piece does not contain that record. */
[[nodiscard]] int cold_piece_get(struct cold_piece *piece, const struct cold_location *place,
                                 uint64_t key_hash, struct cold_item *ret_item);
/* Frees the piece. Call it soon: an open piece keeps a deleted segment's disk space from being
 * freed. */
void cold_piece_close(struct cold_piece *piece);

/* Verifies and decodes the next record, and also sets its compressed `frame`. The record is valid
 * until the next call. Returns TIERS_NOT_FOUND at the end of the piece. Other errors:
 * TIERS_CORRUPT, TIERS_IO, TIERS_NO_MEMORY. */
[[nodiscard]] int cold_piece_next(struct cold_piece *piece, struct cold_item *ret_item);
/* Returns the dictionary that a record's frame names, or NULL on failure. The piece holds the
 * reference. */
const struct tiers_dictionary *cold_piece_dictionary(struct cold_piece *piece, uint32_t id);
/* Returns the offset at which to read the next piece: just after the records returned so far. A
 * pack counts as returned with its last member. */
uint64_t cold_piece_offset(const struct cold_piece *piece);

/* Returns true if the record's file is missing, ends before the record does, or cannot be opened. A
 * read reports a missing or short file as TIERS_CORRUPT, just like damaged bytes. */
bool cold_place_is_away(struct cold *cold, const struct cold_location *place);

#endif
