/* Chooses the error message for a read that has hit damaged data. */
#include "front/loop/damage.h"

#include "cluster/replica/status.h"
#include "tiers/repair.h"

enum damage_cause damage_cause(const struct tiers *tiers, const struct replica *replica)
{
    struct replica_status status;

    replica_status(replica, &status);
    if (!tiers_index_is_damaged(tiers)) {
        return tiers_repair_waiting(tiers, NULL) > 0 ? DAMAGE_CAUSE_WAITS
               : status.n_members > 1                ? DAMAGE_CAUSE_LOST
                                                     : DAMAGE_CAUSE_LOST_ALONE;
    }
    return status.n_members > 1 ? DAMAGE_CAUSE_REBUILDS : DAMAGE_CAUSE_INDEX;
}

const char *damage_cause_text(enum damage_cause cause)
{
    static const char *const texts[] = {
        [DAMAGE_CAUSE_WAITS] =
            "the stored value is damaged on this node, and repairs wait for a member that does not "
            "answer: try again. tierkv health names that member, and any keys that are lost",
        [DAMAGE_CAUSE_LOST] =
            "the stored value is damaged on this node, and no good copy was found on another "
            "member. If tierkv health names the key "
            "for every member, write or delete the key",
        [DAMAGE_CAUSE_LOST_ALONE] =
            "the stored value is damaged, and no good copy was found: write or delete the key, or "
            "roll it back. tierkv health names such keys",
        [DAMAGE_CAUSE_INDEX] =
            "the index of this node is damaged, and there is no other member to "
            "heal it from. tierkv health names the keys: write or delete them without a condition, "
            "restore a backup, or restart with --salvage=preview",
        [DAMAGE_CAUSE_REBUILDS] = "the index of this node is damaged, and the node is about to "
                                  "fetch the whole state: ask another member"};

    return texts[cause];
}
