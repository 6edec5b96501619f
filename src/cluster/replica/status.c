/* The status of the replica for other threads: a copy that the Raft loop publishes. */
#include "cluster/replica/status_private.h"

#include "cluster/raft/backend.h"
#include "cluster/raft/driver/leader_trust.h"
#include "cluster/replica/health/agreement.h"
#include "cluster/replica/health/catch_up.h"
#include "cluster/replica/health/health.h"
#include "cluster/replica/health/rival.h"
#include "cluster/replica/health/status_report.h"
#include "cluster/replica/history/eraser.h"
#include "cluster/replica/history/history_feed.h"
#include "cluster/replica/leadership.h"
#include "cluster/replica/members/address_claims.h"
#include "cluster/replica/members/forming.h"
#include "cluster/replica/members/own_member.h"
#include "cluster/replica/repair/repair.h"
#include "cluster/replica/replica_private.h"
#include "cluster/replica/transfer/transfer.h"
#include "cluster/replica/write/batch.h"
#include "history/history.h"

#include "base/clock.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

/* The Raft loop counts as hung only if its status is older than this. It normally publishes ten
 * times a second, but may be late on a busy machine. */
#define SILENT_MS_LEAST 500
/* A follower lags if it has not been up to date for this many election timeouts. By then the writes
 * and reads that it forwards to the leader fail. */
#define LAG_TIMEOUTS 10

void status_open(struct status *status)
{
    pthread_mutex_init(&status->mutex, NULL);
}

void status_close(struct status *status)
{
    pthread_mutex_destroy(&status->mutex);
}

static void fill_contact(const struct replica *replica, raft_id id, struct replica_member *member)
{
    const struct driver *driver = &replica->driver;
    member->last_contact_ms = UINT64_MAX;
    for (size_t i = 0; i < driver->n_peers; i++) {
        const struct driver_peer *peer = &driver->peers[i];
        if (peer->id != id) {
            continue;
        }
        member->too_far_behind = peer->too_far_behind;
        if (peer->heard_ms != 0) {
            member->last_contact_ms = replica_now_ms(replica) - peer->heard_ms;
        }
    }
}

static void fill_member(const struct replica *replica, const struct raft_server *server,
                        struct replica_member *member)
{
    const struct command_member *row = state_member_find(replica->state, server->id);
    memset(member, 0, sizeof(*member));
    member->raft_id = server->id;
    snprintf(member->raft_address, sizeof(member->raft_address), "%s", server->address);
    if (row != NULL) {
        member->incarnation = row->incarnation;
        member->priority = row->priority;
        snprintf(member->name, sizeof(member->name), "%s", row->name);
        snprintf(member->http_address, sizeof(member->http_address), "%s", row->http_address);
        memcpy(member->etcd_address, row->etcd_address, sizeof(member->etcd_address));
        snprintf(member->version, sizeof(member->version), "%s", row->version);
    }
    member->role = server->role == RAFT_VOTER     ? REPLICA_MEMBER_VOTER
                   : server->role == RAFT_STANDBY ? REPLICA_MEMBER_OBSERVER
                                                  : REPLICA_MEMBER_SPARE;
    raft_index match = 0;
    if (replica->driver.raft.state == RAFT_LEADER) {
        member->last_return_ms = address_claims_return_age_ms(replica, server->id);
        member->answers = driver_peer_answers(&replica->driver, server->id);
        if (server->id == replica->driver.raft.id) {
            match = replica->driver.raft.last_stored;
        } else if (raft_match_index(&replica->driver.raft, server->id, &match) != 0) {
            match = 0;
        }
        if (server->id != replica->driver.raft.id) {
            fill_contact(replica, server->id, member);
        }
    } else if (server->id == replica->driver.raft.id) {
        member->too_far_behind = replica->catch_up->too_far_behind;
    }
    member->match_index = match;
    member->lag_base_index = match;
    if (replica->driver.raft.state == RAFT_LEADER && match == 0 && !member->answers) {
        member->lag_base_index = replica->driver.election_index;
    }
}

