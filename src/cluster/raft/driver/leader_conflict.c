/* Detects and ignores a leader whose log contradicts the entries that this node has applied. See
 * leader_conflict.h.
 *
 * Each index and term in a leader's message is compared with the entries that are known to be
 * committed here. After a contradiction, that leader's messages are dropped for the rest of its
 * term. If it commits entries anyway, this node is outvoted and must stop.
 */
#include "cluster/raft/driver/leader_conflict.h"

#include "base/number.h"
#include "cluster/raft/driver/driver.h"
#include "runtime/log.h"

#include <assert.h>

/* Returns the term of entry `index`. For an entry before the log in memory, the result is only an
 * upper bound. */
static raft_term term_at(const struct driver *driver, raft_index index)
{
    assert(index <= driver->log.last);
    return log_cache_has(&driver->log, index) ? log_cache_at(&driver->log, index)->term
                                              : driver->snapshot_term;
}

/* Derives from the log what is known about the terms of the applied entries.
 *
 * A node stores a term before it accepts an entry of that term, which gives `term_max`. But it may
 * apply an entry before storing it, so after a crash the log may hold an older, replaced entry at
 * that index. That cannot be if the log ends in the newest term; only then is `exact_index` set.
 */
void driver_leader_conflict_open(struct driver *driver, bool state_may_be_later)
{
    struct driver_leader_conflict *dissent = &driver->dissent;
    assert(!dissent->is_open);
    *dissent = (struct driver_leader_conflict){.is_open = true, .term_max = UINT64_MAX};
    if (state_may_be_later) {
        return;
    }
    const raft_term last_term = term_at(driver, driver->log.last);
    dissent->term_max = number_max(last_term, driver->disk_term);
    if (last_term == dissent->term_max) {
        dissent->exact_index = number_min(driver->applied, driver->log.last);
    }
}

/* The last entry of the log that is known to be committed. */
static raft_index certain_index(const struct driver *driver)
{
    const raft_index committed = number_max(driver->committed_seen, driver->raft.commit_index);
    return number_min(number_max(committed, driver->dissent.exact_index), driver->log.last);
}

/* Returns whether a log that contains this entry must lack some entry that is committed here. The
 * test relies on terms never decreasing along a log. */
static bool contradicts(const struct driver *driver, raft_index index, raft_term term)
{
    const raft_index certain = certain_index(driver);
    if (index == 0 || term == 0) {
        return false;
    }
    if (index > certain) {
        return term < term_at(driver, certain) ||
               (index <= driver->applied && term > driver->dissent.term_max);
    }
    if (index == driver->snapshot_index || log_cache_has(&driver->log, index)) {
        return term != term_at(driver, index);
    }
    return term > driver->snapshot_term;
}

/* Checks one entry that the newest leader has in its log, and refuses the leader on a
 * contradiction. */
static void check_leader_entry(struct driver *driver, raft_id leader, raft_index index,
                               raft_term term)
{
    struct driver_leader_conflict *dissent = &driver->dissent;
    if (term == dissent->heard.term && index < dissent->heard.own_index) {
        dissent->heard.own_index = index;
    }
    if (dissent->term == dissent->heard.term || !contradicts(driver, index, term)) {
        return;
    }
    dissent->leader = leader;
    dissent->term = dissent->heard.term;
    dissent->index = index;
    log_warning("a leader is refused: its log contradicts this node's state",
                LOG_HEX("raft_id", leader), LOG_U64("term", dissent->term),
                LOG_U64("index", index));
}

static void check_leader_entries(struct driver *driver, raft_id leader,
                                 const struct raft_append_entries *append)
{
    struct driver_leader_conflict *dissent = &driver->dissent;
    if (append->prev_log_index >= DRIVER_NONCE_BASE) {
        return;
    }
    dissent->heard.commit_index = number_max(dissent->heard.commit_index, append->leader_commit);
    check_leader_entry(driver, leader, append->prev_log_index, append->prev_log_term);
    for (unsigned i = 0; i < append->n_entries; i++) {
        check_leader_entry(driver, leader, append->prev_log_index + 1 + i, append->entries[i].term);
    }
}

/* Checks the entries that an AppendEntries or InstallSnapshot names. Returns whether its sender is
 * refused in this term. */
static bool leader_is_refused(struct driver *driver, const struct raft_message *message,
                              raft_term term)
{
    struct driver_leader_conflict *dissent = &driver->dissent;
    if (term == 0 || term < driver->raft.current_term) {
        return false; /* Let libraft answer the outdated leader with the newer term */
    }
    if (term != dissent->heard.term) {
        dissent->heard.term = term;
        dissent->heard.own_index = UINT64_MAX;
        dissent->heard.commit_index = 0;
    }
    if (message->type == RAFT_APPEND_ENTRIES) {
        check_leader_entries(driver, message->server_id, &message->append_entries);
    } else {
        check_leader_entry(driver, message->server_id, message->install_snapshot.last_index,
                           message->install_snapshot.last_term);
    }
    if (dissent->term != term) {
        return false;
    }
    /* This node is outvoted only once the leader has committed both an entry of its own term and
     * the disputed entry. Until then the sender may be a deposed leader whose last entries were
     * never committed. A state that was copied from another node may rightly contradict such
     * entries. */
    dissent->is_outvoted =
        dissent->heard.commit_index >= number_max(dissent->heard.own_index, dissent->index);
    return true;
}

bool driver_dissents(struct driver *driver, const struct raft_message *message)
{
    const struct driver_leader_conflict *dissent = &driver->dissent;
    if (!dissent->is_open || dissent->is_outvoted) {
        return dissent->is_outvoted;
    }
    switch (message->type) {
    case RAFT_APPEND_ENTRIES:
        return leader_is_refused(driver, message, message->append_entries.term);
    case RAFT_INSTALL_SNAPSHOT:
        return leader_is_refused(driver, message, message->install_snapshot.term);
    case RAFT_REQUEST_VOTE: /* No vote for the refused leader, unless its log has a later term */
        return message->server_id == dissent->leader &&
               message->request_vote.last_log_term <= dissent->term;
    default:
        return false;
    }
}

bool driver_refuses_leader(const struct driver *driver)
{
    const struct driver_leader_conflict *dissent = &driver->dissent;
    return dissent->leader != 0 && dissent->term == dissent->heard.term &&
           dissent->term >= driver->raft.current_term && !driver_is_leader(driver);
}
