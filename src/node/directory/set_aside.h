/* Lets force_new_cluster start on a data directory and a cold directory of one node that are from
 * different times, such as two disk snapshots.
 *
 * The data directory decides which keys exist. Whatever does not fit it in the cold directory moves
 * to COLD_DIR/set-aside.N, which only the operator removes.
 *
 * The directories then look like a pair, but the log may lack writes that the node has
 * acknowledged. So the file DIR/node.apart is written first. It keeps the node from starting as a
 * member of its old cluster, if the recovery is refused or interrupted. Its two lines are
 * "tierkv-apart 1" and the ID of that cluster, in hexadecimal.
 *
 * Functions that return an int return 0, or -1 with a message. Main thread only.
 */
#ifndef TIERKV_NODE_DIRECTORY_SET_ASIDE_H
#define TIERKV_NODE_DIRECTORY_SET_ASIDE_H

#include "node/directory/directory_pairing.h"
#include "tiers/finding.h"

/* Regular expression for the file DIR/node.apart and its temporary copy. */
#define SET_ASIDE_NOTE_NAMES "node\\.apart(\\.new)?"

/* Whether the node in the data directory has formed a new cluster, and has not started without
 * force_new_cluster since. It then ignores that setting. */
bool set_aside_is_spent(const char *directory);
/* Makes a spent force_new_cluster work again. The replica does that at each start without the
 * setting, but does not start on directories from different times. The caller holds the lock. */
void set_aside_arm(const char *directory);

/* Fails if DIR/node.apart names the cluster that the node still belongs to. */
int set_aside_note_check(const struct directory_pairing *pairing);

/* Moves aside the cold directory's other states, and a history that does not fit the log. Creates
 * the live state's cold folder if it is missing. `is_apart` says that the ordinary checks have
 * refused the directories. directory_pairing_is_one_node() must hold. */
int set_aside_folders(const struct directory_pairing *pairing, bool is_apart);
/* Makes the live state's segments fit its index (tiers/reconcile.h), and logs what is lost. The
 * index must exist, and the engine must be closed. `map_bytes` is as in struct tiers_options. */
enum tiers_finding set_aside_segments(const struct datadir *datadir, uint64_t map_bytes,
                                      char *error_text, size_t error_text_size);

#endif
