/* Sets aside what does not fit the data directory, for force_new_cluster: see set_aside.h.
 *
 * Each step is a rename, or a copy that is durable before its original is cut. After a crash the
 * next start finds the remaining work, and begins a new folder for it.
 */
#include "node/directory/set_aside.h"

#include "base/file.h"
#include "cluster/replica/replica.h"
#include "runtime/log.h"
#include "tiers/reconcile.h"

#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

#define NOTE_BYTES 64

/* ---- The identity file, and the note that keeps the node out of its old cluster ---- */

bool set_aside_is_spent(const char *directory)
{
    char path[PATH_MAX];
    struct replica_stored stored;
    snprintf(path, sizeof(path), "%s/node", directory);
    return replica_stored_read(path, "", NULL, &stored, NULL, 0) == 0 && stored.is_recovery_done;
}

void set_aside_arm(const char *directory)
{
    char path[PATH_MAX];
    snprintf(path, sizeof(path), "%s/node", directory);
    if (set_aside_is_spent(directory) && replica_stored_arm(path) != 0) {
        log_warning("force_new_cluster stays without effect: a file cannot be written",
                    LOG_TEXT("path", path));
    }
}

/* Gets the note's path, and its text for the node's present cluster. */
static int set_aside_note_make(const struct datadir *datadir, const struct own_files *own,
                               char ret_path[PATH_MAX], char ret_text[NOTE_BYTES])
{
    struct replica_stored stored;
    if (replica_stored_read(datadir->identity_path, "", NULL, &stored, own->error_text,
                            own->error_text_size) != 0) {
        return -1;
    }
    snprintf(ret_path, PATH_MAX, "%s.apart", datadir->identity_path);
    snprintf(ret_text, NOTE_BYTES, "tierkv-apart 1\n%016" PRIx64 "\n", stored.cluster_id);
    return 0;
}

static int set_aside_note_write(const struct datadir *datadir, const struct own_files *own)
{
    char path[PATH_MAX], text[NOTE_BYTES];
    if (set_aside_note_make(datadir, own, path, text) != 0) {
        return -1;
    }
    if (file_replace(path, text, strlen(text)) != 0) {
        return own_explain(own, "write", path);
    }
    return 0;
}

int set_aside_note_check(const struct directory_pairing *pairing)
{
    const struct own_files *own = pairing->own;
    char path[PATH_MAX], text[NOTE_BYTES], found[NOTE_BYTES];
    snprintf(path, sizeof(path), "%s.apart", pairing->datadir->identity_path);
    if (file_load(AT_FDCWD, path, found, sizeof(found)) < 0) {
        if (errno == ENOENT) {
            return 0;
        }
        own_explain(own, "read", path);
        return DIRECTORY_PAIRING_UNREAD;
    }
    if (set_aside_note_make(pairing->datadir, own, path, text) != 0) {
        return DIRECTORY_PAIRING_UNREAD;
    }
    if (strcmp(found, text) != 0) {
        return 0;
    }
    return own_fail(
        own,
        "%s and %s were from different times, and the node has not formed its new cluster "
        "yet. Start it with --force-new-cluster again, or let --rejoin get all data from the "
        "other nodes",
        pairing->datadir->directory, pairing->datadir->cold_directory);
}

/* ---- Moving folders and segments ---- */

/* Durably creates the folder COLD_DIR/set-aside.N, with the first number that is free. */
static int set_aside_folder_make(const struct datadir *datadir, const struct own_files *own,
                                 char ret_path[PATH_MAX])
{
    int result;
    unsigned number = 0;
    do {
        snprintf(ret_path, PATH_MAX, "%s/set-aside.%u", datadir->cold_directory, ++number);
        result = file_folder_make(AT_FDCWD, ret_path, 0700);
    } while (result != 0 && errno == EEXIST);
    if (result != 0 || file_parent_sync(ret_path) != 0) {
        return own_explain(own, "create", ret_path);
    }
    return 0;
}