static void import_fill(const struct state_import *import, struct replica_status *status)
{
    static_assert(sizeof(status->import.source) == sizeof(import->source), "the source fits");
    status->import.is_running = import->is_running;
    status->import.is_aborted = import->is_aborted;
    status->import.began_ms = import->began_ms;
    status->import.ended = import->ended;
    memcpy(status->import.source, import->source, sizeof(import->source));
}

static void damage_fill(const struct replica *replica, struct replica_status *status)
{
    repair_status(replica->repair, status);
    status->rebuilds = replica->options.rebuilds;
    const struct log_faults faults = log_faults(replica->backend->log);
    status->log_damaged_files = faults.files;
    status->log_damages = faults.total;
    if (replica->history_feed->history != NULL) {
        struct history_status history;
        history_status(replica->history_feed->history, &history);
        status->history_damaged_files = history.damaged_files;
        status->history_damages = history.damages_total;
        status->history_scrubbed_bytes = history.scrubbed_bytes_total;
    }
}

static uint64_t kept_revision(const struct state *state)
{
    const struct state_import *import = state_import(state);
    const bool is_kept = !import->is_aborted && import->floor == import->ended &&
                         state_cluster_id_before(state) == 0;
    return is_kept ? import->ended : 0;
}

static bool is_caught_up(const struct replica *replica)
{
    return atomic_load(&replica->catch_up->current_ms) != 0 && agreement_holds(replica->agreement);
}

static bool state_differs(const struct replica *replica)
{
    return replica->reports->state_differs || replica->has_other_state ||
           !agreement_holds(replica->agreement) || driver_refuses_leader(&replica->driver);
}

static void status_fill(const struct replica *replica, struct replica_status *status)
{
    const struct driver *driver = &replica->driver;
    memset(status, 0, sizeof(*status));
    status->role = leadership_role(replica);
    status->term = driver->raft.current_term;
    status->leader_id = leadership_leader(replica);
    const struct command_member *leader =
        status->leader_id != 0 ? state_member_find(replica->state, status->leader_id) : NULL;
    /* The member table may still list the leader at the address that this node has now. Leave that
     * address out, because a redirect to it would loop. */
    if (leader != NULL && (leader->raft_id == driver->raft.id ||
                           strcmp(leader->http_address, replica->options.http_address) != 0)) {
        snprintf(status->leader_http_address, sizeof(status->leader_http_address), "%s",
                 leader->http_address);
    }
    status->commit_index = driver->raft.commit_index;
    status->applied_index = driver->applied;
    status->last_log_index = driver->log.last;
    status->first_log_index = driver->log.first;
    status->log_bytes = driver->log.bytes;
    if (status->role != REPLICA_LEADER && replica->catch_up->last_contact_ms != 0) {
        status->last_contact_ms = replica_now_ms(replica) - replica->catch_up->last_contact_ms;
    }
    status->proposals_waiting = atomic_load(&replica->queue.limit.n);
    status->caught_up = is_caught_up(replica);
    status->unheard = status_report_is_unheard(replica, status->leader_id);
    status->clock_skew_ms = replica->reports->clock_skew_ms;
    status->state_differs = state_differs(replica);
    status->rival = replica->rival->known;
    status->origin_id = state_cluster_id_before(replica->state);
    status->leader_in_wrong_cluster = replica->reports->leader_in_wrong_cluster;
    status->wrong_data = replica->has_wrong_data;
    status->too_far_behind = replica->catch_up->too_far_behind;
    status->no_space = atomic_load(&replica->health->no_space);
    status->followers_full = status->no_space && driver->health != DRIVER_SHORT_OF_SPACE;
    const bool only_lags = status->too_far_behind && !status->no_space;
    const char *refusal = only_lags ? transfer_fetch_shortage(replica) : replica->health->refusal;
    memcpy(status->refusal, refusal, strlen(refusal) + 1);
    status->disk_hangs = replica->health->disk_hangs;
    status->cold_disk = replica->health->cold_disk;
    status->registered = own_member_is_registered(replica);
    const struct raft_configuration *configuration = &driver->raft.configuration;
    status->empty =
        replica->identity.cluster_id == 0 && configuration->n == 0 && driver->applied == 0;
    status->joins_as_observer = status->empty && replica->options.joins_as_observer;
    status->awaits_restore = status->empty && replica->options.awaits_restore;
    status->forming = forming_is_under_way(replica);
    snprintf(status->raft_address, sizeof(status->raft_address), "%s",
             replica->options.raft_address);
    snprintf(status->founder, sizeof(status->founder), "%s", replica->options.founder);
    status->run = replica->run;
    /* Prefer the cluster id from the node's identity file. The state machine may learn the id only
     * after more log entries are applied. */
    status->cluster_id = replica->identity.cluster_id;
    if (status->cluster_id == 0) {
        status->cluster_id = state_cluster_id(replica->state);
    }
    status->entries_appended = replica->batcher->entries_appended;
    status->batches_appended = replica->batcher->batches_appended;
    status->proposed_bytes = replica->batcher->proposed_bytes;
    status->proposed_log_bytes = replica->batcher->proposed_log_bytes;
    status->read_rounds = driver->read_rounds;
    status->elections = driver->elections;
    status->damaged_connections =
        replica->fetching->n_damaged +
        (replica->wire != NULL && !driver->closing ? wire_damaged(replica->wire) : 0);
    status->cluster_version = state_cluster_version(replica->state);
    history_feed_status(replica, status);
    damage_fill(replica, status);
    eraser_status(replica, status);
    import_fill(state_import(replica->state), status);
    for (unsigned i = 0; i < configuration->n && status->n_members < REPLICA_MEMBERS_MAX; i++) {
        if (forming_is_mark(configuration->servers[i].id)) {
            continue;
        }
        struct replica_member *member = &status->members[status->n_members++];
        fill_member(replica, &configuration->servers[i], member);
        status->n_voters += member->role == REPLICA_MEMBER_VOTER;
        status->n_voters_answering += member->role == REPLICA_MEMBER_VOTER && member->answers;
    }
}

