/* The sorted table of cluster members in memory, and the keys under which the engine stores them.
 */
#include "state/machine/member_table.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define KEY_PREFIX "member/"

const struct command_member *member_table_find(const struct member_table *table, uint64_t raft_id)
{
    for (size_t i = 0; i < table->n; i++) {
        if (table->rows[i].raft_id == raft_id) {
            return &table->rows[i];
        }
    }
    return NULL;
}

bool member_table_set(struct member_table *table, const struct command_member *member)
{
    size_t i = 0;
    while (i < table->n && table->rows[i].raft_id < member->raft_id) {
        i++;
    }
    if (i == table->n || table->rows[i].raft_id != member->raft_id) {
        if (table->n == STATE_MEMBERS_MAX) {
            return false;
        }
        memmove(&table->rows[i + 1], &table->rows[i], (table->n - i) * sizeof(table->rows[0]));
        table->n++;
    }
    table->rows[i] = *member;
    assert(i + 1 == table->n || member->raft_id < table->rows[i + 1].raft_id);
    return true;
}

bool member_table_remove(struct member_table *table, uint64_t raft_id)
{
    const struct command_member *member = member_table_find(table, raft_id);
    if (member == NULL) {
        return false;
    }
    size_t i = (size_t)(member - table->rows);
    table->n--;
    memmove(&table->rows[i], &table->rows[i + 1], (table->n - i) * sizeof(table->rows[0]));
    return true;
}

void member_table_key(uint64_t raft_id, char ret_key[static MEMBER_KEY_BYTES + 1])
{
    snprintf(ret_key, MEMBER_KEY_BYTES + 1, KEY_PREFIX "%016" PRIx64, raft_id);
}

bool member_table_key_parse(const void *key, size_t key_len, uint64_t *ret_raft_id)
{
    if (key_len != MEMBER_KEY_BYTES) {
        return false;
    }
    char text[MEMBER_KEY_BYTES + 1] = "";
    memcpy(text, key, key_len);
    uint64_t raft_id = strtoull(text + sizeof(KEY_PREFIX) - 1, NULL, 16);
    /* Format the id again and compare, to accept only the canonical spelling of the key. */
    char expected[MEMBER_KEY_BYTES + 1];
    member_table_key(raft_id, expected);
    if (memcmp(key, expected, key_len) != 0) {
        return false;
    }
    *ret_raft_id = raft_id;
    return true;
}
