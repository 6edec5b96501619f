/* Watchers of the simulated cluster.
 *
 * Each node has the real feed and the real hub of src/core/watch. Watchers go from node to node, and from a
 * node that ends to another one, each with the last revision that it has seen. Checked is: every
 * watcher gets each change of its keys once, whole and in order. Once nothing is broken any more, it
 * gets all of them. A watcher that is behind gets no version that its node has erased: it is told so, and goes on
 * after the erasure.
 *
 * The nodes keep no history, since its files are not simulated. The model (sim_model.h) answers in its
 * place. */
#ifndef TIERKV_TESTS_SIM_WATCH_H
#define TIERKV_TESTS_SIM_WATCH_H

#include "sim/sim_world.h"

struct sim_watches *sim_watches_new(struct sim_world *world);
/* No node may run any more. */
void sim_watches_free(struct sim_watches *watches);

/* Before the replica starts, and after it has stopped. */
void sim_watches_open(struct sim_watches *watches, const struct sim_node *node);
void sim_watches_close(struct sim_watches *watches, const struct sim_node *node);
/* Of a node that runs. */
struct hub *sim_watches_hub(struct sim_watches *watches, const struct sim_node *node);
/* replica_options.on_changes; `context` is the node. */
void sim_watches_changes(void *context, const struct tiers_record *const *records, size_t n,
                         uint64_t revision, const struct tiers_record *const *formers,
                         size_t n_formers);
/* The same for replica_options.on_erased. */
void sim_watches_erased(void *context, uint64_t revision, const void *from, size_t from_len,
                        const void *to, size_t to_len);

/* Watchers stay where they are from now on. */
void sim_watches_rest(struct sim_watches *watches);
/* Whether all watchers have seen everything. */
bool sim_watches_idle(const struct sim_watches *watches);
/* Call this in each step. */
void sim_watches_turn(struct sim_watches *watches);

#endif