/* Publishes until when this node counts as the leader. Returns true if that has begun or ended. */
static bool leadership_renew(struct replica *replica)
{
    uint64_t until_ms = leadership_trusted_until_ms(replica);
    uint64_t before_ms = atomic_exchange(&replica->status.leads_until_ms, until_ms);
    return (until_ms != 0) != (before_ms != 0);
}

static bool is_led(const struct replica_status *status)
{
    return status->leader_id != 0 && !status->unheard;
}

void status_publish(struct replica *replica)
{
    leader_trust_turn(replica->leader_trust, &replica->driver, replica_now_ms(replica));
    struct replica_status latest;
    status_fill(replica, &latest);
    struct status *status = &replica->status;
    pthread_mutex_lock(&status->mutex);
    bool changed = latest.role != status->published.role || latest.term != status->published.term ||
                   latest.leader_id != status->published.leader_id ||
                   latest.leader_in_wrong_cluster != status->published.leader_in_wrong_cluster ||
                   latest.unheard != status->published.unheard ||
                   latest.cluster_version != status->published.cluster_version ||
                   strcmp(latest.leader_http_address, status->published.leader_http_address) != 0;
    /* Record when this node found or lost its leader. A known leader that does not hear this node
     * counts as neither found nor lost. */
    if (status->settled_ms == 0 ||
        (is_led(&status->published) ? latest.leader_id == 0 : is_led(&latest))) {
        status->settled_ms = replica_now_ms(replica);
    }
    memcpy(latest.join_refusal, status->join_refusal, sizeof(latest.join_refusal));
    status->published = latest;
    const struct state_copies *copies = state_copies(replica->state);
    if (copies->n_changes != status->copies.n_changes ||
        (copies->n > 0 && copies->list[0].time_ms != status->copies.list[0].time_ms)) {
        /* The list of imports and exports has changed. The time of its newest item is compared as
         * well as n_changes, because n_changes starts anew after a snapshot. */
        status->copies = *copies;
    }
    status->published_ms = replica_now_ms(replica);
    pthread_mutex_unlock(&status->mutex);
    atomic_store(&status->kept_revision, kept_revision(replica->state));
    atomic_store(&status->is_importing, latest.import.is_running);
    changed = leadership_renew(replica) || changed;
    if (changed) {
        atomic_fetch_add(&status->version, 1);
    }
}

