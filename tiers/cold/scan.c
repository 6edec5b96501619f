/* Scans a whole segment, for compaction and for the background check of the files: see
 * cold_scan_open in cold.h.
 *
 * scan_window.c reads a window of the file into memory; this file finds the records in it.
 *
 * Zeros in place of a record's magic number begin the padding that a sync has added, up to the next
 * block. Any other bytes that are not an intact record are damage; so is a block that the disk
 * cannot read. The scan then looks for the next intact record. It tries every multiple of
 * COLD_RECORD_ALIGN, where the checksum tells a record from other bytes. It ignores a damaged
 * record's length, which might lead past intact records.
 *
 * A pack is verified and decoded as a whole, and its members are then returned one by one.
 *
 * The caller may append to the cold tier meanwhile: its writes overlap with the scan. Runs on the
 * engine's background thread, the mover.
 */
#include "cold/scan_window.h"

#include "base/bytes.h"
#include "base/number.h"

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

struct cold_scan {
    struct scan_window window;
    uint64_t position; /* File offset of the current record if `end` is set, else of the next */
    uint64_t end;      /* End of the current record according to its header; 0: no current record */
    /* After damage: the offset from which to search for an intact record. Otherwise 0. */
    uint64_t resume;
    bool lacks_dictionary; /* The disk could not read the segment's dictionary */
    /* If the current record is a pack: its members, and how many of them were returned. */
    struct cold_pack *pack;
    bool is_in_pack;
    size_t n_returned;
};

static struct cold *cold_of(const struct cold_scan *scan)
{
    return scan->window.cold;
}

/* ---- Finding and decoding records, and skipping damage ---- */

static bool bytes_are_zero(const unsigned char *bytes, size_t n_bytes)
{
    for (size_t i = 0; i < n_bytes; i++) {
        if (bytes[i] != 0) {
            return false;
        }
    }
    return true;
}

/* If `*position` is at padding, moves it to the next block. */
static int padding_skip(struct cold_scan *scan, uint64_t *position)
{
    const unsigned char *bytes = NULL;
    int status = scan_window_hold(&scan->window, *position, COLD_RECORD_ALIGN, &bytes);
    if (status != 0 || !bytes_are_zero(bytes, 4)) {
        return status;
    }
    uint64_t end = cold_align_up(*position);
    status = scan_window_hold(&scan->window, *position, (size_t)(end - *position), &bytes);
    if (status != 0) {
        return status;
    }
    if (end == *position || !bytes_are_zero(bytes, (size_t)(end - *position))) {
        return scan_window_corrupt(&scan->window, *position, "zeros where a record should be");
    }
    *position = end;
    return 0;
}

/* Loads the record at `position` into the window, using the length in its unverified header.
 * *ret_end gets the end of the record, or 0 if the header is invalid. */
static int record_hold(struct cold_scan *scan, uint64_t position, const unsigned char **ret_bytes,
                       uint64_t *ret_end)
{
    *ret_end = 0;
    int status = scan_window_hold(&scan->window, position, COLD_RECORD_HEADER_BYTES, ret_bytes);
    if (status != 0) {
        return status;
    }
    size_t n_bytes = 0;
    if (cold_record_size(*ret_bytes, &n_bytes) != 0) {
        return scan_window_corrupt(&scan->window, position, "no record header");
    }
    *ret_end = position + n_bytes;
    return scan_window_hold(&scan->window, position, n_bytes, ret_bytes);
}

/* Verifies and decodes the record from `position` to `end`, which is in the window. A pack goes to
 * scan->pack instead of `ret_item`. */
static int record_decode(struct cold_scan *scan, uint64_t position, uint64_t end,
                         struct cold_item *ret_item)
{
    const unsigned char *bytes = scan->window.bytes + (position - scan->window.offset);
    size_t n_bytes = (size_t)(end - position);
    struct cold_dictionary *dictionary = NULL;
    uint32_t id = cold_record_dictionary(bytes);
    int status = 0;
    if (id != 0) {
        status = cold_dictionaries_get(&cold_of(scan)->dictionaries, &cold_of(scan)->files,
                                       scan->window.file, id, &dictionary);
    }
    if (status == TIERS_NO_MEMORY) {
        return cold_fail(cold_of(scan), status, "out of memory for a dictionary");
    }
    if (status != 0) {
        scan->lacks_dictionary |= status == TIERS_IO || status == TIERS_ACCESS;
        return scan_window_corrupt(&scan->window, position,
                                   "the dictionary of a record is missing or damaged");
    }
    if (cold_pack_begins(bytes)) {
        status = cold_pack_decode(scan->pack, bytes, n_bytes, dictionary);
    } else {
        status = cold_record_decode(cold_of(scan)->codec, bytes, n_bytes, dictionary, ret_item);
    }
    cold_dictionary_release(dictionary);
    if (status == TIERS_CORRUPT) {
        return scan_window_corrupt(&scan->window, position, "the record's checksum is wrong");
    }
    if (status != 0) {
        return cold_fail(cold_of(scan), status, "out of memory to scan a cold segment");
    }
    ret_item->location = (struct cold_location){
        .segment = scan->window.file->id, .offset = position, .bytes = (uint32_t)n_bytes};
    return 0;
}

