/* Reads records of many segments into memory in disk order, and returns them in the order in which
 * they were added.
 *
 * To use it, add all locations, and call cold_gather_read until everything is read. Then take each
 * record with cold_gather_get and cold_gather_advance, and finally call cold_gather_clear. No file
 * is held between two calls. Runs on the engine's background thread, the mover.
 */
#ifndef TIERS_COLD_GATHER_H
#define TIERS_COLD_GATHER_H

#include "cold/cold.h"

struct cold_gather;

/* A record's location. `at` grows with each added record, so sorting by it restores their order. */
struct gather_place {
    uint64_t segment, offset;
    uint32_t bytes, plain_bytes, at;
};

/* Sorts locations into disk order: by segment, by offset, and then by `at`. */
void gather_places_sort(struct gather_place *places, size_t n);

/* Allocates a cold_gather with `bytes` of memory (below 4 GiB) for records, plus a read buffer of 2
 * MiB. Returns NULL if out of memory. */
struct cold_gather *cold_gather_new(struct cold *cold, size_t bytes);
/* Frees the cold_gather. Accepts NULL. */
void cold_gather_free(struct cold_gather *gather);
void cold_gather_clear(struct cold_gather *gather);

/* Adds a record to be read. Returns false if the memory is full. A record that could never fit is
 * skipped, and the result is true. */
bool cold_gather_add(struct cold_gather *gather, const struct cold_location *location,
                     const void *key, size_t key_len, size_t value_len);

/* Performs the next disk read, of at most a megabyte, and adds its size to *bytes. Returns
 * TIERS_NOT_FOUND once all records are read.
 *
 * After any other error, the unread records of segment *ret_segment are skipped, and the caller may
 * continue. TIERS_STALE means that the segment was deleted or truncated.
 */
[[nodiscard]] int cold_gather_read(struct cold_gather *gather, uint64_t *bytes,
                                   uint64_t *ret_segment);

/* Verifies and decodes the current record, and also sets its compressed `frame`. The pointers in
 * *ret_item are valid until the next record is decoded, here or by a scan. Returns TIERS_NOT_FOUND
 * after the last record.
 *
 * Other errors concern only this record, and ret_item->location is still set. TIERS_STALE means
 * that its segment was deleted, or that cold_gather_read has skipped the record after an error.
 */
[[nodiscard]] int cold_gather_get(struct cold_gather *gather, struct cold_item *ret_item);
void cold_gather_advance(struct cold_gather *gather);

#endif
