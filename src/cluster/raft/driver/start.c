/* Starts and stops the driver. The start loads the log, checks that it fits the state, and starts
 * libraft. */
#include "cluster/raft/driver/driver.h"

#include "runtime/log.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define INFLIGHT_ENTRIES_MAX  65536
#define CATCH_UP_ROUND_MS_MAX 30000

int driver_init(struct driver *driver, struct raft_io *io, const struct driver_options *options,
                const struct driver_callbacks *callbacks, void *context)
{
    memset(driver, 0, sizeof(*driver));
    driver->io = io;
    driver->callbacks = callbacks;
    driver->context = context;
    driver->applied = options->applied;
    driver->lost = options->lost;
    driver->health = DRIVER_HEALTHY;
    driver->patience.adapts = options->adapts_patience;
    log_cache_open(&driver->log, 1);
    raft_configuration_init(&driver->configuration);
    struct raft *raft = &driver->raft;
    int rv = raft_init(raft, NULL, NULL, options->id, options->address);
    if (rv != 0) {
        return rv;
    }
    raft->tracer = NULL; /* With a tracer, libraft would format messages that nobody reads */
    raft_seed(raft, options->seed);
    raft_set_pre_vote(raft, true);
    raft_set_election_timeout(raft, options->election_timeout_ms);
    raft_set_heartbeat_timeout(raft, options->heartbeat_ms);
    raft_set_max_inflight_entries(raft, INFLIGHT_ENTRIES_MAX);
    raft_set_max_catch_up_round_duration(raft, CATCH_UP_ROUND_MS_MAX);
    raft_set_install_snapshot_timeout(raft, DRIVER_SNAPSHOT_OFFER_MS);
    return 0;
}

/* Puts the loaded entries into the log in memory, which takes ownership of their payloads. */
static int cache_loaded(struct driver *driver, raft_index start, struct raft_entry *entries,
                        size_t n)
{
    log_cache_open(&driver->log, start);
    int rv = log_cache_reserve(&driver->log, n);
    struct log_batch *batch = NULL;
    for (size_t i = 0; i < n && rv == 0; i++) {
        if (batch == NULL || batch->base != entries[i].batch) {
            if (batch != NULL) {
                log_batch_release(batch);
            }
            batch = log_batch_new(entries[i].batch);
            if (batch == NULL) {
                return RAFT_NOMEM;
            }
        }
        log_cache_push(&driver->log, &entries[i], batch);
    }
    if (batch != NULL) {
        log_batch_release(batch);
    }
    return rv;
}

static void snapshot_release(struct raft_snapshot *snapshot)
{
    for (unsigned i = 0; i < snapshot->n_bufs; i++) {
        raft_free(snapshot->bufs[i].base);
    }
    raft_free(snapshot->bufs);
    raft_free(snapshot);
}

/* Checks that the Raft log and the state (the node's applied data) belong together. The state must
 * contain all entries that the log's snapshot replaces. If entries were applied, the log must not
 * be missing. */
static int check_loaded(const struct driver *driver, const struct raft_snapshot *snapshot,
                        char *error_text, size_t error_text_size)
{
    if (snapshot == NULL && driver->disk_term == 0 && driver->applied > 0) {
        snprintf(error_text, error_text_size,
                 "the state is at index %llu, but there is no log: the log was removed or replaced",
                 driver->applied);
        return -1;
    }
    if (snapshot == NULL || driver->callbacks->manifest_fits == NULL) {
        return 0;
    }
    if (driver->applied < snapshot->index) {
        snprintf(error_text, error_text_size,
                 "the log begins after index %llu, but the state is only at index %llu: the state "
                 "was removed or replaced",
                 snapshot->index, driver->applied);
        return -1;
    }
    if (snapshot->n_bufs != 1) {
        snprintf(error_text, error_text_size, "the snapshot of the log is damaged");
        return -1;
    }
    return driver->callbacks->manifest_fits(driver->context, snapshot->bufs[0].base,
                                            snapshot->bufs[0].len, snapshot->index, error_text,
                                            error_text_size)
               ? 0
               : -1;
}

