/* See level.h. */
#include "replica/members/level.h"

#include "replica/replica_private.h"

#include "command/signature.h"

#include <stdio.h>

unsigned level_of_version(const char *version)
{
    unsigned major, minor;
    bool read = sscanf(version, "%u.%u", &major, &minor) == 2;
    return !read ? 0 : major > 0 || minor >= 3 ? 2 : minor == 2 ? 1 : 0;
}

/* The highest level that all members know. Servers without a row are joining: their version is not known yet. */
static unsigned level_of_all(const struct replica *replica)
{
    const struct raft_configuration *configuration = &replica->driver.raft.configuration;
    unsigned lowest = COMMAND_LEVEL_NOW;
    for (unsigned i = 0; i < configuration->n; i++) {
        const struct command_member *row =
            state_member_find(replica->state, configuration->servers[i].id);
        const unsigned level = row != NULL ? level_of_version(row->version) : 0;
        lowest = level < lowest ? level : lowest;
    }
    return lowest;
}

static bool anybody_joins(const struct replica *replica)
{
    for (size_t i = 0; i < CHANGES_MAX; i++) {
        if (replica->changes.slots[i].operation != NULL) {
            return true;
        }
    }
    return false;
}

/* What the leader proposes from now on follows the command that raises the level. */
static unsigned level_ahead(const struct replica *replica)
{
    const bool raised = replica->level.proposed_term != 0 &&
                        replica->level.proposed_term == replica->driver.raft.current_term;
    return raised ? replica->level.proposed : state_level(replica->state);
}

static void level_propose(struct replica *replica, unsigned level)
{
    if (level <= level_ahead(replica)) {
        return;
    }
    replica->level =
        (struct level){.proposed_term = replica->driver.raft.current_term, .proposed = level};
    size_t bytes = 0;
    void *command = command_level(level, change_wall_clock_ms(), &bytes);
    propose_internal(replica, command, bytes);
}

void level_turn(struct replica *replica)
{
    if (level_ahead(replica) < COMMAND_LEVEL_NOW && change_term_established(replica) &&
        !anybody_joins(replica)) {
        level_propose(replica, level_of_all(replica));
    }
}

void level_raise(struct replica *replica)
{
    level_propose(replica, level_of_version(replica->options.version));
}

const char *level_version_needed(const struct replica *replica)
{
    return level_ahead(replica) >= 2 ? "0.3.0" : "0.2.0";
}

bool level_refuses(const struct replica *replica, const char *version)
{
    return version[0] != '\0' && level_of_version(version) < level_ahead(replica);
}

void level_lower(struct replica *replica, struct replica_operation *write)
{
    if (level_ahead(replica) == 0) {
        const size_t bytes = command_unsign(write->command, write->command_bytes);
        atomic_fetch_sub(&replica->queue.waiting_bytes, write->command_bytes - bytes);
        write->command_bytes = bytes;
    }
}

int level_check(const struct replica *replica, const struct replica_operation *write)
{
    unsigned type = *(const unsigned char *)write->command;
    if (type <= COMMAND_LEVEL || level_ahead(replica) > 0 || !driver_is_leader(&replica->driver)) {
        return 0;
    }
    /* The level may stand in an entry of an earlier leader, which is not yet applied. */
    return change_term_established(replica) ? REPLICA_TOO_EARLY : REPLICA_NO_LEADER;
}
