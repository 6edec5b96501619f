/* Saves the access statistics (heat) to a file, and loads them. heat_file.h has the format.
 *
 * A save writes a temporary file and renames it, so a crash of the process leaves a complete file.
 * Nothing is synced: after a power cut, the checksum shows whether the file is usable.
 */
#include "heat/heat_file.h"

#include "base/bytes.h"
#include "base/file.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>
#include <xxhash.h>

#define VERSION_AT  7
#define PIECE_WORDS 4096
/* Loading credits this many reads to each key that was in the hot tier, because only one in eight
 * hits in that tier was counted. */
#define UNCOUNTED_HITS 4

static uint64_t hashes_offset(const struct heat *heat)
{
    return HEAT_FILE_HEADER_BYTES + ((uint64_t)heat_words(heat) + 1) * 8;
}

static bool header_fits(int fd, const struct heat *heat, XXH3_state_t *hash)
{
    unsigned char header[HEAT_FILE_HEADER_BYTES];
    if (file_read(fd, header, sizeof(header), 0) != (ssize_t)sizeof(header) ||
        memcmp(header, HEAT_FILE_MAGIC, VERSION_AT) != 0 ||
        header[VERSION_AT] > HEAT_FILE_VERSION ||
        bytes_little_endian_get(header + 8, 8) != heat_words(heat)) {
        return false;
    }
    return XXH3_64bits_update(hash, header, sizeof(header)) == XXH_OK;
}

/* Reads all 64-bit words of statistics from the file. Adds them to `hash` unless that is NULL, and
 * stores them in `heat` if `load` is set. Returns false on failure. */
static bool words_read(int fd, struct heat *heat, XXH3_state_t *hash, bool load)
{
    unsigned char bytes[PIECE_WORDS * 8];
    uint64_t words[PIECE_WORDS];
    size_t total = heat_words(heat);
    for (size_t first = 0; first < total; first += PIECE_WORDS) {
        size_t n = total - first < PIECE_WORDS ? total - first : PIECE_WORDS;
        uint64_t offset = HEAT_FILE_HEADER_BYTES + (uint64_t)first * 8;
        if (file_read(fd, bytes, n * 8, offset) != (ssize_t)(n * 8)) {
            return false;
        }
        if (hash != NULL && XXH3_64bits_update(hash, bytes, n * 8) != XXH_OK) {
            return false;
        }
        for (size_t i = 0; i < n; i++) {
            words[i] = bytes_little_endian_get(bytes + i * 8, 8);
        }
        if (load) {
            heat_load(heat, first, words, n);
        }
    }
    return true;
}

static bool heat_file_intact(int fd, struct heat *heat, XXH3_state_t *hash)
{
    (void)XXH3_64bits_reset(hash);
    if (!header_fits(fd, heat, hash) || !words_read(fd, heat, hash, false)) {
        return false;
    }
    unsigned char sum[8];
    return file_read(fd, sum, sizeof(sum), hashes_offset(heat) - sizeof(sum)) ==
               (ssize_t)sizeof(sum) &&
           bytes_little_endian_get(sum, 8) == XXH3_64bits_digest(hash);
}

static void hashes_read(int fd, struct heat *heat)
{
    unsigned char bytes[PIECE_WORDS * 8];
    ssize_t n;
    for (uint64_t at = hashes_offset(heat); (n = file_read(fd, bytes, sizeof(bytes), at)) >= 8;
         at += (uint64_t)n) {
        for (size_t i = 0; i < (size_t)n / 8 * UNCOUNTED_HITS; i++) {
            tracker_touch(heat_tracker(heat),
                          bytes_little_endian_get(bytes + i / UNCOUNTED_HITS * 8, 8),
                          HEAT_USE_READ);
        }
    }
}