/* Raises the stored term if the log is newer. A term is stored before its entries, so the file with
 * term and vote is then outdated, as in a copy of a running node's files. The node may have voted in
 * the term of its last entry, so it continues in the next one. */
static int term_catch_up(struct driver *driver)
{
    const raft_term last_term = driver_last_term(driver);
    if (last_term <= driver->disk_term) {
        return 0;
    }
    log_warning("log/vote is older than the log: the node continues in a later term",
                LOG_U64("stored_term", driver->disk_term), LOG_U64("last_term", last_term),
                LOG_TEXT("remedy", "if these files are a copy, restore it with force_new_cluster, "
                                   "or let this node join with an empty data directory"));
    driver->disk_term = last_term + 1;
    driver->disk_vote = 0;
    return driver->io->set_term(driver->io, driver->disk_term);
}

/* Moves the snapshot's configuration into the metadata for libraft, and frees the rest of the
 * snapshot. */
static int take_snapshot_metadata(struct driver *driver, struct raft_snapshot *snapshot,
                                  struct raft_snapshot_metadata *ret_metadata)
{
    int rv = driver_configuration_copy(&snapshot->configuration, &driver->configuration);
    if (rv != 0) {
        raft_configuration_close(&snapshot->configuration);
        snapshot_release(snapshot);
        return rv;
    }
    *ret_metadata =
        (struct raft_snapshot_metadata){.index = snapshot->index,
                                        .term = snapshot->term,
                                        .configuration = snapshot->configuration,
                                        .configuration_index = snapshot->configuration_index};
    driver->configuration_index = snapshot->configuration_index;
    driver->snapshot_index = driver->committed_seen = snapshot->index;
    snapshot_release(snapshot);
    return 0;
}

static bool is_sole_voter(const struct raft_configuration *configuration, raft_id id)
{
    bool self = false;
    for (unsigned i = 0; i < configuration->n; i++) {
        if (configuration->servers[i].role != RAFT_VOTER) {
            continue;
        }
        if (configuration->servers[i].id != id) {
            return false;
        }
        self = true;
    }
    return self;
}

/* Copies the newest stored configuration, which has no servers if nothing is stored. *ret_change is
 * its entry, or NULL if it comes from the snapshot. */
static int newest_configuration(const struct raft_snapshot *snapshot, struct raft_entry *entries,
                                size_t n, struct raft_configuration *ret_configuration,
                                struct raft_entry **ret_change)
{
    size_t i = n;
    while (i > 0 && entries[i - 1].type != RAFT_CHANGE) {
        i--;
    }
    *ret_change = i > 0 ? &entries[i - 1] : NULL;
    if (i > 0) {
        return raft_configuration_decode(&entries[i - 1].buf, ret_configuration);
    }
    raft_configuration_init(ret_configuration);
    if (snapshot == NULL) {
        return 0;
    }
    return driver_configuration_copy(&snapshot->configuration, ret_configuration);
}

static void make_spare(struct raft_configuration *configuration, raft_id id)
{
    for (unsigned i = 0; i < configuration->n; i++) {
        if (configuration->servers[i].id == id) {
            configuration->servers[i].role = RAFT_SPARE;
        }
    }
}

/* Begins a new term if this node is the only voter. libraft makes it leader at once, in the term on
 * disk. In that term the node may have sent entries to a joining server, and lost them itself in a
 * crash. New entries with the same index and term would then be mistaken for the old ones.
 *
 * If the only voter may not stand for election, libraft must see it as a spare, which has no vote.
 * *ret_shown is then the encoded configuration for libraft. It replaces the payload of *ret_change,
 * or the snapshot's configuration if *ret_change is NULL.
 */
