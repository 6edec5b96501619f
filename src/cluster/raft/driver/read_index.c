/* Linearizable reads without a log entry: ReadIndex (Ongaro's thesis, section 6.4) by a probe.
 *
 * Results of ordinary AppendEntries carry no request id. So they prove nothing about a read that
 * arrived after they were sent. Instead the leader begins a "round": it sends the voters an empty
 * AppendEntries with an impossible previous index, 2^62 plus the round's number (the nonce). A
 * follower checks the term, rejects the message, and repeats the index. This proves that the voter
 * knew no newer term at some time after the round began. The driver hides such a result from
 * libraft, unless its term is newer.
 *
 * All reads that wait when a round begins share it. A later read needs the next round. That begins
 * when the last round has ended, or overlaps it if the voters answer slowly. A read is served when:
 *
 * - a majority of the voters has confirmed its round or a later round, and
 * - the entries that were committed at its arrival are applied.
 *
 * A new leader serves no read before an entry of its own term is committed: only then does it know
 * the commit index.
 *
 * A voter that forwards a read (the "witness") sends its term, which proves as much as its answer
 * to a probe. Among three voters, witness and leader are a majority, so the read needs no round.
 *
 * The index also carries the promise that a round asks for (read_lease.c).
 *
 * A busy leader first asks only a bare majority, which saves messages and wake-ups. While entries
 * are being written, that is the majority of the last commit. While rounds follow each other
 * closely, it is the voters that have confirmed the last round first.
 */
#include "cluster/raft/driver/driver.h"

#include <assert.h>
#include <stdlib.h>

/* A round without an answer for this long counts as lost. */
#define ROUND_MS_MAX 50
/* The shorter timeout for a round that has not asked all voters. */
#define PARTIAL_ROUND_MS_MAX 4
/* One round in this many asks the later voters too, so that the fastest ones are found again. */
#define ROUNDS_PER_RACE 256
/* An overlapping round begins OVERLAP_MS_MIN after the last round, plus the oldest read's waiting
 * time divided by OVERLAP_DIVISOR. So few rounds run at once, however slow or silent the voters
 * are. */
#define OVERLAP_MS_MIN  2
#define OVERLAP_DIVISOR 8
/* The lower bits of a probe's index have the nonce, and the bits above them the promise. Indexes
 * beyond those belong to other kinds of probes, such as those of in_flight.c. */
#define NONCE_BITS 52

static_assert(DRIVER_PROMISE_MS_MAX <= UINT8_MAX, "the indexes of read rounds span 2^60 at most");

raft_index driver_probe_encode(struct driver_probe probe)
{
    return DRIVER_NONCE_BASE + (probe.promise_ms << NONCE_BITS) + probe.nonce;
}

bool driver_probe_decode(raft_index index, struct driver_probe *ret_probe)
{
    const uint64_t promise_ms = (index - DRIVER_NONCE_BASE) >> NONCE_BITS;
    if (index < DRIVER_NONCE_BASE || promise_ms > DRIVER_PROMISE_MS_MAX) {
        return false;
    }
    ret_probe->nonce = index % (UINT64_C(1) << NONCE_BITS);
    ret_probe->promise_ms = promise_ms;
    return true;
}

/* Whether the next round may leave out the voters that the last one did not need. The two ways to
 * choose a majority are never mixed, because they could leave none. */
static bool spares_late_voters(struct driver *driver, uint64_t now_ms)
{
    if (driver->confirmed_nonce != driver->nonce || driver->nonce % ROUNDS_PER_RACE == 0 ||
        now_ms >= driver->nonce_ms + PARTIAL_ROUND_MS_MAX) {
        return false;
    }
    for (size_t i = 0; i < driver->n_peers; i++) {
        if (driver->peers[i].has_confirmed_first &&
            driver_gather_spares(driver, driver->peers[i].id)) {
            return false;
        }
    }
    return true;
}

static bool is_late(struct driver *driver, raft_id id)
{
    const struct driver_peer *peer = driver_peer(driver, id);
    return peer != NULL && !peer->has_confirmed_first;
}

