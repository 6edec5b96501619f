/* Saves the Bloom filters of runs in files, and loads them when the index is opened. See
 * warm/filter_file.h.
 *
 * warm/warm.h defines the terms.
 */
#include "warm/filter_file.h"

#include "base/file.h"
#include "warm/filter.h"
#include "warm/private.h"

#include <assert.h>
#include <sys/stat.h>
#include <unistd.h>

#define META_FILTERS "filters"

static struct file_path path_of(const char *directory, const struct warm_run *run)
{
    return file_path_of("%s/filter.%u", directory, run->id);
}

static MDB_val words_of(const struct warm_filter *filter)
{
    return warm_val((const void *)(uintptr_t)filter->words, filter->n_words * sizeof(uint64_t));
}

int warm_filter_files_row_put(const struct warm_view *view)
{
    struct warm_runs *runs = view->runs;
    assert(runs->n <= WARM_RUNS_MAX);
    uint64_t numbers[WARM_RUNS_MAX] = {mdb_txn_id(view->txn)}, any = 0;
    for (size_t i = 1; i < runs->n; i++) {
        struct warm_run *run = &runs->runs[i];
        if (run->file_check == 0 && run->is_filtered && !warm_runs_is_target(runs, i) &&
            warm_is_alone(view->warm)) {
            const MDB_val words = words_of(run->filter);
            run->file_check = XXH3_64bits(words.mv_data, words.mv_size);
        }
        any |= numbers[i] = run->file_check;
    }
    if (any == 0) {
        return 0;
    }
    return warm_meta_numbers_put(view->txn, view->warm->meta, META_FILTERS, numbers, runs->n);
}

/* Whether `run` has a filter file that no run of the list `runs` has. */
static bool file_is_unlisted(const struct warm_run *run, const struct warm_runs *runs)
{
    for (size_t i = 1; i < runs->n; i++) {
        if (runs->runs[i].id == run->id && runs->runs[i].file_check == run->file_check) {
            return false;
        }
    }
    return run->file_check != 0;
}

void warm_filter_files_save(const struct warm *warm, const struct warm_runs *before)
{
    for (size_t i = 1; i < before->n; i++) {
        if (file_is_unlisted(&before->runs[i], warm->runs)) {
            (void)file_unlink(AT_FDCWD, path_of(warm->directory, &before->runs[i]).text);
        }
    }
    for (size_t i = 1; i < warm->runs->n; i++) {
        const struct warm_run *run = &warm->runs->runs[i];
        if (!file_is_unlisted(run, before)) {
            continue;
        }
        const int fd = file_open(AT_FDCWD, path_of(warm->directory, run).text,
                                 O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW, WARM_FILE_MODE);
        if (fd >= 0) {
            const MDB_val words = words_of(run->filter);
            (void)file_write(fd, words.mv_data, words.mv_size, 0);
            (void)close(fd);
        }
    }
}

/* Reads the run's filter from `fd`, and installs it if its checksum equals `check`. */
static void run_load(struct warm_run *run, int fd, uint64_t check)
{
    struct stat status;
    const uint64_t n_words =
        fstat(fd, &status) == 0 ? (uint64_t)status.st_size / sizeof(uint64_t) : 0;
    if (n_words == 0) {
        return;
    }
    struct warm_filter *filter = warm_filter_new((n_words - 1) * WARM_FILTER_KEYS_PER_WORD);
    if (filter == NULL) {
        return;
    }
    const MDB_val words = words_of(filter);
    run->is_filtered = file_read(fd, words.mv_data, words.mv_size, 0) == (ssize_t)words.mv_size &&
                       XXH3_64bits(words.mv_data, words.mv_size) == check;
    warm_filter_release(run->is_filtered ? run->filter : filter);
    if (run->is_filtered) {
        run->filter = filter;
        run->file_check = check;
    }
}

void warm_filter_files_load(const struct warm *warm, MDB_txn *txn, const char *directory,
                            uint64_t transaction)
{
    struct warm_runs *runs = warm->runs;
    assert(atomic_load(&runs->references) == 1);
    uint64_t numbers[WARM_RUNS_MAX];
    if (runs->n < 2 ||
        warm_meta_numbers_get(txn, warm->meta, META_FILTERS, numbers, runs->n) != 0 ||
        numbers[0] != transaction) {
        return;
    }
    for (size_t i = 1; i < runs->n; i++) {
        const int fd = file_open(AT_FDCWD, path_of(directory, &runs->runs[i]).text, O_RDONLY, 0);
        if (fd >= 0) {
            run_load(&runs->runs[i], fd, numbers[i]);
            (void)close(fd);
        }
    }
}
