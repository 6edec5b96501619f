/* The keys and values of the benchmark folder_load. A folder is FOLDER_KEYS keys with a common
 * prefix. Each value holds a stamp: the microsecond at which its write began, by the machine's
 * monotonic clock. Key and stamp decide the rest of the value, so that any run of the program can
 * verify it. */
#ifndef TIERKV_BENCH_SUITE_COMPARE_FOLDER_DATA_H
#define TIERKV_BENCH_SUITE_COMPARE_FOLDER_DATA_H

#include <stddef.h>
#include <stdint.h>

#define FOLDER_KEYS         50
#define FOLDERS_MAX         100000
#define FOLDER_ROOT         "folder/"
#define FOLDER_PREFIX       FOLDER_ROOT "%05zu/"
#define FOLDER_KEY          FOLDER_PREFIX "%02zu"
#define FOLDER_STAMP_DIGITS 15 /* A multiple of 3, so that the stamp fills whole groups of base64 */
#define FOLDER_VALUE_MAX    16384
#define FOLDER_RANGE_BYTES  40

struct folder {
    size_t last_key; /* Number of the key whose write was acknowledged last */
    uint64_t last_stamp;
    uint64_t writes, stamps_sum; /* Number of acknowledged writes, and the sum of their stamps */
};

/* Writes a value of `n` bytes, without a NUL: a JSON document, or the stamp padded with 'v'. */
void folder_value(size_t key, uint64_t stamp, bool json, char *value, size_t n);

/* Whether [from, end) contains the whole JSON document for `key` and `stamp`. With `escaped`, the
 * document's quotes must be escaped as in a JSON string. */
bool folder_has_document(const char *from, const char *end, size_t key, uint64_t stamp, size_t n,
                         bool escaped);

/* Both functions search [from, end), and exit the program if they find nothing. folder_find()
 * returns the position after `text`. folder_stamp() returns the next stamp; with `consul`, it
 * decodes the stamp from the next JSON field "Value". */
const char *folder_find(const char *from, const char *end, const char *text);
uint64_t folder_stamp(const char *from, const char *end, bool consul);

/* Writes the gRPC message that reads or watches a folder, and returns its size: below
 * FOLDER_RANGE_BYTES. */
size_t folder_range(size_t folder, bool watch, char *message);

#endif