static void begin_round(struct driver *driver, bool asks_all)
{
    const uint64_t now_ms = driver->callbacks->now_ms(driver->context);
    const bool spares_late = spares_late_voters(driver, now_ms);
    driver->round_is_partial = false;
    driver->nonce++;
    driver->nonce_ms = now_ms;
    driver->read_rounds++;
    const struct driver_probe probe = {driver->nonce, driver_read_lease_ask(driver)};
    const struct raft_configuration *configuration = &driver->raft.configuration;
    for (unsigned i = 0; i < configuration->n; i++) {
        const struct raft_server *server = &configuration->servers[i];
        if (server->id == driver->raft.id || server->role != RAFT_VOTER) {
            continue;
        }
        const bool is_spared = driver_gather_spares(driver, server->id) ||
                               (spares_late && is_late(driver, server->id));
        if (!asks_all && is_spared) {
            driver->round_is_partial = true;
            continue;
        }
        struct raft_message message = {
            .type = RAFT_APPEND_ENTRIES,
            .server_id = server->id,
            .server_address = server->address,
            .append_entries = {.term = driver->raft.current_term,
                               .prev_log_index = driver_probe_encode(probe),
                               .prev_log_term = driver->raft.current_term}};
        driver_send_plain(driver, &message);
    }
    driver_timer_arm(driver);
}

void driver_round_ask_all(struct driver *driver)
{
    if (driver_is_leader(driver)) {
        begin_round(driver, true);
    }
}

bool driver_round_is_confirmed(struct driver *driver, uint64_t nonce)
{
    const struct raft_configuration *configuration = &driver->raft.configuration;
    unsigned voters = 0;
    unsigned confirmations = 0;
    for (unsigned i = 0; i < configuration->n; i++) {
        const struct raft_server *server = &configuration->servers[i];
        if (server->role != RAFT_VOTER) {
            continue;
        }
        voters++;
        if (server->id == driver->raft.id) {
            confirmations++;
            continue;
        }
        struct driver_peer *peer = driver_peer(driver, server->id);
        confirmations += peer != NULL && peer->nonce_acked >= nonce;
    }
    return confirmations > voters / 2;
}

static bool term_established(const struct driver *driver)
{
    return raft_commit_index(&driver->raft) >= driver->election_index;
}

static void reads_append(struct driver_reads *reads, struct driver_read *read)
{
    read->next = NULL;
    *(reads->first != NULL ? &reads->last->next : &reads->first) = read;
    reads->last = read;
}

static struct driver_read *reads_take(struct driver_reads *reads)
{
    struct driver_read *read = reads->first;
    reads->first = read->next;
    return read;
}

static void read_end(struct driver_read *read, int status)
{
    read->done(read->owner, status, status == 0 ? read->index : 0);
    free(read);
}

static bool is_applied(const struct driver *driver, const struct driver_read *read)
{
    return term_established(driver) && driver->applied >= read->index;
}

static void read_confirm(struct driver *driver, struct driver_read *read)
{
    if (is_applied(driver, read)) {
        read_end(read, 0);
    } else {
        reads_append(&driver->confirmed, read);
    }
}

void driver_reads_serve(struct driver *driver)
{
    if (!driver_is_leader(driver)) {
        return;
    }
    while (driver->confirmed.first != NULL && is_applied(driver, driver->confirmed.first)) {
        read_end(reads_take(&driver->confirmed), 0);
    }
    const struct driver_read *oldest;
    while ((oldest = driver->unconfirmed.first) != NULL &&
           driver_round_is_confirmed(driver, oldest->nonce)) {
        read_confirm(driver, reads_take(&driver->unconfirmed));
    }
    if (oldest != NULL && oldest->nonce > driver->nonce) {
        begin_round(driver, false);
    }
}

void driver_reads_fail(struct driver *driver, int status)
{
    struct driver_reads lists[] = {driver->confirmed, driver->unconfirmed};
    driver->confirmed = driver->unconfirmed = (struct driver_reads){0};
    for (size_t i = 0; i < sizeof(lists) / sizeof(*lists); i++) {
        while (lists[i].first != NULL) {
            read_end(reads_take(&lists[i]), status);
        }
    }
}

uint64_t driver_reads_due_ms(const struct driver *driver)
{
    const struct driver_read *oldest = driver->unconfirmed.first;
    if (oldest == NULL || !driver_is_leader(driver)) {
        return UINT64_MAX;
    }
    const uint64_t lost_ms = driver->round_is_partial ? PARTIAL_ROUND_MS_MAX : ROUND_MS_MAX;
    if (driver->unconfirmed.last->nonce <= driver->nonce) {
        return driver->nonce_ms + lost_ms;
    }
    const uint64_t waited_ms =
        driver->nonce_ms > oldest->came_ms ? driver->nonce_ms - oldest->came_ms : 0;
    const uint64_t overlap_ms = OVERLAP_MS_MIN + waited_ms / OVERLAP_DIVISOR;
    return driver->nonce_ms + (overlap_ms < lost_ms ? overlap_ms : lost_ms);
}

