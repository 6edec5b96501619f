/* Handles a log in which stored entries are missing at a start. backend.h lists the cases.
 *
 * 1. backend_gaps_decide works in memory. If the state contains the missing entries, the log begins
 *    after them. Otherwise the log ends before them, or the start fails.
 * 2. backend_gaps_store records a loss on disk, so that this node votes for no candidate that lacks
 *    the lost entries.
 * 3. backend_gaps_applied_end_check handles a damaged last write that only the state proves to have
 *    been complete.
 *
 * The "receipt" is the log's separate record of its last durable entry. It may lag behind the log.
 */
#include "cluster/raft/backend_private.h"

#include "cluster/raft/driver/driver.h"
#include "log/files.h"
#include "runtime/log.h"

#include <errno.h>
#include <stdlib.h>

#define SKIPPED "the log lacks entries that the state has: it begins after them"

int backend_gaps_configuration_newest(const struct backend *backend,
                                      struct raft_configuration *ret_configuration,
                                      raft_index *ret_index)
{
    if (backend->after_gap.newest_index != 0) {
        *ret_index = backend->after_gap.newest_index;
        return driver_configuration_copy(&backend->after_gap.newest, ret_configuration);
    }
    const size_t n = backend_loaded_to_configuration(&backend->loaded);
    *ret_index = n > 0 ? backend->loaded.base.index + n : backend->loaded.base.configuration_index;
    return backend_configuration(backend, ret_configuration);
}

/* Counts the voters of the newest configuration, and finds out whether this node is the only voter.
 * The stored vote stands in for this node's id, since a sole voter votes for itself at each start.
 */
static int voters_count(const struct backend *backend, unsigned *ret_n, bool *ret_is_only)
{
    struct raft_configuration newest;
    raft_index index;
    if (backend_gaps_configuration_newest(backend, &newest, &index) != 0) {
        return -ENOMEM;
    }
    *ret_n = 0;
    *ret_is_only = true;
    for (unsigned i = 0; i < newest.n; i++) {
        *ret_n += newest.servers[i].role == RAFT_VOTER;
        *ret_is_only &=
            newest.servers[i].role != RAFT_VOTER || newest.servers[i].id == backend->vote;
    }
    raft_configuration_close(&newest);
    return 0;
}

/* Returns whether the state contains all missing entries, so that the log can begin after its last
 * gap.
 *
 * The entry at which it would begin must not be an uncommitted entry that a leader was about to
 * replace. That is ruled out if the log has recorded the entry as settled (final), if the log ends
 * in the current term, or if no other node can lead.
 */
static bool state_covers_gaps(const struct backend *backend, bool is_only_voter)
{
    const struct segment_base *base = &backend->after_gap.base;
    const struct log_damage *damage = log_damage(backend->log);
    /* Return false if the log may have been longer than is known. A sole voter applies only stored
     * entries, so a state beyond the log's known end proves that the log was longer. With other
     * voters, a missing last file may have had acknowledged entries beyond the receipt. */
    if (is_only_voter
            ? backend->applied != BACKEND_ANY_STATE && backend->applied > damage->last.index
            : damage->error == -ENOENT && base->index == damage->last.index &&
                  base->index > damage->settled) {
        return false;
    }
    return base->configuration.n > 0 && base->index <= backend->applied &&
           (base->index <= damage->settled ||
            (backend->applied != BACKEND_ANY_STATE &&
             (is_only_voter || damage->last.term == backend->term)));
}

/* Makes the log begin after its last gap, and loads the entries from there on. */
static int after_gap_load(struct backend *backend)
{
    struct segment_base *base = &backend->after_gap.base;
    if (backend_cluster_id(backend) == 0 || base->cluster_id == 0) {
        base->cluster_id = backend_cluster_id(backend);
    }
    log_resume(backend->log, base->index);
    int error = backend_loaded_begin(backend, base) == 0 ? 0 : -ENOMEM;
    while (error == 0 && backend->last < log_last(backend->log)) {
        struct log_entry entries[BACKEND_READ_ENTRIES_MAX];
        size_t n = 0;
        void *memory = NULL;
        error = log_read(backend->log, backend->last + 1, BACKEND_BATCH_BYTES,
                         BACKEND_READ_ENTRIES_MAX, entries, &n, &memory);
        for (size_t i = 0; i < n && error == 0; i++) {
            error = backend_loaded_entry_take(backend, backend->last + 1, &entries[i]);
        }
        free(memory);
    }
    return error;
}

/* Infers the configuration at `base` for a cluster of one node, and returns false for any other
 * cluster. The caller closes base->configuration.
 *
 * A server enters the state's member table before it enters the configuration. So if both the state
 * and the loaded entries name only this node, the applied entries between them have added no
 * server.
 */