void status_refresh(struct replica *replica)
{
    struct status *status = &replica->status;
    const struct driver *driver = &replica->driver;
    /* Only this thread writes the status, so it reads without a lock. */
    if (leadership_role(replica) != status->published.role ||
        driver->raft.current_term != status->published.term ||
        leadership_leader(replica) != status->published.leader_id ||
        is_caught_up(replica) != status->published.caught_up ||
        state_differs(replica) != status->published.state_differs) {
        status_publish(replica);
    } else if (leadership_renew(replica)) {
        atomic_fetch_add(&status->version, 1);
    }
}

/* ---- Called by other threads ---- */

void replica_copies(struct replica *replica, replica_copy_visit visit, void *context)
{
    pthread_mutex_lock(&replica->status.mutex);
    const struct state_copies copies = replica->status.copies;
    pthread_mutex_unlock(&replica->status.mutex);
    for (size_t i = 0; i < copies.n; i++) {
        const struct state_copy *copy = &copies.list[i];
        visit(context, &(struct replica_copy){copy->name, copy->revision, copy->other_revision,
                                              copy->time_ms});
    }
}

/* Whether this node counted as the leader, but that trust has run out by `now_ms`. */
static bool has_lapsed(const struct replica *replica, uint64_t now_ms)
{
    uint64_t until_ms = atomic_load_explicit(&replica->status.leads_until_ms, memory_order_acquire);
    return until_ms != 0 && until_ms != LEADER_TRUST_FOR_EVER && now_ms >= until_ms;
}

/* Returns the version of the status. Its lowest bit is set once the trust in this leader has run
 * out: the version must change then, although no thread increments the counter. */
static uint64_t version_at(const struct replica *replica, uint64_t now_ms)
{
    uint64_t version = atomic_load_explicit(&replica->status.version, memory_order_acquire);
    return 2 * version + has_lapsed(replica, now_ms);
}

bool replica_is_importing(const struct replica *replica)
{
    return atomic_load(&replica->status.is_importing);
}

uint64_t replica_kept_revision(const struct replica *replica)
{
    return atomic_load(&replica->status.kept_revision);
}

void replica_removed(struct replica *replica, bool is_removed)
{
    atomic_store(&replica->status.removed, is_removed);
    atomic_fetch_add(&replica->status.version, 1);
}

void replica_in_wrong_cluster(struct replica *replica, const char *cause)
{
    struct status *status = &replica->status;
    pthread_mutex_lock(&status->mutex);
    snprintf(status->wrong_cluster, sizeof(status->wrong_cluster), "%s", cause);
    atomic_store(&status->in_wrong_cluster, *cause != '\0');
    pthread_mutex_unlock(&status->mutex);
    atomic_fetch_add(&status->version, 1);
}

void replica_join_refused(struct replica *replica, const char *reason)
{
    pthread_mutex_lock(&replica->status.mutex);
    snprintf(replica->status.join_refusal, sizeof(replica->status.join_refusal), "%s", reason);
    pthread_mutex_unlock(&replica->status.mutex);
}

void replica_on_cold_disk(struct replica *replica, const struct replica_cold_disk *disk)
{
    pthread_mutex_lock(&replica->status.mutex);
    replica->status.cold_disk = *disk;
    pthread_mutex_unlock(&replica->status.mutex);
}

void status_cold_disk(struct status *status, struct replica_cold_disk *ret_disk)
{
    pthread_mutex_lock(&status->mutex);
    *ret_disk = status->cold_disk;
    pthread_mutex_unlock(&status->mutex);
}

void replica_rival_seen(struct replica *replica, uint64_t cluster_id, const char *address)
{
    struct replica_rival rival = {.cluster_id = cluster_id};
    for (size_t i = 0; i < sizeof(rival.address) - 1 && address[i] != '\0'; i++) {
        rival.address[i] = (char)(address[i] > ' ' && address[i] <= '~' ? address[i] : '?');
    }
    pthread_mutex_lock(&replica->status.mutex);
    replica->status.rival_seen = rival;
    pthread_mutex_unlock(&replica->status.mutex);
}