bool heat_file_load(const char *directory, struct heat *heat)
{
    int fd = file_open(AT_FDCWD, file_path_of("%s/" HEAT_FILE_NAME, directory).text, O_RDONLY, 0);
    if (fd < 0) {
        return false;
    }
    XXH3_state_t *hash = XXH3_createState();
    const bool taken =
        hash != NULL && heat_file_intact(fd, heat, hash) && words_read(fd, heat, NULL, true);
    XXH3_freeState(hash);
    if (taken) {
        hashes_read(fd, heat);
    }
    close(fd);
    return taken;
}

/* Writes all words of `heat`, and adds them to `hash`. Leaves a hole in the file for a chunk of
 * zeros, because the sketch of a small store is mostly empty. Returns false on failure. */
static bool words_write(int fd, const struct heat *heat, XXH3_state_t *hash)
{
    unsigned char bytes[PIECE_WORDS * 8];
    uint64_t words[PIECE_WORDS];
    size_t total = heat_words(heat);
    for (size_t first = 0; first < total; first += PIECE_WORDS) {
        size_t n = total - first < PIECE_WORDS ? total - first : PIECE_WORDS;
        uint64_t any = 0;
        heat_save(heat, first, words, n);
        for (size_t i = 0; i < n; i++) {
            bytes_little_endian_put(bytes + i * 8, words[i], 8);
            any |= words[i];
        }
        uint64_t offset = HEAT_FILE_HEADER_BYTES + (uint64_t)first * 8;
        if (XXH3_64bits_update(hash, bytes, n * 8) != XXH_OK ||
            (any != 0 && file_write(fd, bytes, n * 8, offset) != 0)) {
            return false;
        }
    }
    return true;
}

static bool heat_file_write(int fd, const struct heat *heat, XXH3_state_t *hash)
{
    unsigned char header[HEAT_FILE_HEADER_BYTES] = HEAT_FILE_MAGIC;
    unsigned char sum[8];
    header[VERSION_AT] = HEAT_FILE_VERSION;
    bytes_little_endian_put(header + 8, heat_words(heat), 8);
    (void)XXH3_64bits_reset(hash);
    (void)XXH3_64bits_update(hash, header, sizeof(header));
    if (file_write(fd, header, sizeof(header), 0) != 0 || !words_write(fd, heat, hash)) {
        return false;
    }
    bytes_little_endian_put(sum, XXH3_64bits_digest(hash), 8);
    return file_write(fd, sum, sizeof(sum), hashes_offset(heat) - sizeof(sum)) == 0;
}

/* Writes the key hashes that `next` supplies, from offset `at` on. Returns the end offset, or 0 on
 * failure. */
static uint64_t hashes_write(int fd, uint64_t at, heat_file_hashes next, void *context)
{
    unsigned char bytes[PIECE_WORDS * 8];
    uint64_t hashes[PIECE_WORDS];
    for (size_t n; (n = next(context, hashes, PIECE_WORDS)) > 0; at += n * 8) {
        for (size_t i = 0; i < n; i++) {
            bytes_little_endian_put(bytes + i * 8, hashes[i], 8);
        }
        if (file_write(fd, bytes, n * 8, at) != 0) {
            return 0;
        }
    }
    return at;
}

uint64_t heat_file_save(const char *directory, const struct heat *heat, heat_file_hashes next,
                        void *context)
{
    const struct file_path path = file_path_of("%s/" HEAT_FILE_NAME, directory);
    const struct file_path new_path = file_path_of("%s.new", path.text);
    int fd = file_open(AT_FDCWD, new_path.text, O_WRONLY | O_CREAT | O_TRUNC, 0600);
    if (fd < 0) {
        return 0;
    }
    uint64_t bytes = 0;
    XXH3_state_t *hash = XXH3_createState();
    if (hash != NULL && heat_file_write(fd, heat, hash)) {
        bytes = hashes_write(fd, hashes_offset(heat), next, context);
    }
    XXH3_freeState(hash);
    if (close(fd) != 0 || bytes == 0 || file_rename(AT_FDCWD, new_path.text, path.text) != 0) {
        (void)file_unlink(AT_FDCWD, new_path.text);
        return 0;
    }
    return bytes;
}