void driver_reads_retry(struct driver *driver)
{
    const uint64_t now = driver->callbacks->now_ms(driver->context);
    if (now >= driver_reads_due_ms(driver)) {
        begin_round(driver, now >= driver->unconfirmed.first->came_ms + PARTIAL_ROUND_MS_MAX);
    }
}

/* Notes which voters have confirmed the round first, once they are a majority. */
static void majority_note(struct driver *driver, uint64_t nonce)
{
    if (nonce <= driver->confirmed_nonce || !driver_round_is_confirmed(driver, nonce)) {
        return;
    }
    driver->confirmed_nonce = nonce;
    for (size_t i = 0; i < driver->n_peers; i++) {
        driver->peers[i].has_confirmed_first = driver->peers[i].nonce_acked >= nonce;
    }
}

bool driver_read_result(struct driver *driver, const struct raft_message *message)
{
    const struct raft_append_entries_result *result = &message->append_entries_result;
    if (result->rejected < DRIVER_NONCE_BASE) {
        return false;
    }
    if (result->term > driver->raft.current_term) {
        return false; /* libraft must see the newer term, and step down */
    }
    struct driver_probe probe;
    struct driver_peer *peer = driver_peer(driver, message->server_id);
    if (peer != NULL && driver_is_leader(driver) && result->term == driver->raft.current_term &&
        driver_probe_decode(result->rejected, &probe) && probe.nonce <= driver->nonce &&
        probe.nonce > peer->nonce_acked) {
        peer->nonce_acked = probe.nonce;
        majority_note(driver, probe.nonce);
        driver_read_lease_answered(driver, peer, probe);
        driver_reads_serve(driver);
        driver_timer_arm(driver);
    }
    return true; /* Hide the rejection: libraft would mistake it for a log conflict */
}

/* Whether the witness and this node are a majority of the voters, in the same term. */
static bool witness_confirms(const struct driver *driver, struct driver_witness witness)
{
    const struct raft_configuration *configuration = &driver->raft.configuration;
    unsigned voters = 0;
    unsigned confirmations = 0;
    for (unsigned i = 0; i < configuration->n; i++) {
        const struct raft_server *server = &configuration->servers[i];
        if (server->role == RAFT_VOTER) {
            voters++;
            confirmations += server->id == driver->raft.id || server->id == witness.id;
        }
    }
    return witness.term == driver->raft.current_term && term_established(driver) &&
           confirmations > voters / 2;
}

/* Begins a read, which completes when a majority has confirmed this leader and entry `commit` is
 * applied. */
static int read_begin(struct driver *driver, struct driver_witness witness, raft_index commit,
                      driver_read_done done, void *owner)
{
    if (!driver_is_leader(driver)) {
        return RAFT_NOTLEADER;
    }
    struct driver_read *read = malloc(sizeof(*read));
    if (read == NULL) {
        return RAFT_NOMEM;
    }
    *read = (struct driver_read){.done = done,
                                 .owner = owner,
                                 .index = commit > driver->election_index ? commit
                                                                          : driver->election_index,
                                 .came_ms = driver->callbacks->now_ms(driver->context),
                                 .nonce = driver->nonce + 1};
    if (witness_confirms(driver, witness)) {
        read_confirm(driver, read);
        return 0;
    }
    const bool round_is_due =
        driver->unconfirmed.first != NULL && driver->unconfirmed.last->nonce > driver->nonce;
    reads_append(&driver->unconfirmed, read);
    if (!round_is_due) {
        driver_reads_serve(driver);
        driver_reads_retry(driver);
        driver_timer_arm(driver);
    }
    return 0;
}

int driver_read_witnessed(struct driver *driver, struct driver_witness witness,
                          driver_read_done done, void *owner)
{
    return read_begin(driver, witness, raft_commit_index(&driver->raft), done, owner);
}

int driver_confirm(struct driver *driver, driver_read_done done, void *owner)
{
    return read_begin(driver, (struct driver_witness){0}, 0, done, owner);
}