bool status_rival_take(struct status *status, struct replica_rival *ret_rival)
{
    pthread_mutex_lock(&status->mutex);
    *ret_rival = status->rival_seen;
    status->rival_seen.cluster_id = 0;
    pthread_mutex_unlock(&status->mutex);
    return ret_rival->cluster_id != 0;
}

uint64_t replica_status_version(const struct replica *replica)
{
    return version_at(replica, leader_trust_clock_ms());
}

/* Adjusts a copy of the status for the `age_ms` since the Raft loop published it. A leader whose
 * trust has `lapsed` is reported as a follower. */
static void adjust_for_age(struct replica_status *status, uint64_t age_ms, bool lapsed)
{
    if (status->role != REPLICA_LEADER) {
        if (status->last_contact_ms > 0 || status->leader_id != 0) {
            status->last_contact_ms += age_ms;
        }
        return;
    }
    if (!lapsed) {
        return;
    }
    status->role = REPLICA_FOLLOWER;
    status->leader_id = 0;
    status->leader_http_address[0] = '\0';
    status->last_contact_ms = age_ms;
}

/* Sets the fields that tell how stale this node's state is. Uses the precise clock, because an age
 * must never be too low. */
static void age_fill(const struct replica *replica, uint64_t settled_ms,
                     struct replica_status *status)
{
    const uint64_t current_ms = atomic_load(&replica->catch_up->current_ms);
    const uint64_t since_ms = current_ms > settled_ms ? current_ms : settled_ms;
    const uint64_t now_ms = clock_now_ms();
    if (atomic_load(&replica->status.leads_until_ms) != LEADER_TRUST_FOR_EVER) {
        status->state_age_ms = current_ms == 0       ? UINT64_MAX
                               : now_ms > current_ms ? now_ms - current_ms
                                                     : 0;
    }
    if (!status->leads) {
        status->adrift_ms = now_ms > since_ms ? now_ms - since_ms : 0;
        status->lags =
            status->leader_id != 0 && status->role != REPLICA_LEADER && status->caught_up &&
            status->adrift_ms > LAG_TIMEOUTS * (uint64_t)replica->options.election_timeout_ms;
    }
}

void replica_status(const struct replica *replica, struct replica_status *ret_status)
{
    const struct status *status = &replica->status;
    /* Read the version before copying the status. If the status changes in between, the only harm
     * is that the caller later sees a new version and copies the status again. */
    uint64_t now_ms = leader_trust_clock_ms();
    uint64_t version = version_at(replica, now_ms);
    pthread_mutex_t *mutex = (pthread_mutex_t *)(uintptr_t)&status->mutex;
    pthread_mutex_lock(mutex);
    *ret_status = status->published;
    /* These two take effect at once, without waiting for the Raft loop. */
    ret_status->removed = atomic_load(&status->removed);
    memcpy(ret_status->wrong_cluster, status->wrong_cluster, sizeof(status->wrong_cluster));
    uint64_t published_ms = status->published_ms, settled_ms = status->settled_ms;
    pthread_mutex_unlock(mutex);
    uint64_t age_ms = now_ms > published_ms ? now_ms - published_ms : 0;
    adjust_for_age(ret_status, age_ms, version % 2 == 1);
    ret_status->version = version;
    ret_status->leads = replica_is_leader(replica);
    age_fill(replica, settled_ms, ret_status);
    ret_status->raft_silent = !replica->has_wrong_data && age_ms > SILENT_MS_LEAST &&
                              age_ms > replica->options.election_timeout_ms;
}

bool replica_is_leader(const struct replica *replica)
{
    uint64_t until_ms = atomic_load_explicit(&replica->status.leads_until_ms, memory_order_acquire);
    return until_ms == LEADER_TRUST_FOR_EVER ||
           (until_ms != 0 && leader_trust_clock_ms() < until_ms);
}

const char *replica_role_name(enum replica_role role)
{
    static const char *const names[] = {[REPLICA_FOLLOWER] = "follower",
                                        [REPLICA_CANDIDATE] = "candidate",
                                        [REPLICA_LEADER] = "leader",
                                        [REPLICA_JOINING] = "joining",
                                        [REPLICA_OBSERVER] = "observer"};
    assert((size_t)role < sizeof(names) / sizeof(names[0]));
    return names[role];
}
