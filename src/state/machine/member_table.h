/* The member table in memory, and the keys of its rows in the engine. Raft loop only. */
#ifndef TIERKV_STATE_MACHINE_MEMBER_TABLE_H
#define TIERKV_STATE_MACHINE_MEMBER_TABLE_H

#include "state/machine/state.h"

/* The members of the cluster, sorted by raft_id. */
struct member_table {
    size_t n;
    struct command_member rows[STATE_MEMBERS_MAX];
};

const struct command_member *member_table_find(const struct member_table *table, uint64_t raft_id);
/* Adds or replaces a member. Returns false if the table is full. */
bool member_table_set(struct member_table *table, const struct command_member *member);
/* Removes a member. Returns false if there is no such member. */
bool member_table_remove(struct member_table *table, uint64_t raft_id);

/* member_table_key writes the key of a member's row in TIERS_SPACE_SYSTEM. */
#define MEMBER_KEY_BYTES 23 /* "member/" and 16 hexadecimal digits */
void member_table_key(uint64_t raft_id, char ret_key[static MEMBER_KEY_BYTES + 1]);
/* Extracts the Raft id from the key of a member's row. Returns false for any other key. */
bool member_table_key_parse(const void *key, size_t key_len, uint64_t *ret_raft_id);

#endif
