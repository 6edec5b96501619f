/* Works on a node's files while no replica has them open: reads which node and cluster they belong
 * to, and restores the history from a backup. */
#include "cluster/replica/replica.h"

#include "base/file.h"
#include "cluster/peer/identity.h"
#include "history/journal/volume_series.h"

#include <raft.h>
#include <string.h>

int replica_stored_read(const char *identity_path, const char *name, const char *history_directory,
                        struct replica_stored *ret_stored, char *error_text, size_t error_text_size)
{
    struct identity identity = {0};
    struct history_place place = {0};
    if (identity_path != NULL) {
        const int found = file_exists(identity_path, error_text, error_text_size);
        if (found < 0) {
            return -1;
        }
        if (found > 0 &&
            identity_open(identity_path, name, &identity, error_text, error_text_size) != 0) {
            return -1;
        }
    }
    if (history_directory != NULL) {
        place = volume_series_stored_place(history_directory, RAFT_COMMAND);
    }
    *ret_stored =
        (struct replica_stored){.cluster_id = identity.cluster_id,
                                .is_recovered = identity.recovery == IDENTITY_RECOVERY_BEGUN ||
                                                identity.recovery == IDENTITY_RECOVERY_DONE,
                                .is_recovery_done = identity.recovery == IDENTITY_RECOVERY_DONE,
                                .history_index = place.index,
                                .history_cluster_id = place.cluster_id,
                                .history_cluster_id_before = place.cluster_id_before};
    memcpy(ret_stored->name, identity.name, sizeof(ret_stored->name));
    return 0;
}

int replica_stored_arm(const char *identity_path)
{
    char ignored[1];
    struct identity identity;
    if (identity_open(identity_path, "", &identity, ignored, sizeof(ignored)) != 0) {
        return -1;
    }
    return identity_change(identity_path, &identity, identity.cluster_id, IDENTITY_RECOVERY_ARMED);
}

int replica_history_restore(const struct history_restore *restore)
{
    return history_restore(restore, RAFT_COMMAND);
}
