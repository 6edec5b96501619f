/* Checks that a data directory and a cold directory belong to the same node, and are from the same
 * time.
 *
 * Each directory has an owner file (owner.h) with two random IDs: the owner ID of the node, and an
 * ID that changes at each start. The folder of the "live state", the data on which the node runs,
 * is marked with the owner ID too. The check first compares these files. If they do not settle the
 * question, it compares the history in the cold directory with the node's cluster ID and Raft log.
 */
#include "node/directory/directory_pairing.h"

#include "base/file.h"
#include "base/named_files.h"
#include "cluster/replica/replica.h"
#include "log/files.h"

#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

#define OVERRULE                                                                                   \
    "If both are surely this node's latest, remove the file " OWNER_NAME                           \
    " from both: the next start compares their content"

#define SAME_TIME                                                                                  \
    "Use both from the same time, or let --rejoin get all data from the other "                    \
    "nodes. " DATADIR_SNAPSHOT_ADVICE

int directory_pairing_read(struct directory_pairing *pairing)
{
    const struct datadir *datadir = pairing->datadir;
    if (owner_read(datadir->directory, &pairing->owner) != 0) {
        return own_explain(pairing->own, "read the owner of", datadir->directory);
    }
    if (owner_read(datadir->cold_directory, &pairing->cold_owner) != 0) {
        return own_explain(pairing->own, "read the owner of", datadir->cold_directory);
    }
    return 0;
}

int directory_pairing_refuse(const struct directory_pairing *pairing, const char *advice)
{
    const struct owner *owner = &pairing->cold_owner;
    char whose[128] = "";
    if (owner->cluster_id != 0) {
        snprintf(whose, sizeof(whose), " (node %s of cluster %016" PRIx64 ")", owner->name,
                 owner->cluster_id);
    }
    return own_fail(pairing->own,
                    "%s belongs to another data directory%s, and was left as it is. %s",
                    pairing->datadir->cold_directory, whose, advice);
}

static bool has_current(const char *directory)
{
    char path[PATH_MAX];
    snprintf(path, sizeof(path), "%s/state", directory);
    return named_files_count(path, "CURRENT") > 0;
}

int directory_pairing_roles_check(const struct directory_pairing *pairing)
{
    const struct datadir *datadir = pairing->datadir;
    char history[PATH_MAX];
    uint64_t state;
    snprintf(history, sizeof(history), "%s/history", datadir->directory);
    if (pairing->owner.state != 0 || pairing->cold_owner.state != 0) {
        return own_fail(
            pairing->own,
            "%s is a folder within the directories of a node: choose one outside them. If "
            "it is not, its file " OWNER_NAME " is damaged",
            pairing->owner.state != 0 ? datadir->directory : datadir->cold_directory);
    }
    if (has_current(datadir->cold_directory)) {
        return own_fail(pairing->own, "%s is the data_dir of a node, and cannot be a cold_dir",
                        datadir->cold_directory);
    }
    const bool is_cold =
        !has_current(datadir->directory) &&
        (pairing->owner.cluster_id != 0 || own_history_count(pairing->own, history) > 0 ||
         own_states_count(pairing->own, datadir->directory, &state) > 0);
    if (is_cold) {
        return own_fail(pairing->own, "%s is the cold_dir of a node, and cannot be a data_dir",
                        datadir->directory);
    }
    return 0;
}

static bool history_is_of(const struct replica_stored *stored, uint64_t cluster_id)
{
    return cluster_id != 0 && (stored->history_cluster_id == cluster_id ||
                               stored->history_cluster_id_before == cluster_id);
}

/* Checks that the history in the cold directory can be this node's. A history holds only entries
 * from its node's log, so it must not come from another cluster or be ahead of that log. */
static int history_check(const struct directory_pairing *pairing)
{
    const struct datadir *datadir = pairing->datadir;
    struct replica_stored stored;
    char advice[PATH_MAX + 160];
    if (replica_stored_read(datadir->identity_path, "", datadir->history_path, &stored,
                            pairing->own->error_text, pairing->own->error_text_size) != 0) {
        return DIRECTORY_PAIRING_UNREAD;
    }
    uint64_t last_index = 0;
    if (stored.history_index != 0) {
        last_index = log_files_last_index(datadir->log_path);
    }
    const bool is_foreign = stored.history_cluster_id != 0 &&
                            !history_is_of(&stored, stored.cluster_id) && !stored.is_recovered;
    if (is_foreign) {
        snprintf(advice, sizeof(advice),
                 "Its history is of another cluster. Check cold_dir. If only that history is "
                 "outdated, move %s away",
                 datadir->history_path);
        return directory_pairing_refuse(pairing, advice);
    }
    if (last_index == 0 || stored.history_index <= last_index) {
        return 0;
    }
    return own_fail(pairing->own,
                    "the history in %s is ahead of this node's log: %s is an older copy, or "
                    "another member's. "
                    "Both were left as they are. " SAME_TIME,
                    datadir->cold_directory, datadir->directory);
}

