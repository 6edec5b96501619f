/* Opens and closes the LMDB environment of the warm tier, and keeps the settings of the open index.
 * One thread opens and closes.
 *
 * Opening takes these steps:
 * 1. Lock the directory, or fail with TIERS_LOCKED.
 * 2. Check the file's pages before LMDB reads them (warm/lmdb/check.h).
 * 3. Open the environment (warm/lmdb/environment.h). Extend a truncated file, because reading the map
 *    beyond its end would crash the process. The zero pages then count as damaged.
 * 4. Open or create the trees. Load the format, the runs, the position, the counts and the
 *    dictionaries (warm/contents.h). An unknown format fails with TIERS_VERSION.
 * 5. Compute the first Bloom filters. If the whole file was checked, read all items, and compare
 *    their digests with the state hash.
 * 6. Sync the directory.
 *
 * Damage fails a step with TIERS_CORRUPT.
 *
 * warm/warm.h defines the terms.
 */
#include "base/damage_site.h"
#include "base/error_text.h"
#include "warm/contents.h"
#include "warm/lmdb/check.h"
#include "warm/lmdb/environment.h"
#include "warm/lmdb/gaps.h"
#include "warm/lmdb/scrub.h"
#include "warm/lmdb/vital.h"
#include "warm/merge.h"
#include "warm/moves.h"
#include "warm/private.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* By default, a file up to this size is checked whole at opening (warm_check). Checking a larger
 * file would make the start slow. */
#define CHECK_BYTES_MAX_DEFAULT (256ull << 20)
/* Opening computes the Bloom filters for this many bytes of the newest runs. The mover computes the
 * others later. */
#define FILTERED_BYTES (64u << 20)

static int file_check(struct warm *warm, const char *directory, uint64_t bytes_max, bool is_lenient,
                      char *error_text, size_t error_text_size)
{
    char path[WARM_PATH_BYTES];
    if (snprintf(path, sizeof(path), "%s/data.mdb", directory) >= (int)sizeof(path)) {
        return 0; /* environment_make reports that the path is too long */
    }
    warm->is_checked = access(path, F_OK) != 0 && errno == ENOENT;
    if (warm->is_checked) {
        return 0;
    }
    return warm_check(path, bytes_max != 0 ? bytes_max : CHECK_BYTES_MAX_DEFAULT, is_lenient,
                      &warm->is_checked, error_text, error_text_size);
}

static int digests_add(struct warm_read *read, enum tiers_space space, uint64_t *digests)
{
    const void *key = NULL;
    size_t key_len = 0;
    struct warm_item item;
    int error;
    while ((error = warm_next(read, space, key, key_len, &key, &key_len, &item)) == 0) {
        *digests += item.digest;
    }
    return error == TIERS_NOT_FOUND ? 0 : error;
}

/* Adds the digests of all user and system keys to *digests. */
static int all_digests_add(struct warm *warm, uint64_t *digests)
{
    struct warm_read *read = NULL;
    int error = warm_snapshot_open(warm, &read);
    for (enum tiers_space space = 0; space <= TIERS_SPACE_SYSTEM && error == 0; space++) {
        error = digests_add(read, space, digests);
    }
    warm_read_close(read);
    return error;
}

/* Runs step 5 of the list at the top of this file. Reading all items through LMDB is safe only
 * after all pages have been checked. */
static int items_load(struct warm *warm, const char *directory, char *error_text,
                      size_t error_text_size)
{
    uint64_t digests = 0;
    int error = 0;
    if (warm_filters_due(warm)) {
        error = warm_filters_step(warm, FILTERED_BYTES);
    }
    /* In an unchecked file, ignore damage here: a run can be read without its filter, and the mover
     * will report the damage. */
    if (error == TIERS_CORRUPT && !warm->is_checked) {
        error = 0;
    }
    if (error == 0 && warm->is_checked) {
        error = all_digests_add(warm, &digests);
    }
    warm->adds_up = !warm->is_checked || warm->is_inexact || digests == warm->position.state_hash;
    if (error) {
        error_text_print(error_text, error_text_size, "cannot read the keys of %s/data.mdb: %s",
                         directory, tiers_strerror(error));
    }
    return error;
}

/* Scrubs the whole index, and returns 0 if the engine can serve despite any damage found. A damaged
 * header of an overflow page is acceptable only if its row is damaged too. Such a row is never
 * deleted, whereas deleting a sound row would make LMDB trust the header. */
