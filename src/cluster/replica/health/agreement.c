/* Tracks whether this node's state matches the cluster's, and stops a node whose state a majority
 * contradicts. States are compared by their "fingerprints", hashes taken at the same log index. A
 * "dispute" is a difference that no majority has decided yet. See agreement.h. */
#include "cluster/replica/health/agreement.h"

#include "cluster/replica/health/status_report.h"
#include "cluster/replica/members/wrong_data.h"
#include "cluster/replica/replica_private.h"

#include "cluster/replica/transfer/manifest.h"
#include "runtime/log.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>

#define REASON_BYTES 512

uint64_t agreement_fingerprint(uint64_t revision, uint64_t state_hash)
{
    const uint64_t sum = state_hash + revision * UINT64_C(0x9e3779b97f4a7c15);
    return sum != 0 ? sum : 1;
}

uint64_t agreement_fingerprint_at(const struct agreement *agreement, uint64_t index)
{
    const struct agreement_sample *sample = &agreement->samples[index % AGREEMENT_SAMPLES];
    return index != 0 && sample->index == index ? sample->fingerprint : 0;
}

void agreement_applied(struct replica *replica)
{
    struct tiers_position position;
    tiers_position_applied(replica->tiers, &position);
    replica->agreement->samples[position.index % AGREEMENT_SAMPLES] = (struct agreement_sample){
        position.index, agreement_fingerprint(position.revision, position.state_hash)};
}

void agreement_open(struct replica *replica)
{
    const char *path = replica->options.manifest_path;
    const raft_index applied = replica->driver.applied;
    replica->agreement->start_index = applied;
    agreement_applied(replica);
    driver_leader_conflict_open(&replica->driver,
                                path != NULL && manifest_lacks_term(path, applied));
}

void agreement_dispute(struct replica *replica, bool is_disputed)
{
    struct agreement *agreement = replica->agreement;
    if (agreement->standing != (is_disputed ? AGREEMENT_AGREED : AGREEMENT_DISPUTED)) {
        return;
    }
    agreement->standing = is_disputed ? AGREEMENT_DISPUTED : AGREEMENT_AGREED;
    log_at(is_disputed ? LOG_LEVEL_ERROR : LOG_LEVEL_INFO,
           is_disputed ? "members disagree about the state: this node waits for a majority"
                       : "this node's state is confirmed",
           LOG_U64("applied_index", replica->driver.applied));
}

static void outvote(struct replica *replica, const char *finding, uint64_t index)
{
    struct agreement *agreement = replica->agreement;
    agreement->standing = AGREEMENT_OUTVOTED;
    agreement->finding = finding;
    agreement->finding_index = index;
    replica_loop_wake(replica);
}

void agreement_outvote(struct replica *replica, uint64_t index)
{
    outvote(replica, "most members have another state hash after", index);
}

bool agreement_allows_read(struct replica *replica, uint64_t index, uint64_t leader_fingerprint)
{
    const struct agreement *agreement = replica->agreement;
    assert(index <= replica->driver.applied);
    /* `index` is a read index: at some time after this node's start, a majority confirmed that no
     * later entry was committed. If this node had already applied later entries when it started, it
     * has writes that the cluster lacks. */
    if (index < agreement->start_index) {
        outvote(replica, "it has applied writes that the cluster lacks, after", index);
        return false;
    }
    const uint64_t own = agreement_fingerprint_at(agreement, index);
    const bool is_compared = own != 0 && leader_fingerprint != 0;
    const bool differs = is_compared ? own != leader_fingerprint : replica->reports->state_differs;
    /* A follower that still knows its own fingerprint at `index` compares it with the leader's,
     * which begins or ends a dispute. A leader decides from the reports of all members instead
     * (census.h). */
    if (!driver_is_leader(&replica->driver) && own != 0) {
        agreement_dispute(replica, differs);
    }
    return !(is_compared && differs) && agreement_holds(agreement) &&
           !driver_refuses_leader(&replica->driver);
}

bool agreement_allows_copy(const struct replica *replica)
{
    return agreement_holds(replica->agreement) && !driver_refuses_leader(&replica->driver);
}

void agreement_turn(struct replica *replica)
{
    const struct agreement *agreement = replica->agreement;
    struct driver *driver = &replica->driver;
    if (driver->failed || driver->closing) {
        return;
    }
    if (driver->dissent.is_outvoted) {
        outvote(replica, "the writes that it has applied contradict the cluster's",
                driver->dissent.index);
    }
    if (agreement->standing != AGREEMENT_OUTVOTED) {
        return;
    }
    char reason[REASON_BYTES];
    snprintf(reason, sizeof(reason),
             "this node's state differs from the cluster's: %s log entry %" PRIu64
             ". Were disks put back to an earlier time? Keep a copy of data-dir and cold-dir: they "
             "may have writes that no other member has. Then empty both, start the node with "
             "--join, and run tierkv members replace %s",
             agreement->finding, agreement->finding_index, replica->identity.name);
    wrong_data_note_difference(&replica->options, reason);
    driver_fail(driver, "%s", reason);
}
