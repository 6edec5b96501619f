/* Checks what must hold at each step, whatever breaks. A violation ends the process by sim_fail().
 *
 * Elections and logs:
 *
 * - Each term has at most one leader.
 * - If two logs have the same term at an index, they are equal up to that index.
 * - A new leader has every entry that was ever committed.
 * - A committed entry is on the disks of a majority.
 *
 * State:
 *
 * - All nodes apply the same entry at an index. Afterwards they have the same state hash and
 *   revision.
 *
 * Clients:
 *
 * - An acknowledged write is in the entry that the answer named. A refused write is in no entry. No
 *   write is in two.
 * - A read returns the value of the state at the reader's index.
 * - A leader that still answers default reads may lack entries of another leader only if they were
 *   committed recently. The limit is the longest possible lease.
 * - If a client stays with one node, it never sees that node's state go back, as long as the node
 *   runs.
 * - The writes and consistent reads of each key are linearizable.
 */
#ifndef TIERKV_TESTS_SIM_CHECKS_H
#define TIERKV_TESTS_SIM_CHECKS_H

#include "lib/history.h"
#include "sim/sim_node.h"

/* From sim_checks_read: the read has met damage of sim_damage.h. */
#define SIM_VALUE_DAMAGED UINT64_MAX

#define SIM_KEYS_MAX   128
#define SIM_VALUES_MAX 65536 /* Limit for the number of values written in one story */

struct sim_checks;

struct sim_checks *sim_checks_new(struct sim_world *world);
void sim_checks_free(struct sim_checks *checks);

/* Watches the disk of a node. Its driver is always watched. */
void sim_checks_watch_disk(struct sim_checks *checks, struct sim_node *node);

/* Call this when a node has started on its durable state. It must be the state that all
 * nodes have at its index. */
void sim_checks_started(struct sim_checks *checks, const struct sim_node *node);

/* The highest index that any node has applied. */
uint64_t sim_checks_committed(const struct sim_checks *checks);
/* The term of that entry. */
uint64_t sim_checks_committed_term(const struct sim_checks *checks);

/* ---- Clients ---- */

/* Keys and values are numbers. No value is written twice; 0 means absent. */
#define SIM_KEY_BYTES 16
size_t sim_key_text(size_t key, char ret_text[SIM_KEY_BYTES]);

/* The write of `value` was acknowledged with this log index, or was refused. A refused write must
 * never be applied. A write that may be in the log twice was carried out at that index or earlier. */
void sim_checks_acknowledged(struct sim_checks *checks, uint64_t value, uint64_t index, bool twice);
void sim_checks_refused(struct sim_checks *checks, uint64_t value);
/* Reads the key on a node. The value must be the one at the node's applied index. */
uint64_t sim_checks_read(struct sim_checks *checks, const struct sim_node *node, size_t key);

/* Call this in each step for each node: checks whether it may answer default reads, and for how
 * long it counts as the leader. */
void sim_checks_leadership(const struct sim_checks *checks, const struct sim_node *node);

/* Adds an operation to the history of a key (lib/history.h). */
void sim_checks_history(struct sim_checks *checks, size_t key, const struct history_op *op);
/* Call this at the end of the story. Checks the histories, and that running nodes have everything
 * that was ever committed. */
void sim_checks_end(struct sim_checks *checks);

#endif