static int scrub_whole_index(struct warm *warm, bool *ret_has_damaged_blocks, char *error_text,
                             size_t error_text_size)
{
    struct warm_scrub *scrub = NULL;
    struct warm_scrub_piece piece = {0};
    int error = warm_scrub_open(warm, &scrub);
    if (error == 0) {
        warm_scrub_tolerate(scrub, NULL);
        error = warm_scrub_step(scrub, UINT64_MAX, &piece);
        if (*warm_scrub_error_text(scrub) != '\0') {
            error_text_print(error_text, error_text_size, "%s", warm_scrub_error_text(scrub));
        }
        warm_scrub_close(scrub);
    }
    *ret_has_damaged_blocks = piece.index_damaged || warm->is_inexact;
    const bool is_tolerable =
        piece.index_damaged ? warm->runs->totals.rows == 0 : !warm->has_damaged_pages;
    if (error != TIERS_NOT_FOUND) {
        return error;
    }
    if (!is_tolerable) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    return 0;
}

/* How much damage is accepted when the index is opened. OPEN_SOUND accepts none. OPEN_TOLERANT
 * accepts damaged blocks and items. OPEN_UNREAD does too, and reads no block at all. */
enum opening { OPEN_SOUND, OPEN_TOLERANT, OPEN_UNREAD };

/* Accepts an index with damaged blocks or items. Returns TIERS_CORRUPT if it still has rows of an
 * earlier format, or if a damaged page makes it unsafe to change. */
static int damage_accept(struct warm *warm)
{
    warm->adds_up = true;
    if (warm->runs->totals.rows > 0) {
        return DAMAGE_FOUND(TIERS_CORRUPT);
    }
    if (!warm->has_damaged_pages) {
        return 0;
    }
    return scrub_whole_index(warm, &(bool){false}, NULL, 0);
}

/* Runs the steps at the top of this file. After a failure the caller closes `warm`. */
static int index_load(struct warm *warm, const char *directory, uint64_t map_bytes,
                      uint64_t check_bytes_max, enum opening opening, char *error_text,
                      size_t error_text_size)
{
    int error = warm_directory_lock(directory, &warm->lock_fd, error_text, error_text_size);
    if (error) {
        return error;
    }
    error = warm_environment_allocate_readers(directory, error_text, error_text_size);
    if (error) {
        return error;
    }
    error = file_check(warm, directory, check_bytes_max, false, error_text, error_text_size);
    if (error == TIERS_CORRUPT && opening != OPEN_SOUND) {
        warm->has_damaged_pages = true;
        error = file_check(warm, directory, check_bytes_max, true, error_text, error_text_size);
    }
    if (error) {
        return error;
    }
    error = warm_environment_open(warm, directory, map_bytes, error_text, error_text_size);
    if (error) {
        return error;
    }
    error = warm_contents_load(warm, directory, error_text, error_text_size);
    if (error) {
        return error;
    }
    if (opening != OPEN_UNREAD) {
        error = items_load(warm, directory, error_text, error_text_size);
        if (opening == OPEN_TOLERANT && (error == 0 || error == TIERS_CORRUPT)) {
            error = damage_accept(warm);
        }
        if (error) {
            return error;
        }
    }
    return warm_environment_sync_names(directory, error_text, error_text_size);
}

/* Allocates the state of an index, and opens it. Frees everything after a failure. */
static int index_open(const char *directory, uint64_t map_bytes, uint64_t check_bytes_max,
                      enum opening opening, struct warm **ret_warm, char *error_text,
                      size_t error_text_size)
{
    struct warm *warm = calloc(1, sizeof(*warm));
    if (warm == NULL || (warm->runs = warm_runs_copy(NULL)) == NULL) {
        free(warm);
        error_text_print(error_text, error_text_size, "out of memory");
        return TIERS_NO_MEMORY;
    }
    warm->lock_fd = -1;
    warm->has_vital = warm_vital_exists(directory);
    warm->direct_fd = WARM_NOT_OPENED;
    pthread_mutex_init(&warm->mutex, NULL);
    const int error = index_load(warm, directory, map_bytes, check_bytes_max, opening, error_text,
                                 error_text_size);
    if (error) {
        warm_close(warm);
        return error;
    }
    *ret_warm = warm;
    return 0;
}

int warm_open(const char *directory, uint64_t map_bytes, uint64_t check_bytes_max,
              struct warm **ret_warm, char *error_text, size_t error_text_size)
{
    warm_gap_forget();
    return index_open(directory, map_bytes, check_bytes_max, OPEN_SOUND, ret_warm, error_text,
                      error_text_size);
}