/* Ends the work on a folder. An empty one goes, so that failing starts leave nothing behind. */
static void set_aside_folder_end(const char *path)
{
    if (file_folder_remove(path) != 0) {
        log_warning("files of cold_dir that do not fit data_dir are set aside",
                    LOG_TEXT("folder", path),
                    LOG_TEXT("remedy", "remove it once you need no lost value; it may hold the "
                                       "only copy of those, and also erased values"));
    }
}

static int set_aside_live_folder_make(const struct datadir *datadir, const struct own_files *own)
{
    if ((file_folder_make(AT_FDCWD, datadir->live.cold, 0700) != 0 && errno != EEXIST) ||
        file_parent_sync(datadir->live.cold) != 0) {
        return own_explain(own, "create", datadir->live.cold);
    }
    return own_state_mark(own, datadir->cold_directory, datadir->state);
}

/* Moves the other states, and with `takes_history` the history. Writes nothing if there is nothing
 * to move, so that an ordinary recovery works on a full cold disk. */
static int set_aside_move(const struct datadir *datadir, const struct own_files *own,
                          bool takes_history)
{
    char folder[PATH_MAX];
    const int others = own_states_others(own, datadir->cold_directory, datadir->state);
    if (others < 0 || (others == 0 && !takes_history)) {
        return others;
    }
    if (set_aside_folder_make(datadir, own, folder) != 0) {
        return -1;
    }
    int result = own_states_move(own, datadir->cold_directory, datadir->state, folder);
    if (result == 0 && takes_history) {
        result = own_history_move(own, datadir->cold_directory, folder);
    }
    set_aside_folder_end(folder);
    return result;
}

int set_aside_folders(const struct directory_pairing *pairing, bool is_apart)
{
    const struct datadir *datadir = pairing->datadir;
    const struct own_files *own = pairing->own;
    const int history_fits = directory_pairing_history_fits(pairing, is_apart);
    if (history_fits < 0) {
        return -1;
    }
    if (is_apart || !history_fits) {
        log_warning("data_dir and cold_dir are from different times: the keys are those of "
                    "data_dir, and later writes, deletes and erasures are lost",
                    LOG_TEXT("history", history_fits ? "stays" : "is set aside, and begins anew"));
        if (set_aside_note_write(datadir, own) != 0) {
            return -1;
        }
    }
    if (set_aside_move(datadir, own, !history_fits) != 0) {
        return -1;
    }
    return set_aside_live_folder_make(datadir, own);
}

enum tiers_finding set_aside_segments(const struct datadir *datadir, uint64_t map_bytes,
                                      char *error_text, size_t error_text_size)
{
    const struct own_files own = {.error_text = error_text, .error_text_size = error_text_size};
    const struct tiers_options options = {.warm_dir = datadir->live.warm,
                                          .cold_dir = datadir->live.cold,
                                          .warm_map_bytes = map_bytes};
    struct tiers_misfit misfit;
    char folder[PATH_MAX];
    enum tiers_finding finding =
        tiers_reconcile(&options, NULL, &misfit, error_text, error_text_size);
    if (finding != TIERS_FOUND_NOTHING) {
        return finding;
    }
    if (misfit.is_refused) {
        log_warning("data_dir and cold_dir are from different times: the cold segments do not fit "
                    "the index");
        if (set_aside_note_write(datadir, &own) != 0) {
            return TIERS_FOUND_OTHER;
        }
    }
    if (misfit.lost_bytes > 0) {
        log_error(
            "cold_dir lacks values that data_dir names: they count as damaged",
            LOG_U64("segments", misfit.lacking_segments), LOG_U64("about_bytes", misfit.lost_bytes),
            LOG_TEXT("remedy", "first let the other members join, which may repair some; then "
                               "tierkv backup --skip-damaged names the keys to write or "
                               "delete"));
    }
    if (!misfit.is_refused && misfit.surplus_bytes == 0 && misfit.lacking_segments == 0) {
        return TIERS_FOUND_NOTHING;
    }
    if (set_aside_folder_make(datadir, &own, folder) != 0) {
        return TIERS_FOUND_OTHER;
    }
    finding = tiers_reconcile(&options, folder, &misfit, error_text, error_text_size);
    set_aside_folder_end(folder);
    return finding;
}
