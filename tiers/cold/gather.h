/* Records of many segments in memory: read in disk order, and returned in the order in which they were added.
 * Add all, read all, take all, clear. It keeps no file between two calls. Mover thread. */
#ifndef TIERS_COLD_GATHER_H
#define TIERS_COLD_GATHER_H

#include "cold/cold.h"

struct cold_gather;

/* A record's location, and a number that grows in the order of adding. */
struct gather_place {
    uint64_t segment, offset;
    uint32_t bytes, at;
};

/* Into disk order. */
void gather_places_sort(struct gather_place *places, size_t n);

/* It takes `bytes` of memory, below 4 GiB, and a buffer of 2 MiB. NULL: out of memory. */
struct cold_gather *cold_gather_new(struct cold *cold, size_t bytes);
/* NULL is ignored. */
void cold_gather_free(struct cold_gather *gather);
void cold_gather_clear(struct cold_gather *gather);

/* False: it is full. It passes over a record that could never fit. */
bool cold_gather_add(struct cold_gather *gather, const struct cold_location *location);

/* One read of at most a megabyte; adds its size to *bytes. TIERS_NOT_FOUND: all is read. After any other error
 * the unread records of *ret_segment are left out, and the work may go on. TIERS_STALE: they were dropped. */
int cold_gather_read(struct cold_gather *gather, uint64_t *bytes, uint64_t *ret_segment);

/* The present record, verified and with its frame, valid as for cold_scan_next. TIERS_NOT_FOUND: there is none
 * left. Other errors concern only this record, whose location is set. TIERS_STALE: it was dropped or left out. */
int cold_gather_get(struct cold_gather *gather, struct cold_item *ret_item);
void cold_gather_advance(struct cold_gather *gather);

#endif