/* Loads, verifies and decodes the record at `position`. */
static int record_read(struct cold_scan *scan, uint64_t position, struct cold_item *ret_item)
{
    const unsigned char *bytes = NULL;
    uint64_t end = 0;
    int status = record_hold(scan, position, &bytes, &end);
    if (status != 0) {
        return status;
    }
    return record_decode(scan, position, end, ret_item);
}

/* Returns the first offset after the damage at `at` where a record may begin. An unreadable block
 * is skipped as a whole. */
static uint64_t offset_after_damage(const struct cold_scan *scan, uint64_t at)
{
    uint64_t readable_from = scan->window.readable_from;
    return readable_from > at ? readable_from : at + COLD_RECORD_ALIGN;
}

/* Finds the next intact record from scan->resume on. If there is none, moves scan->position to the
 * file's end. */
static int intact_find(struct cold_scan *scan)
{
    uint64_t at = scan->resume;
    while (at + COLD_RECORD_HEADER_BYTES <= scan->window.file_bytes) {
        const unsigned char *bytes = NULL;
        struct cold_item item;
        scan->resume = scan->window.readable_from = 0;
        int status = scan_window_hold(&scan->window, at, COLD_RECORD_HEADER_BYTES, &bytes);
        if (status == 0 && bytes_little_endian_get(bytes, 4) == COLD_RECORD_MAGIC) {
            status = record_read(scan, at, &item);
        } else if (status == 0) {
            status = TIERS_NOT_FOUND;
        }
        if (status == 0) {
            break;
        }
        if (status != TIERS_NOT_FOUND && status != TIERS_CORRUPT) {
            return status;
        }
        at = offset_after_damage(scan, at);
    }
    scan->resume = scan->window.readable_from = 0;
    /* Never move the position backwards. In an empty file it would return to 0, and the scan would
     * begin again. */
    const uint64_t file_bytes = scan->window.file_bytes;
    scan->position = at + COLD_RECORD_HEADER_BYTES <= file_bytes ? at : number_max(at, file_bytes);
    return 0;
}

/* ---- Opening a scan, and stepping from record to record ---- */

/* Checks the segment's header and dictionary. *ret_end gets the offset at which they end, or the
 * end of the first block if the header cannot be used. */
static int header_check(struct cold_scan *scan, uint64_t *ret_end)
{
    *ret_end = COLD_BLOCK_BYTES;
    const unsigned char *bytes = NULL;
    int status = scan_window_hold(&scan->window, 0, COLD_BLOCK_BYTES, &bytes);
    if (status != 0) {
        return status;
    }
    struct cold_header header;
    status = cold_header_read(scan->window.file->id, bytes, &header);
    if (status == TIERS_VERSION) {
        return cold_fail(cold_of(scan), status,
                         "cold segment %016" PRIx64 " in %s has an unknown format version",
                         scan->window.file->id, cold_of(scan)->files.directory);
    }
    if (status != 0) {
        return scan_window_corrupt(&scan->window, 0, "no segment header");
    }
    if (header.dictionary_bytes == 0) {
        return 0;
    }
    *ret_end = COLD_BLOCK_BYTES + cold_align_up(header.dictionary_bytes);
    status = scan_window_hold(&scan->window, COLD_BLOCK_BYTES, header.dictionary_bytes, &bytes);
    if (status == 0 && XXH3_64bits(bytes, header.dictionary_bytes) != header.dictionary_checksum) {
        status = scan_window_corrupt(&scan->window, COLD_BLOCK_BYTES,
                                     "the dictionary's checksum is wrong");
    }
    return status;
}

int cold_scan_open(struct cold *cold, uint64_t id, struct cold_scan **ret_scan)
{
    if (cold->stopped) {
        return TIERS_STOPPED;
    }
    struct cold_scan *scan = calloc(1, sizeof(*scan));
    struct cold_pack *pack = cold_pack_new();
    if (scan == NULL || pack == NULL) {
        free(scan);
        cold_pack_free(pack);
        return cold_fail(cold, TIERS_NO_MEMORY, "out of memory to scan a cold segment");
    }
    int status = scan_window_open(&scan->window, cold, id);
    if (status != 0) {
        free(scan);
        cold_pack_free(pack);
        return status;
    }
    scan->pack = pack;
    *ret_scan = scan;
    return 0;
}