static bool configuration_infer(const struct backend *backend, struct segment_base *base)
{
    if (backend->state == NULL) {
        return false;
    }
    struct raft_configuration loaded;
    size_t n = 0;
    const struct command_member *members = state_members(backend->state, &n);
    if (n != 1 || members[0].raft_id != backend->vote ||
        backend_configuration(backend, &loaded) != 0) {
        return false;
    }
    if (loaded.n != 1 || loaded.servers[0].id != backend->vote) {
        raft_configuration_close(&loaded);
        return false;
    }
    base->configuration = loaded;
    base->configuration_index = base->index;
    return true;
}

/* Handles a damaged last write whose entries the state contains. Without a receipt, the log has
 * mistaken it for a write torn by a crash.
 *
 * A sole member restarts its log after these entries. Any other member may have acknowledged them,
 * so it raises its term, as in backend_gaps_store. It need not record the loss, since it votes only
 * for logs that reach its state's index.
 */
int backend_gaps_applied_end_check(struct backend *backend)
{
    struct segment_base base = {.index = backend->applied,
                                .term = backend->term,
                                .cluster_id = backend_cluster_id(backend)};
    if (backend->state == NULL || backend->last >= base.index ||
        log_damage(backend->log)->error != 0 ||
        log_files_last_index(backend->directory) != base.index) {
        return 0;
    }
    if (!configuration_infer(backend, &base)) {
        return backend_vote_store(backend, backend->term + 1, 0);
    }
    log_warning(SKIPPED, LOG_TEXT("cause", "its last write is damaged"),
                LOG_U64("index", base.index));
    const int rv = backend_restart(backend, &base);
    raft_configuration_close(&base.configuration);
    return rv;
}

bool backend_gaps_leave_nothing(const struct backend *backend)
{
    return backend->is_cut_alone && backend->applied == 0 && backend->last == 0;
}

int backend_gaps_decide(struct backend *backend)
{
    const struct log_damage *damage = log_damage(backend->log);
    if (damage->error == 0 && !damage->is_end_unknown) {
        return 0;
    }
    unsigned n_voters;
    bool is_only_voter;
    const int error = voters_count(backend, &n_voters, &is_only_voter);
    if (error != 0) {
        return error;
    }
    backend->is_cut_alone = is_only_voter && damage->is_end_unknown;
    /* The log's end is unknown, so record every entry up to the current term as possibly lost,
     * which restricts this node's votes. A cluster of two voters needs no such record, since the
     * other voter has all committed entries. */
    if (damage->is_end_unknown && !is_only_voter && n_voters != 2) {
        backend->lost = (struct log_position){UINT64_MAX, backend->term};
    }
    if (damage->error == 0) {
        return 0;
    }
    if (backend->after_gap.newest_index == 0 && backend->after_gap.base.index != 0) {
        (void)configuration_infer(backend, &backend->after_gap.base);
    }
    if (state_covers_gaps(backend, is_only_voter)) {
        return after_gap_load(backend);
    }
    backend->is_cut_alone = is_only_voter;
    /* A sole voter may give up the missing entries even if the log cannot continue from the loaded
     * ones, since backend_configure can restart the log after the last applied entry. */
    const bool can_give_up = is_only_voter && backend->after_gap.newest_index != 0 &&
                             damage->settled <= backend->applied &&
                             (damage->error == -EBADMSG || damage->error == -ENOENT);
    return (damage->can_cut || can_give_up) && !backend_gaps_leave_nothing(backend) ? 0
                                                                                    : damage->error;
}

/* Durably records the last lost entry, and raises the term. A leader never resends entries that
 * this node has acknowledged; the new term makes it forget the acknowledgements. */
int backend_gaps_store(struct backend *backend)
{
    const struct log_damage *damage = log_damage(backend->log);
    const struct log_position last = damage->last;
    if ((damage->error == 0 && !damage->is_end_unknown) || backend->is_cut_alone) {
        return 0;
    }
    if (!damage->is_end_unknown && backend->last == last.index &&
        backend_loaded_term(backend, last.index) == last.term) {
        log_warning(SKIPPED, LOG_TEXT("cause", damage->text),
                    LOG_U64("index", backend->loaded.base.index));
        return 0;
    }
    log_warning("the log is damaged: until a leader has sent its end again, this node votes only "
                "for members that have it",
                LOG_TEXT("cause", damage->text), LOG_U64("last_index", last.index));
    if (last.term > backend->lost.term ||
        (last.term == backend->lost.term && last.index > backend->lost.index)) {
        backend->lost = last;
    }
    log_lost_set(backend->log, backend->lost);
    return backend_vote_store(backend, backend->term + 1, 0);
}
