/* Writes and reads the progress file of an unfinished installation. checkpoint/progress.h has the
 * format. */
#include "checkpoint/progress.h"

#include "base/bytes.h"
#include "base/file.h"

#include <xxhash.h>

#define MAGIC      "TKVPROG1"
#define WORDS      (sizeof(struct checkpoint_progress) / 8)
#define HASH_AT    (8 + 8 * WORDS)
#define FILE_BYTES (HASH_AT + 8)

static struct file_path path_of(const char *warm_dir)
{
    return file_path_of("%s/progress", warm_dir);
}

int checkpoint_progress_store(const char *warm_dir, const struct checkpoint_progress *progress)
{
    unsigned char bytes[FILE_BYTES] = MAGIC;
    uint64_t words[WORDS];
    memcpy(words, progress, sizeof(words));
    for (size_t i = 0; i < WORDS; i++) {
        bytes_little_endian_put(bytes + 8 + 8 * i, words[i], 8);
    }
    bytes_little_endian_put(bytes + HASH_AT, XXH3_64bits(bytes, HASH_AT), 8);
    return file_replace(path_of(warm_dir).text, bytes, sizeof(bytes));
}

int checkpoint_progress_remove(const char *warm_dir)
{
    if (file_unlink(AT_FDCWD, path_of(warm_dir).text) != 0) {
        return -1;
    }
    return file_path_sync(warm_dir);
}

bool checkpoint_progress_load(const char *warm_dir, struct checkpoint_progress *ret_progress)
{
    unsigned char bytes[FILE_BYTES + 1];
    uint64_t words[WORDS];
    if (file_load(AT_FDCWD, path_of(warm_dir).text, bytes, sizeof(bytes)) != FILE_BYTES ||
        memcmp(bytes, MAGIC, 8) != 0 ||
        bytes_little_endian_get(bytes + HASH_AT, 8) != XXH3_64bits(bytes, HASH_AT)) {
        return false;
    }
    for (size_t i = 0; i < WORDS; i++) {
        words[i] = bytes_little_endian_get(bytes + 8 + 8 * i, 8);
    }
    memcpy(ret_progress, words, sizeof(words));
    return true;
}

void tiers_checkpoint_installed(const char *warm_dir, struct tiers_checkpoint_place *ret_place)
{
    struct checkpoint_progress progress = {0};
    (void)checkpoint_progress_load(warm_dir, &progress);
    *ret_place = progress.place;
}