struct damage_site warm_damage_site_append(char *error_text, size_t error_text_size)
{
    const struct damage_site site = damage_site_take();
    if (error_text != NULL) {
        const size_t len = strnlen(error_text, error_text_size);
        error_text_print(error_text + len, error_text_size - len, "%s", site.text);
    }
    return site;
}

int warm_open_damaged(const char *directory, struct warm **ret_warm, char *error_text,
                      size_t error_text_size)
{
    const int error =
        index_open(directory, 0, UINT64_MAX, OPEN_UNREAD, ret_warm, error_text, error_text_size);
    /* Append the source location of the check that found the damage to the error text. If there is
     * no error text, the location stays in this thread's note, where the caller can get it with
     * damage_site_take. */
    if (error == TIERS_CORRUPT && error_text != NULL) {
        (void)warm_damage_site_append(error_text, error_text_size);
    }
    return error;
}

int warm_index_check(const char *directory, bool *ret_has_damaged_blocks, char *error_text,
                     size_t error_text_size)
{
    struct warm *warm = NULL;
    error_text_print(error_text, error_text_size, "%s/data.mdb does not pass its check", directory);
    int error = warm_open_damaged(directory, &warm, error_text, error_text_size);
    if (error == 0) {
        error = scrub_whole_index(warm, ret_has_damaged_blocks, error_text, error_text_size);
        warm_close(warm);
    }
    return error;
}

int warm_structure_check(const char *directory)
{
    return warm_index_check(directory, &(bool){false}, NULL, 0);
}

int warm_open_tolerant(const char *directory, uint64_t map_bytes, uint64_t check_bytes_max,
                       struct warm **ret_warm)
{
    char ignored[1];
    return index_open(directory, map_bytes, check_bytes_max, OPEN_TOLERANT, ret_warm, ignored,
                      sizeof(ignored));
}

bool warm_adds_up(const struct warm *warm)
{
    return warm->adds_up;
}

void warm_overwrite_allow(struct warm *warm, bool is_allowed)
{
    warm->may_overwrite = is_allowed;
    warm->has_peers = !is_allowed;
}

/* Decides whether a key may be changed although its old item is unreadable. Refuses while rows of
 * an earlier format exist, because only an entry in a new run can supersede a damaged item. */
bool warm_overwrites(struct warm *warm, enum tiers_space space, int error)
{
    struct warm_usage usage;
    if (error != TIERS_CORRUPT || space == TIERS_SPACE_SYSTEM || !warm->may_overwrite) {
        return false;
    }
    warm_usage(warm, &usage);
    if (usage.rows > 0) {
        return false;
    }
    warm->is_inexact = true;
    return true;
}

bool warm_is_inexact(const struct warm *warm)
{
    return warm->is_inexact;
}

bool warm_checked(const struct warm *warm)
{
    return warm->is_checked;
}

void warm_close(struct warm *warm)
{
    assert(warm->runs_coming == NULL);
    if (warm->env != NULL) {
        mdb_env_close(warm->env);
    }
    if (warm->lock_fd >= 0) {
        close(warm->lock_fd);
    }
    if (warm->direct_fd >= 0) {
        close(warm->direct_fd);
    }
    warm_moves_free(warm->moves);
    warm_runs_release(warm->runs);
    warm_encoder_free(&warm->encoder);
    warm_dictionaries_free(&warm->dictionaries);
    pthread_mutex_destroy(&warm->mutex);
    free(warm);
}

void warm_position(struct warm *warm, struct tiers_position *ret_position)
{
    pthread_mutex_lock(&warm->mutex);
    *ret_position = warm->position;
    pthread_mutex_unlock(&warm->mutex);
}

uint64_t warm_segment_next_id(struct warm *warm)
{
    pthread_mutex_lock(&warm->mutex);
    uint64_t next = warm->next_segment;
    pthread_mutex_unlock(&warm->mutex);
    return next;
}

bool warm_runs_due(struct warm *warm)
{
    pthread_mutex_lock(&warm->mutex);
    const bool is_due = warm->runs->n == 0;
    pthread_mutex_unlock(&warm->mutex);
    return is_due;
}

void warm_cached_set(struct warm *warm, bool is_cached)
{
    atomic_store(&warm->is_cached, is_cached);
}

void warm_sync_skip(struct warm *warm)
{
    /* This call fails only for flags that cannot be changed at run time. */
    (void)mdb_env_set_flags(warm->env, MDB_NOSYNC, 1);
}