int directory_pairing_history_fits(const struct directory_pairing *pairing, bool is_apart)
{
    const struct datadir *datadir = pairing->datadir;
    struct replica_stored stored;
    if (replica_stored_read(datadir->identity_path, "", datadir->history_path, &stored,
                            pairing->own->error_text, pairing->own->error_text_size) != 0) {
        return -1;
    }
    if (stored.history_index == 0) {
        return 1;
    }
    const uint64_t last_index = log_files_last_index(datadir->log_path);
    if (!is_apart) {
        return last_index == 0 || stored.history_index <= last_index;
    }
    /* After a recovery between the two times, the same index may name different entries. */
    return stored.history_index <= last_index && stored.history_cluster_id == stored.cluster_id;
}

/* Whether the live state's folder in `parent` is marked with the owner ID `id`. */
static bool live_is_marked(const struct directory_pairing *pairing, const char *parent, uint64_t id)
{
    return own_state_is_marked(&(struct own_files){.id = id}, parent, pairing->datadir->state) > 0;
}

bool directory_pairing_is_one_node(const struct directory_pairing *pairing)
{
    const struct datadir *datadir = pairing->datadir;
    const uint64_t id = pairing->owner.id;
    return id != 0 && pairing->cold_owner.id == id &&
           (live_is_marked(pairing, datadir->cold_directory, id) ||
            own_state_is_free(pairing->own, datadir->cold_directory, datadir->state) > 0);
}

/* Compares the owner files of the two directories. Different owner IDs prove a mismatch only if, in
 * at least one directory, the live state's folder has that directory's ID too. Otherwise the files
 * may be outdated: an older release, which writes no owner files, may have replaced the state
 * since. */
int directory_pairing_check(const struct directory_pairing *pairing)
{
    const struct datadir *datadir = pairing->datadir;
    const struct owner *owner = &pairing->owner, *cold = &pairing->cold_owner;
    const bool is_marked = live_is_marked(pairing, datadir->state_directory, owner->id);
    bool is_pair;
    if (cold->id == 0) {
        is_pair = !is_marked || live_is_marked(pairing, datadir->cold_directory, owner->id) ||
                  file_exists(datadir->live.cold, NULL, 0) <= 0;
    } else if (cold->id != owner->id) {
        is_pair = !is_marked && !live_is_marked(pairing, datadir->cold_directory, cold->id);
    } else if (cold->start == owner->start || cold->start == owner->start_before) {
        /* A file system snapshot taken since the last start has the same start ID. So if the data
         * directory may be a copy, also compare the history with the Raft log. */
        if (owner->place != owner_place(datadir->directory)) {
            return history_check(pairing);
        }
        return 0;
    } else {
        return own_fail(
            pairing->own,
            "%s and %s are not from the same time: one is an older copy. Both were left as "
            "they are. " SAME_TIME ". If neither is a copy, a file " OWNER_NAME " is damaged",
            datadir->directory, datadir->cold_directory);
    }
    if (!is_pair) {
        return directory_pairing_refuse(pairing, "Check cold_dir. " OVERRULE);
    }
    return history_check(pairing);
}

int directory_pairing_cold_is_used(const struct directory_pairing *pairing)
{
    uint64_t state;
    const int states = own_states_count(pairing->own, pairing->datadir->cold_directory, &state);
    if (states != 0) {
        return states < 0 ? -1 : 1;
    }
    const int files = own_history_count(pairing->own, pairing->datadir->history_path);
    if (files < 0) {
        return -1;
    }
    return files > 0 || pairing->cold_owner.cluster_id != 0;
}

/* Checks that the cold directory is unused, or belongs to `member`.
 *
 * A directory from releases 0.1 to 0.3 has no owner file, and there may be no index to compare it
 * with. It passes if its history belongs to the member's cluster; data_loss_empty() then moves the
 * data aside instead of deleting it.
 */
int directory_pairing_member_check(const struct directory_pairing *pairing,
                                   const struct datadir_member *member)
{
    const struct datadir *datadir = pairing->datadir;
    const struct owner *cold = &pairing->cold_owner;
    struct replica_stored stored;
    uint64_t state;
    const int states = own_states_count(pairing->own, datadir->cold_directory, &state);
    if (states < 0 || replica_stored_read(NULL, "", datadir->history_path, &stored, NULL, 0) != 0) {
        return -1;
    }
    if (cold->cluster_id == 0 && stored.history_cluster_id == 0 && (states == 0 || cold->id != 0)) {
        return 0; /* The cold directory is unused, or its node had only just joined */
    }
    if (cold->id == 0) {
        if (history_is_of(&stored, member->cluster_id)) {
            return 0;
        }
        return own_fail(pairing->own,
                        "%s names no owner, and may belong to another data directory: it was "
                        "left as it is. "
                        "Check cold_dir. If its data is this node's and is given up, empty it "
                        "yourself",
                        datadir->cold_directory);
    }
    const bool is_of_cluster =
        cold->cluster_id == member->cluster_id || history_is_of(&stored, member->cluster_id);
    if (cold->id == pairing->owner.id ||
        (is_of_cluster && (cold->cluster_id == 0 || strcmp(cold->name, member->name) == 0))) {
        return 0;
    }
    return directory_pairing_refuse(pairing,
                                    "Check cold_dir. If its data is given up, empty it yourself");
}