void cold_scan_close(struct cold_scan *scan)
{
    if (scan == NULL) {
        return;
    }
    cold_pack_free(scan->pack);
    if (scan_window_close(&scan->window)) {
        free(scan);
    }
}

void cold_scan_show_blanks(struct cold_scan *scan)
{
    cold_pack_show_blanks(scan->pack);
}

uint64_t cold_scan_bytes_read(const struct cold_scan *scan)
{
    return scan->window.bytes_read;
}

enum cold_sight cold_scan_sight(const struct cold_scan *scan)
{
    if (scan->window.is_short) {
        return COLD_SAW_SHORT_FILE;
    }
    return scan->window.unreadable > 0 || scan->lacks_dictionary ? COLD_SAW_READ_ERRORS
                                                                 : COLD_SAW_ALL;
}

/* Moves scan->position to the start of the next record, or to the end of the file. */
static int skip_to_record(struct cold_scan *scan)
{
    if (scan->resume != 0) {
        const int status = intact_find(scan);
        if (status != 0) {
            return status;
        }
    }
    if (scan->position == 0) {
        const int status = header_check(scan, &scan->position);
        scan->resume = status == TIERS_CORRUPT ? scan->position : 0;
        if (status != 0) {
            return status;
        }
    }
    if (scan->position < scan->window.file_bytes) {
        return padding_skip(scan, &scan->position);
    }
    return 0;
}

/* Advances to the next record, and loads it into the window without verifying it. Skips the
 * segment's header, padding, and damage that an earlier call has reported. */
static int next_find(struct cold_scan *scan, const unsigned char **ret_bytes)
{
    if (scan->end != 0) {
        scan->position = scan->end;
        scan->end = 0;
    }
    int status = skip_to_record(scan);
    if (status != 0) {
        goto fail;
    }
    if (scan->position >= scan->window.file_bytes) {
        if (!scan->window.cut) {
            return TIERS_NOT_FOUND;
        }
        scan->window.cut = false;
        return scan_window_corrupt(&scan->window, scan->window.file_bytes, "the file ends there");
    }
    uint64_t end = 0;
    status = record_hold(scan, scan->position, ret_bytes, &end);
    if (status != 0) {
        goto fail;
    }
    scan->end = end;
    return 0;

fail:
    if (status == TIERS_CORRUPT) {
        if (scan->resume == 0) {
            scan->resume = offset_after_damage(scan, scan->position);
        }
        scan->window.cut = false;
    }
    return status;
}

static struct cold_location current_location(const struct cold_scan *scan)
{
    return (struct cold_location){.segment = scan->window.file->id,
                                  .offset = scan->position,
                                  .bytes = (uint32_t)(scan->end - scan->position)};
}

/* Verifies and decodes the current record or pack. After damage, the scan goes on behind it. */
static int current_decode(struct cold_scan *scan, struct cold_item *ret_item)
{
    int status = record_decode(scan, scan->position, scan->end, ret_item);
    if (status != 0) {
        scan->end = 0;
    }
    if (status == TIERS_CORRUPT) {
        scan->resume = offset_after_damage(scan, scan->position);
    }
    return status;
}

int cold_scan_peek(struct cold_scan *scan, struct cold_item *ret_item)
{
    if (cold_of(scan)->stopped || scan->window.bytes == NULL) {
        return TIERS_STOPPED;
    }
    if (cold_files_deleted(&cold_of(scan)->files, scan->window.file)) {
        return TIERS_STALE;
    }
    while (!scan->is_in_pack || scan->n_returned == cold_pack_count(scan->pack)) {
        const unsigned char *bytes = NULL;
        scan->is_in_pack = false;
        int status = next_find(scan, &bytes);
        if (status != 0) {
            return status;
        }
        if (!cold_pack_begins(bytes)) {
            cold_record_peek(bytes, ret_item);
            ret_item->location = current_location(scan);
            return 0;
        }
        status = current_decode(scan, ret_item);
        if (status != 0) {
            return status;
        }
        scan->is_in_pack = true;
        scan->n_returned = 0;
    }
    scan->n_returned++;
    return cold_scan_read(scan, ret_item);
}

int cold_scan_read(struct cold_scan *scan, struct cold_item *ret_item)
{
    assert(scan->end != 0);
    if (!scan->is_in_pack) {
        return current_decode(scan, ret_item);
    }
    ret_item->location = current_location(scan);
    cold_pack_get(scan->pack, scan->n_returned - 1, ret_item);
    return 0;
}

void cold_scan_return(struct cold_scan *scan)
{
    if (scan->is_in_pack) {
        scan->n_returned--;
    } else {
        scan->end = 0;
    }
}

int cold_scan_next(struct cold_scan *scan, struct cold_item *ret_item)
{
    int status = cold_scan_peek(scan, ret_item);
    if (status != 0) {
        return status;
    }
    return cold_scan_read(scan, ret_item);
}
