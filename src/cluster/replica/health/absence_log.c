/* Logs, on the leader, when a member stops answering and when it returns.
 *
 * A member counts as lost after it has been absent for an election timeout, measured in calls of
 * absence_log_turn. So a new leader, a new member and a pause of this process cause no warning.
 */
#include "cluster/replica/health/absence_log.h"

#include "cluster/replica/loop.h"
#include "runtime/log.h"

static uint64_t turns_absent(const struct absence_log *roll_call, uint64_t raft_id)
{
    for (size_t i = 0; i < roll_call->n; i++) {
        if (roll_call->absences[i].raft_id == raft_id) {
            return roll_call->absences[i].turns;
        }
    }
    return 0;
}

static void tell(enum log_level level, const char *event, const struct replica_status *status,
                 const struct replica_member *member)
{
    log_at(level, event, LOG_TEXT("member", member->name),
           LOG_TEXT("address", member->raft_address),
           LOG_U64("voters_answering", status->n_voters_answering),
           LOG_U64("voters", status->n_voters));
}

void absence_log_turn(struct absence_log *roll_call, const struct replica_status *status,
                      uint64_t election_timeout_ms)
{
    const uint64_t turns_lost = election_timeout_ms / REPLICA_HOUSEKEEPING_MS + 1;
    struct absence_log next = {0};

    for (size_t i = 0; status->role == REPLICA_LEADER && i < status->n_members; i++) {
        const struct replica_member *member = &status->members[i];
        const uint64_t turns = turns_absent(roll_call, member->raft_id);
        if (member->role == REPLICA_MEMBER_SPARE) {
            /* A spare has only asked to join, and gets no heartbeats that it could answer. */
            continue;
        }
        if (!member->answers) {
            next.absences[next.n++] = (struct absence){member->raft_id, turns + 1};
            if (turns + 1 == turns_lost) {
                tell(LOG_LEVEL_WARNING, "a peer does not answer", status, member);
            }
        } else if (turns >= turns_lost) {
            tell(LOG_LEVEL_INFO, "a peer answers again", status, member);
        }
    }
    *roll_call = next;
}
