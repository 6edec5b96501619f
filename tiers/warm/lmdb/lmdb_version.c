/* Refuses the versions of LMDB whose layout differs from warm/lmdb/layout.h: in the build, as the
 * library of a running program, and as the writer of a file. See tiers/lmdb_version.h and
 * warm/lmdb/lmdb_version.h. */
#include "warm/lmdb/lmdb_version.h"

#include "base/error_text.h"
#include "base/file.h"
#include "warm/lmdb/layout.h"

#include <inttypes.h>
#include <lmdb.h>

/* LMDB's previews of version 1.0 call themselves 0.9.90. CMakeLists.txt has the same limit. */
#define IS_KNOWN(major, minor, patch) ((major) == 0 && (minor) == 9 && (patch) < 90)
#define KNOWN_TEXT                    "LMDB 0.9 below 0.9.90"

static_assert(IS_KNOWN(MDB_VERSION_MAJOR, MDB_VERSION_MINOR, MDB_VERSION_PATCH),
              "the tier engine needs " KNOWN_TEXT);

/* In every format, the magic number and the format's version follow the header of a meta page. That
 * header has 16 bytes in LMDB 0.9, and 24 in LMDB 1.0. This is the longest one to allow for. */
#define HEADER_BYTES_MAX 64

int tiers_lmdb_version_check(char *error_text, size_t error_text_size)
{
    int major = 0;
    int minor = 0;
    int patch = 0;
    (void)mdb_version(&major, &minor, &patch);
    if (IS_KNOWN(major, minor, patch)) {
        return 0;
    }
    error_text_print(error_text, error_text_size,
                     "this program runs with LMDB %d.%d.%d, but needs " KNOWN_TEXT, major, minor,
                     patch);
    return TIERS_VERSION;
}

/* Returns the format's version if the magic number is at `offset`, and 0 otherwise. */
static uint64_t format_at(int fd, uint64_t offset)
{
    unsigned char bytes[8];
    if (file_read(fd, bytes, sizeof(bytes), offset) != (ssize_t)sizeof(bytes) ||
        layout_number_get(bytes, 0, 4) != LAYOUT_LMDB_MAGIC) {
        return 0;
    }
    return layout_number_get(bytes, 4, 4);
}

/* Whether the second meta page has this format too, at any page size. If it does not, the first one
 * may only have a flipped bit. */
static bool second_page_agrees(int fd, uint64_t header_bytes, uint64_t format)
{
    for (uint64_t page_bytes = LAYOUT_PAGE_MIN; page_bytes <= LAYOUT_PAGE_MAX; page_bytes *= 2) {
        if (format_at(fd, page_bytes + header_bytes) == format) {
            return true;
        }
    }
    return false;
}

int warm_lmdb_version_check_file(int fd, const char *name, char *error_text, size_t error_text_size)
{
    for (uint64_t header_bytes = LAYOUT_PAGE_HEADER_BYTES; header_bytes <= HEADER_BYTES_MAX;
         header_bytes += 8) {
        const uint64_t format = format_at(fd, header_bytes);
        if (format > LAYOUT_LMDB_VERSION && second_page_agrees(fd, header_bytes, format)) {
            error_text_print(error_text, error_text_size,
                             "%s has LMDB's file format %" PRIu64 ", but this program reads only "
                             "that of " KNOWN_TEXT,
                             name, format);
            return TIERS_VERSION;
        }
    }
    return 0;
}
