/* Linearizable reads without a log entry: ReadIndex (Ongaro's thesis, section 6.4) by a probe.
 *
 * Results of ordinary AppendEntries carry no request id. So they prove nothing about a read that
 * arrived after they were sent. Instead the leader sends an empty AppendEntries with an impossible
 * previous index, 2^62 + nonce. The follower checks the term, rejects the message, and repeats the
 * index. This proves that the voter knew no newer term at some time after the round began. The
 * driver keeps such a result from the core, unless its term is newer.
 *
 * All reads that wait when a round begins share it. A read that arrives during a round waits for
 * the next one. A read is served under two conditions. A majority of the voters has confirmed its
 * round, and the entries up to the commit index of its arrival are applied. A new leader serves no
 * read before an entry of its own term is committed: only then does it know which entries are.
 *
 * A voter that passes a read on names its term, which proves as much as its answer to a probe. Among
 * three voters that is the majority, and the read needs no round.
 *
 * While entries flow, a round first asks only the majority of the last commit. */
#include "raft/driver/driver.h"

#include <assert.h>
#include <stdlib.h>

/* A round without an answer for this long counts as lost. */
#define ROUND_MS_MAX 50
/* The same for one that has left voters out. */
#define PARTIAL_ROUND_MS_MAX 4

static void begin_round(struct driver *driver, bool asks_all)
{
    driver->round_is_partial = false;
    driver->nonce++;
    driver->nonce_ms = driver->callbacks->now_ms(driver->context);
    driver->read_rounds++;
    const struct raft_configuration *configuration = &driver->raft.configuration;
    for (unsigned i = 0; i < configuration->n; i++) {
        const struct raft_server *server = &configuration->servers[i];
        if (server->id == driver->raft.id || server->role != RAFT_VOTER) {
            continue;
        }
        if (!asks_all && driver_gather_spares(driver, server->id)) {
            driver->round_is_partial = true;
            continue;
        }
        struct raft_message message = {
            .type = RAFT_APPEND_ENTRIES,
            .server_id = server->id,
            .server_address = server->address,
            .append_entries = {.term = driver->raft.current_term,
                               .prev_log_index = DRIVER_NONCE_BASE + driver->nonce,
                               .prev_log_term = driver->raft.current_term}};
        driver_send_plain(driver, &message);
    }
    driver_timer_arm(driver);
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

void driver_reads_serve(struct driver *driver)
{
    if (!driver_is_leader(driver) || !term_established(driver)) {
        return;
    }
    struct driver_read *read;
    while ((read = driver->reads) != NULL) {
        if (read->index < driver->election_index) {
            read->index = driver->election_index;
        }
        if (!read->confirmed) {
            read->confirmed = driver_round_is_confirmed(driver, read->nonce);
        }
        if (!read->confirmed || driver->applied < read->index) {
            break;
        }
        driver->reads = read->next;
        if (driver->reads == NULL) {
            driver->reads_end = &driver->reads;
        }
        read->done(read->owner, 0, read->index);
        free(read);
    }
    if (driver->reads != NULL && !driver->reads->confirmed &&
        driver->reads->nonce > driver->nonce) {
        begin_round(driver, false);
    }
}

void driver_reads_fail(struct driver *driver, int status)
{
    struct driver_read *read = driver->reads;
    driver->reads = NULL;
    driver->reads_end = &driver->reads;
    while (read != NULL) {
        struct driver_read *next = read->next;
        read->done(read->owner, status, 0);
        free(read);
        read = next;
    }
}

uint64_t driver_reads_due_ms(const struct driver *driver)
{
    return driver->reads != NULL && !driver->reads->confirmed && driver_is_leader(driver)
               ? driver->nonce_ms + (driver->round_is_partial ? PARTIAL_ROUND_MS_MAX : ROUND_MS_MAX)
               : UINT64_MAX;
}

void driver_reads_retry(struct driver *driver)
{
    if (driver->callbacks->now_ms(driver->context) >= driver_reads_due_ms(driver)) {
        begin_round(driver, true);
    }
}

bool driver_read_result(struct driver *driver, const struct raft_message *message)
{
    const struct raft_append_entries_result *result = &message->append_entries_result;
    if (result->rejected < DRIVER_NONCE_BASE) {
        return false;
    }
    if (result->term > driver->raft.current_term) {
        return false; /* The core has to step down */
    }
    uint64_t nonce = result->rejected - DRIVER_NONCE_BASE;
    struct driver_peer *peer = driver_peer(driver, message->server_id);
    if (peer != NULL && driver_is_leader(driver) && result->term == driver->raft.current_term &&
        nonce <= driver->nonce && nonce > peer->nonce_acked) {
        peer->nonce_acked = nonce;
        driver_reads_serve(driver);
        driver_timer_arm(driver);
    }
    return true; /* The core would take it for a conflict between the logs */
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

int driver_read_witnessed(struct driver *driver, struct driver_witness witness,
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
                                 .index = raft_commit_index(&driver->raft),
                                 .nonce = driver->nonce + 1,
                                 .confirmed = witness_confirms(driver, witness)};
    bool idle = driver->reads == NULL;
    *driver->reads_end = read;
    driver->reads_end = &read->next;
    if (idle) {
        driver_reads_serve(driver);
    }
    if (idle && driver->reads == read && driver->nonce < read->nonce) {
        begin_round(driver, false);
    }
    return 0;
}
