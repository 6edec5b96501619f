/* Restores a backup into a new data directory. The node that then starts on it creates (*founds*) a
 * new cluster, which has all keys with their revisions.
 *
 * The file DIR/restore records the phase of the restore, and is written before any data. So an
 * interrupted restore begins again, and no node starts on partial data. The setting `restore` may
 * safely stay in a systemd unit file.
 *
 * What a start with the setting `restore` does in each phase:
 *
 *   phase     without initial_cluster             with initial_cluster
 *   no file   restores, if the directory is new   enters "waits", if the directory is new
 *   waits     refuses to start                    restores once this node founds the cluster
 *   begun     restores again from the beginning   drops the partial data, and enters "waits"
 *   done      only logs a warning                 only logs a warning
 *
 * Without the setting, the node starts normally, except that it refuses to start in the phase
 * "begun".
 *
 * In the phase "waits" the node starts without data. If a cluster already exists, or another node
 * founds it, this node joins, but only if that cluster comes from a backup (discovery.h).
 */
#ifndef TIERKV_NODE_DIRECTORY_RESTORE_H
#define TIERKV_NODE_DIRECTORY_RESTORE_H

#include "runtime/settings/config.h"

#include <stddef.h>
#include <stdint.h>

/* Carries out the setting `restore`, as the table above shows. `founds` means that the node has run
 * without data, and now has to found the cluster of initial_cluster. Call it on the main thread,
 * after signals_open(); SIGTERM aborts the restore.
 *
 * Returns 0, or -1 with error_text. A failed restore leaves nothing of the backup in the directory.
 */
int restore_run(const struct config *config, bool founds, char *error_text, size_t error_text_size);

/* Sets *ret_cluster_id to the cluster from whose backup the data was restored, or to 0 if it was
 * not restored. Call it at each start. Returns 0, or -1 with error_text if a restore was
 * interrupted or DIR/restore cannot be read. */
int restore_source(const char *data_dir, uint64_t *ret_cluster_id, char *error_text,
                   size_t error_text_size);

#endif
