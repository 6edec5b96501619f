/* Damage in LMDB's own pages makes a read fail. It never hides a key, or shows an older version. */
#include "lib/test.h"

#include "lib/random.h"
#include "tiers/warm/batch.h"
#include "tiers/warm/lmdb/holes.h"
#include "tiers/warm/lmdb/layout.h"
#include "tiers/warm/merge.h"
#include "unit/tiers/warm/fixture.h"

#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#define KEYS         900
#define VALUE_BYTES  1000
#define PAGE_BYTES   4096
#define SECTOR_BYTES 512

enum verdict { RIGHT = 10, NOTICED, WRONG, CRASHED };

static uint64_t revisions[KEYS];
static size_t key_bytes, n_keys;

static const char *key_of(size_t number)
{
    static char key[TIERS_LONG_KEY_BYTES_MAX];
    memset(key, 'x', key_bytes);
    key[snprintf(key, sizeof(key), "k%04zu", number)] = '/';
    return key;
}

/* One run. */
static void keys_write(struct fixture *f, size_t step, uint64_t revision)
{
    struct warm_write *write = begin(f);
    for (size_t i = 0; i < n_keys; i += step) {
        unsigned char value[VALUE_BYTES];
        const struct tiers_meta meta = {
            .create_revision = 1, .mod_revision = revision, .version = revision};
        random_mix_fill(revision * KEYS + i, value, sizeof(value));
        assert_int_equal(warm_put_inline(write, TIERS_SPACE_USER, key_of(i), key_bytes, &meta, 77,
                                         value, sizeof(value)),
                         0);
        revisions[i] = revision;
    }
    assert_int_equal(warm_write_commit(write), 0);
}

/* A base, and two runs that each replace some keys. No free page keeps an earlier copy of a leaf. */
static void store_fill(struct fixture *f)
{
    uint64_t hand = 0;
    keys_write(f, 1, 1);
    for (bool is_last = false; !is_last;) {
        assert_int_equal(warm_major_step(f->warm, WARM_MERGE_BYTES, &is_last), 0);
    }
    keys_write(f, 2, 2);
    keys_write(f, 3, 3);
    assert_int_equal(warm_pages_release(f->warm), 0);
    assert_int_equal(warm_holes_wipe(f->warm, &hand), TIERS_NOT_FOUND);
}

static enum verdict worse(enum verdict so_far, int error, const struct warm_item *item, size_t i)
{
    const bool is_wrong =
        error == TIERS_NOT_FOUND || (error == 0 && item->meta.mod_revision != revisions[i]);
    return is_wrong || so_far == WRONG ? WRONG : error != 0 ? NOTICED : so_far;
}

/* Each key by a look-up, by a batch, and by a walk that begins anew after an error. */
static enum verdict keys_read(struct fixture *f)
{
    struct warm_read *read = NULL;
    struct warm_item item;
    enum verdict verdict = RIGHT;
    if (warm_read_open(f->warm, &read) != 0 || warm_read_begin(read) != 0) {
        return NOTICED;
    }
    for (size_t turn = 0; turn < 2 * n_keys; turn++) {
        const size_t i = turn / 2;
        if (turn % 2 == 1) {
            warm_batch_run(read, NULL, &(struct tiers_key){key_of(i), key_bytes}, 1);
        }
        const int error = warm_get(read, TIERS_SPACE_USER, key_of(i), key_bytes, &item);
        verdict = worse(verdict, error, &item, i);
    }
    for (size_t i = 0; i < n_keys; i++) {
        const void *key = NULL;
        size_t len = 0;
        int error = warm_next(read, TIERS_SPACE_USER, i > 0 ? key_of(i - 1) : "",
                              i > 0 ? key_bytes : 0, &key, &len, &item);
        if (error == 0 && memcmp(key, key_of(i), len) != 0) {
            error = TIERS_NOT_FOUND;
        }
        verdict = worse(verdict, error, &item, i);
    }
    warm_read_close(read);
    return verdict;
}

