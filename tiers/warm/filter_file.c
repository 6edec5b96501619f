/* See warm/filter_file.h. */
#include "warm/filter_file.h"

#include "base/file.h"
#include "warm/filter.h"
#include "warm/private.h"

#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

static const char *path_of(const char *directory, char ret_path[WARM_PATH_BYTES])
{
    snprintf(ret_path, WARM_PATH_BYTES, "%s/filters", directory);
    return ret_path;
}

/* The totals have the sum of the checks of all blocks. So no other index has this seed. */
static uint64_t check_of(const struct warm_runs *runs, size_t place,
                         const struct warm_filter *filter, uint64_t n_words)
{
    const struct warm_run *run = &runs->runs[place];
    const uint64_t facts[] = {XXH3_64bits(&runs->totals, sizeof(runs->totals)), runs->transaction,
                              run->id, run->entries, run->weight};
    return XXH3_64bits_withSeed((const void *)(uintptr_t)filter->words, n_words * sizeof(uint64_t),
                                XXH3_64bits(facts, sizeof(facts)));
}

static bool run_save(const struct warm_runs *runs, size_t place, int fd)
{
    const struct warm_filter *filter = runs->runs[place].filter;
    const uint64_t n_words = runs->runs[place].is_filtered ? filter->n_words : 0;
    const uint64_t check = check_of(runs, place, filter, n_words);
    return file_write(fd, &n_words, sizeof(n_words), FILE_STREAM) == 0 &&
           file_write(fd, (const void *)(uintptr_t)filter->words, n_words * sizeof(uint64_t),
                      FILE_STREAM) == 0 &&
           file_write(fd, &check, sizeof(check), FILE_STREAM) == 0;
}

void warm_filter_file_save(const struct warm_runs *runs, const char *directory)
{
    char path[WARM_PATH_BYTES];
    const int fd = runs->n > 1
                       ? file_open(AT_FDCWD, path_of(directory, path),
                                   O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW, WARM_FILE_MODE)
                       : -1;
    for (size_t i = 1; fd >= 0 && i < runs->n && run_save(runs, i, fd); i++) {
    }
    if (fd >= 0) {
        (void)close(fd);
    }
}

static bool bytes_read(int fd, void *bytes, size_t n)
{
    return file_read(fd, bytes, n, FILE_STREAM) == (ssize_t)n;
}

static bool run_load(struct warm_runs *runs, size_t place, int fd, uint64_t file_bytes)
{
    struct warm_run *run = &runs->runs[place];
    uint64_t n_words, check;
    if (!bytes_read(fd, &n_words, sizeof(n_words)) || n_words > file_bytes / sizeof(uint64_t)) {
        return false;
    }
    struct warm_filter *filter =
        warm_filter_new(n_words > 0 ? (n_words - 1) * WARM_FILTER_KEYS_PER_WORD : 0);
    const bool is_intact =
        filter != NULL &&
        bytes_read(fd, (void *)(uintptr_t)filter->words, n_words * sizeof(uint64_t)) &&
        bytes_read(fd, &check, sizeof(check)) && check == check_of(runs, place, filter, n_words);
    run->is_filtered = is_intact && n_words > 0;
    warm_filter_release(run->is_filtered ? run->filter : filter);
    run->filter = run->is_filtered ? filter : run->filter;
    return is_intact;
}

void warm_filter_file_load(struct warm_runs *runs, const char *directory)
{
    char path[WARM_PATH_BYTES];
    struct stat status;
    const int fd = runs->n > 1 ? file_open(AT_FDCWD, path_of(directory, path), O_RDONLY, 0) : -1;
    if (fd < 0) {
        return;
    }
    const uint64_t bytes = fstat(fd, &status) == 0 ? (uint64_t)status.st_size : 0;
    for (size_t i = 1; i < runs->n && run_load(runs, i, fd, bytes); i++) {
    }
    (void)close(fd);
}
