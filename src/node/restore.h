/* Restores a backup into a new data directory. The node that then starts on it founds a new cluster,
 * which has all keys with their revisions.
 *
 * DIR/restore says how far that has come. It is written before anything else. So a restore that was
 * interrupted begins again, and no node starts on half of one. The setting may stay in a unit file.
 *
 *   DIR/restore   with the setting                  with initial_cluster, too        without it
 *   none          begun, if the directory is new    waits, if it is new              -
 *   waits         refused                           begun, once this node founds     -
 *   begun         begun anew; done at the end       what is there is dropped: waits  no start
 *   done          only a warning                    only a warning                   -
 *
 * A node that waits starts empty. If another node founds the cluster, or there is one already, it joins. */
#ifndef TIERKV_NODE_RESTORE_H
#define TIERKV_NODE_RESTORE_H

#include "runtime/settings/config.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Follows the setting `restore` by the table. `founds`: the node has run empty, and is to found the cluster
 * of initial_cluster now. Main thread, after signals_open(); SIGTERM ends it.
 *
 * 0, or -1 with one sentence that names the cause. Then nothing of the backup is left in the directory. */
int restore_run(const struct config *config, bool founds, char *error_text, size_t error_text_size);

/* For each start: the id of the cluster that the backup was made of; 0: the data comes from none. -1: a
 * restore was interrupted, or that is not known; error_text says which. */
int restore_source(const char *data_dir, uint64_t *ret_cluster_id, char *error_text,
                   size_t error_text_size);

#endif
