/* Reads a segment from its start, one piece at a time, on any thread. Unlike a scan (cold.h) it holds
 * nothing between two pieces, takes the active segment, too, and ends at the first damage. */
#ifndef TIERS_COLD_PIECE_H
#define TIERS_COLD_PIECE_H

#include "cold/cold.h"

struct cold_piece;

/* Reads about a megabyte from `offset` on, and waits for the disk. The piece has at least the record that
 * begins there. Offset 0 stands for the first record.
 *
 * TIERS_NOT_FOUND: the segment ends there. TIERS_STALE: no such segment. TIERS_CORRUPT, TIERS_VERSION,
 * TIERS_IO, TIERS_ACCESS, TIERS_NO_MEMORY. */
int cold_piece_read(struct cold *cold, uint64_t segment, uint64_t offset,
                    struct cold_piece **ret_piece);
/* The same up to `end`, where a record ends. */
int cold_piece_read_to(struct cold *cold, uint64_t segment, uint64_t offset, uint64_t end,
                       struct cold_piece **ret_piece);
/* Makes that record the next one. False: the piece does not have it. */
bool cold_piece_seek(struct cold_piece *piece, const struct cold_location *place);
/* Close it soon: it keeps the space of a deleted segment. */
void cold_piece_close(struct cold_piece *piece);

/* The next record, verified, and valid until the next call. TIERS_NOT_FOUND: the piece has no further
 * one. TIERS_CORRUPT, TIERS_IO, TIERS_NO_MEMORY. */
int cold_piece_next(struct cold_piece *piece, struct cold_item *ret_item);
/* Where the next piece begins: behind the records that were returned. */
uint64_t cold_piece_offset(const struct cold_piece *piece);

/* Whether the record's file is missing, ends before the record does, or cannot be opened. A read calls that damage. */
bool cold_place_is_away(struct cold *cold, const struct cold_location *place);

#endif