static int sole_voter_begin(struct driver *driver, const struct raft_snapshot *snapshot,
                            struct raft_entry *entries, size_t n, struct raft_buffer *ret_shown,
                            struct raft_entry **ret_change)
{
    struct raft_configuration configuration;
    int rv = newest_configuration(snapshot, entries, n, &configuration, ret_change);
    if (rv != 0) {
        return rv;
    }
    bool sole = is_sole_voter(&configuration, driver->raft.id);
    /* If damage has shortened the log, this node may only seem to be the sole voter: the lost
     * entries may have added members. */
    const bool is_cut = driver->lost.index != 0 && !driver_may_elect_itself(driver);
    if (sole && (is_cut || !driver->callbacks->may_stand(driver->context))) {
        make_spare(&configuration, driver->raft.id);
        rv = raft_configuration_encode(&configuration, ret_shown);
        sole = false;
    }
    raft_configuration_close(&configuration);
    if (!sole) {
        return rv;
    }
    rv = driver->io->set_term(driver->io, driver->disk_term + 1);
    if (rv != 0) {
        return rv;
    }
    driver->disk_term++;
    rv = driver->io->set_vote(driver->io, driver->raft.id);
    driver->disk_vote = driver->raft.id;
    return rv;
}

int driver_start(struct driver *driver, char *error_text, size_t error_text_size)
{
    driver->leader_heard_ms = driver->callbacks->now_ms(driver->context);
    struct raft_snapshot *snapshot = NULL;
    raft_index start;
    struct raft_entry *entries = NULL;
    size_t n;
    int rv = driver->io->load(driver->io, &driver->disk_term, &driver->disk_vote, &snapshot, &start,
                              &entries, &n);
    if (rv != 0) {
        snprintf(error_text, error_text_size, "%s (%s)", raft_strerror(rv), driver->io->errmsg);
        return -1;
    }
    driver_promise_assume(driver);
    driver->snapshot_term = snapshot != NULL ? snapshot->term : 0;
    struct raft_buffer shown = {0};
    int result = -1;
    rv = cache_loaded(driver, start, entries, n);
    if (rv != 0) {
        goto done;
    }
    if (check_loaded(driver, snapshot, error_text, error_text_size) != 0) {
        goto done;
    }
    rv = term_catch_up(driver);
    if (rv != 0) {
        goto done;
    }
    struct raft_entry *change = NULL;
    rv = sole_voter_begin(driver, snapshot, entries, n, &shown, &change);
    if (rv != 0) {
        goto done;
    }
    struct raft_event event = {.type = RAFT_START};
    struct raft_snapshot_metadata metadata;
    if (snapshot != NULL) {
        rv = take_snapshot_metadata(driver, snapshot, &metadata);
        snapshot = NULL; /* The call has freed the snapshot, even on failure */
        if (rv != 0) {
            goto done;
        }
        event.start.metadata = &metadata;
        if (shown.base != NULL && change == NULL) {
            make_spare(&metadata.configuration, driver->raft.id);
        }
    }
    if (shown.base != NULL && change != NULL) {
        change->buf = shown;
    }
    event.start.term = driver->disk_term;
    event.start.voted_for = driver->disk_vote;
    event.start.start_index = start;
    event.start.entries = entries;
    event.start.n_entries = (unsigned)n;
    rv = driver_step(driver, &event);
    result = rv == 0 ? 0 : -1;
done:
    if (snapshot != NULL) {
        raft_configuration_close(&snapshot->configuration);
        snapshot_release(snapshot);
    }
    raft_free(shown.base);
    raft_free(entries); /* Only the array: the log cache owns the payloads */
    if (rv != 0) {
        snprintf(error_text, error_text_size, "%s", raft_strerror(rv));
    }
    return result;
}

void driver_stop(struct driver *driver)
{
    if (driver->closing) {
        return;
    }
    driver->closing = true;
    driver_reads_fail(driver, RAFT_SHUTDOWN);
}

void driver_close(struct driver *driver)
{
    assert(driver->unconfirmed.first == NULL && driver->confirmed.first == NULL);
    log_cache_close(&driver->log);
    free(driver->message_entries);
    raft_configuration_close(&driver->configuration);
    raft_close(&driver->raft, NULL);
}
