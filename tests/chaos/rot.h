/* Flipped bits and zeroed sectors in the files of one node, and what must follow. Main thread only. */
#ifndef TIERKV_TESTS_DISTURBANCE_ROT_H
#define TIERKV_TESTS_DISTURBANCE_ROT_H

#include "lib/damage.h"

/* Damages the node's files of that kind, whether it runs or not: a few places of the tiers or the history, or one
 * place of any other kind. */
void rot_damage(size_t node, enum damage_kind kind, struct random *random);
/* Damages a live block of the index, which needs a resync. */
void rot_damage_index(size_t node, struct random *random);
/* Flips a bit in the last log entry of a node that is down. That is no excuse for refusing to start. */
void rot_damage_last_entry(size_t node, struct random *random);
/* Starts the node if it is down. Tiers and history must be repaired without help. For other files the node may refuse to
 * start, and is then replaced. */
void rot_expect_healed(size_t node, enum damage_kind kind);
/* The two halves of that. Both end the node's excuse, and read its values. `fault` is for the report. */
void rot_expect_whole(size_t node, const char *fault);
void rot_expect_working_or_replace(size_t node, const char *fault);

#endif