static enum verdict keys_read_apart(struct fixture *f)
{
    int status = 0;
    const pid_t child = fork();
    if (child == 0) {
        prctl(PR_SET_DUMPABLE, 0);
        signal(SIGSEGV, SIG_DFL);
        signal(SIGBUS, SIG_DFL);
        _exit((int)keys_read(f));
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    return WIFEXITED(status) ? (enum verdict)WEXITSTATUS(status) : CRASHED;
}

/* Returns whether a read has noticed it. LMDB follows a flipped offset or length wherever it leads, so that may crash. */
static bool damage_try(struct fixture *f, int fd, off_t at, const unsigned char *page,
                       const unsigned char *damaged, bool may_crash)
{
    assert_int_equal(pwrite(fd, damaged, PAGE_BYTES, at), PAGE_BYTES);
    enum verdict verdict = keys_read_apart(f);
    verdict = verdict == CRASHED && may_crash ? NOTICED : verdict;
    assert_int_equal(pwrite(fd, page, PAGE_BYTES, at), PAGE_BYTES);
    for (size_t i = 0; i < PAGE_BYTES; i++) {
        if (page[i] != damaged[i] && verdict != RIGHT && verdict != NOTICED) {
            fail_msg("verdict %d: page %zu of kind %d has %#x for %#x at %zu", verdict,
                     (size_t)at / PAGE_BYTES, page[LAYOUT_PAGE_FLAGS_AT], damaged[i], page[i], i);
        }
    }
    return verdict == NOTICED;
}

/* In each page: zeros in every sector, and flips in the count of its nodes, in their offsets and in them. */
static void pages_damage(struct fixture *f, unsigned flips)
{
    struct random random = random_new();
    unsigned char page[PAGE_BYTES], damaged[PAGE_BYTES];
    char path[TEMP_FOLDER_PATH_BYTES + 16];
    size_t n_noticed = 0;
    store_fill(f);
    assert_int_equal(keys_read_apart(f), RIGHT);
    snprintf(path, sizeof(path), "%s/data.mdb", f->folder);
    const int fd = open(path, O_RDWR | O_CLOEXEC);
    for (off_t at = 0; pread(fd, page, PAGE_BYTES, at) == PAGE_BYTES; at += PAGE_BYTES) {
        if (layout_number_get(page, 0, 8) != (uint64_t)at / PAGE_BYTES ||
            (page[LAYOUT_PAGE_FLAGS_AT] != LAYOUT_PAGE_LEAF &&
             page[LAYOUT_PAGE_FLAGS_AT] != LAYOUT_PAGE_BRANCH)) {
            continue;
        }
        const size_t lower = layout_number_get(page, LAYOUT_PAGE_LOWER_AT, 2);
        const size_t upper = layout_number_get(page, LAYOUT_PAGE_UPPER_AT, 2);
        for (size_t in = 0; in < PAGE_BYTES; in += SECTOR_BYTES) {
            memcpy(damaged, page, PAGE_BYTES);
            memset(damaged + in, 0, SECTOR_BYTES);
            n_noticed += damage_try(f, fd, at, page, damaged, false);
        }
        for (unsigned i = 0; i < flips; i++) {
            const size_t in = i % 8 == 0   ? LAYOUT_PAGE_LOWER_AT
                              : i % 8 == 1 ? random_below(&random, lower)
                                           : upper + random_below(&random, PAGE_BYTES - upper);
            memcpy(damaged, page, PAGE_BYTES);
            damaged[in] ^= (unsigned char)(1u << random_below(&random, 8));
            n_noticed += damage_try(f, fd, at, page, damaged, true);
        }
    }
    close(fd);
    assert_true(n_noticed >= 20);
}

IN_RUNS(no_damaged_page_hides_a_key)
{
    key_bytes = 14; /* Nodes of 32 bytes, so that a flipped offset leads to another node */
    n_keys = KEYS;
    pages_damage(*test_state, (unsigned)environment_number("TIERKV_ROUNDS", 32));
}

IN_RUNS(no_damaged_page_hides_a_long_key)
{
    key_bytes = 600;
    n_keys = KEYS / 10;
    pages_damage(*test_state, (unsigned)environment_number("TIERKV_ROUNDS", 32) / 4);
}
