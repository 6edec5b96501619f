/* Replaces a damaged state by a copy from another member: see rebuild.h. The steps:
 *
 * 1. Find the other members, the "sources", in the log's newest configuration. The damaged state
 *    cannot be asked for them.
 * 2. Start a voter without a state (stateless_voter.h). If that fails, the rebuild still goes on.
 * 3. On a thread, ask each source in turn. Reject a state that belongs to another cluster, that no
 *    longer lists this node, or that is too old for this node's log.
 * 4. Download the state, and call state_received.
 *
 * If all sources fail, the thread pauses and tries again, until it is stopped. A broken download is
 * first retried with the same source.
 */
#include "cluster/replica/transfer/rebuild.h"

#include "base/named_files.h"
#include "cluster/peer/identity.h"
#include "cluster/raft/backend.h"
#include "cluster/replica/members/address_claims.h"
#include "cluster/replica/members/own_member.h"
#include "cluster/replica/transfer/download.h"
#include "cluster/replica/transfer/stateless_voter.h"
#include "log/files.h"
#include "runtime/log.h"
#include "security/tls/tls.h"
#include "state/machine/state.h"
#include "tiers/repair.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define REASON_BYTES 512
/* A rebuild begins with a pause of BEGIN_PAUSE_MS for each earlier rebuild. So a disk that damages
 * each new state does not keep the other members busy. */
#define BEGIN_PAUSE_MS     100
#define BEGIN_PAUSE_MS_MAX 10000

struct rebuild_source {
    raft_id id;
    char address[PREAMBLE_ADDRESS_BYTES];
    char refusal[REASON_BYTES]; /* Why the last attempt failed; empty: no attempt has failed */
};

struct rebuild {
    /* The lock of download.thread guards `asked`, and the `refusal` of each source. */
    struct download download;
    struct replica_options options;
    struct identity identity;
    struct stateless_voter *voter; /* NULL if the voter could not start */
    struct rebuild_source sources[STATE_MEMBERS_MAX];
    size_t n_sources;
    raft_index sources_index;           /* Log index of the configuration that lists the sources */
    const struct rebuild_source *asked; /* The source that is sending its state, or NULL */
    bool succeeded;
};

static bool is_absent(const char *path)
{
    return access(path, F_OK) != 0 && errno == ENOENT;
}

/* Reads this node's identity, and finds the sources in the log. Returns their number, or -1 and
 * sets error_text. */
static int sources_read(struct rebuild *rebuild, const struct replica_options *options,
                        char *error_text, size_t error_text_size)
{
    const struct identity *identity = &rebuild->identity;
    struct raft_configuration members;
    if (is_absent(options->identity_path) ||
        (options->former_directory != NULL && is_absent(options->directory) &&
         !is_absent(options->former_directory))) {
        return 0;
    }
    if (identity_open(options->identity_path, options->name, &rebuild->identity, error_text,
                      error_text_size) != 0) {
        return -1;
    }
    if (identity->cluster_id == 0 ||
        (options->force_new_cluster && identity->recovery != IDENTITY_RECOVERY_DONE)) {
        return 0;
    }
    if (backend_look(options->bad_blocks, options->directory, BACKEND_ANY_STATE, &members,
                     &rebuild->sources_index) != 0) {
        snprintf(error_text, error_text_size,
                 "Its log in %s is missing or damaged, or cannot be read", options->directory);
        return -1;
    }
    for (unsigned i = 0; i < members.n && rebuild->n_sources < STATE_MEMBERS_MAX; i++) {
        const struct raft_server *server = &members.servers[i];
        /* Skip spares: they have only asked to join, and have no state to send. */
        if (server->id != rebuild->identity.raft_id && server->role != RAFT_SPARE &&
            !address_claims_is_placeholder(server->address)) {
            struct rebuild_source *source = &rebuild->sources[rebuild->n_sources++];
            source->id = server->id;
            snprintf(source->address, sizeof(source->address), "%s", server->address);
        }
    }
    raft_configuration_close(&members);
    return (int)rebuild->n_sources;
}

static struct rebuild *rebuild_new(const struct replica_options *options)
{
    char ignored[1];
    struct rebuild *rebuild = calloc(1, sizeof(*rebuild));
    if (rebuild == NULL || sources_read(rebuild, options, ignored, sizeof(ignored)) <= 0) {
        free(rebuild);
        return NULL;
    }
    rebuild->options = *options;
    rebuild->options.tiers = NULL;
    rebuild->download.options = &rebuild->options;
    rebuild->download.link.fd = -1;
    return rebuild;
}

int rebuild_sources(const struct replica_options *options, char *error_text, size_t error_text_size)
{
    struct rebuild *rebuild = calloc(1, sizeof(*rebuild));
    if (rebuild == NULL) {
        snprintf(error_text, error_text_size, "Memory is short");
        return -1;
    }
    const int n = sources_read(rebuild, options, error_text, error_text_size);
    free(rebuild);
    return n;
}

int rebuild_lacks_identity(const struct replica_options *options)
{
    if (!is_absent(options->identity_path)) {
        return 0;
    }
    if (named_files_count(options->directory, LOG_FILE_NAMES) <= 0) {
        return options->former_directory != NULL &&
                       named_files_count(options->former_directory, LOG_FORMER_FILE_NAMES) > 0
                   ? -1
                   : 0;
    }
    char certified[TLS_NAME_BYTES];
    const char *name = options->name;
    if (*name == '\0') {
        name = tls_node_name(options->tls, certified) ? certified : IDENTITY_NAME_DEFAULT;
    }
    struct raft_configuration members;
    raft_index ignored;
    if (backend_look(NULL, options->directory, BACKEND_ANY_STATE, &members, &ignored) != 0) {
        return -1;
    }
    const bool is_only = own_member_is_only_voter(&members, identity_raft_id(name));
    raft_configuration_close(&members);
    /* With force_new_cluster, this node is about to become the only voter. */
    return is_only || options->force_new_cluster ? 0 : 1;
}

static void erasure_skip(void *, const struct state_erasure *)
{
}

bool rebuild_is_needed(const struct replica_options *options)
{
    struct state *state;
    int error = state_open(options->tiers, &state);
    if (error == 0) {
        error = state_erasures(state, erasure_skip, NULL);
        state_close(state);
    }
    return error == TIERS_CORRUPT || tiers_index_is_damaged(options->tiers);
}

/* ---- The thread that asks the sources and downloads the state ---- */

/* Whether this node's log is usable with a state that includes the entries up to `index`: no gap
 * may lie between the state and the log.
 *
 * If `index` lies before the entries that the voter has loaded, the log's files are read again. The
 * voter is stopped meanwhile, because nothing may write to the log during that check.
 */
static bool log_continues(struct rebuild *rebuild, raft_index index)
{
    struct raft_configuration members;
    raft_index ignored;
    if (rebuild->voter != NULL && index >= stateless_voter_base(rebuild->voter)) {
        return true;
    }
    stateless_voter_stop(rebuild->voter);
    const bool continues = backend_look(rebuild->options.bad_blocks, rebuild->options.directory,
                                        index, &members, &ignored) == 0;
    if (continues) {
        raft_configuration_close(&members);
    }
    if (rebuild->voter != NULL) {
        rebuild->voter = stateless_voter_start(&rebuild->options, &rebuild->identity);
    }
    return continues;
}

static bool lists(const struct raft_configuration *members, raft_id id)
{
    for (unsigned i = 0; i < members->n; i++) {
        if (members->servers[i].id == id) {
            return true;
        }
    }
    return false;
}

/* Checks whether the offered state suits this node. If not, it records the reason and returns
 * false.
 *
 * A state from before this node joined, or from before the cluster had an id, is accepted. After a
 * crash the sender may have no newer one until a leader is elected, and that election may need this
 * node.
 */
static bool manifest_fits(struct rebuild *rebuild)
{
    struct download *download = &rebuild->download;
    if (download->manifest.cluster_id != 0 &&
        download->manifest.cluster_id != rebuild->identity.cluster_id) {
        return download_fail(download, "its state is of another cluster");
    }
    /* Reject a state in which this node has been removed. With it, the node would consider itself
     * new, and join again. */
    if (download->manifest.index >= rebuild->sources_index &&
        !lists(&download->manifest.configuration, rebuild->identity.raft_id)) {
        return download_fail(download, "its state does not list this node as a member");
    }
    if (!log_continues(rebuild, download->manifest.index)) {
        return download_fail(download,
                             "its state ends at index %llu, which is too old for this node's log",
                             download->manifest.index);
    }
    return true;
}

/* Tries to download the state from one source. On failure it stores the reason in the source, and
 * returns false. */
static bool source_ask(struct rebuild *rebuild, struct rebuild_source *source)
{
    struct download *download = &rebuild->download;
    download->preamble = (struct preamble){.kind = PREAMBLE_STATE,
                                           .cluster_id = rebuild->identity.cluster_id,
                                           .source = rebuild->identity.raft_id,
                                           .destination = source->id};
    snprintf(download->preamble.address, sizeof(download->preamble.address), "%s",
             rebuild->options.raft_address);
    memcpy(download->address, source->address, sizeof(download->address));
    bool ok = download_begin(download) && manifest_fits(rebuild);
    if (ok) {
        log_info("state is being fetched", LOG_TEXT("member", source->address));
        thread_lock(&download->thread);
        rebuild->asked = source;
        thread_unlock(&download->thread);
        ok = download_finish(download, NULL);
    }
    download_release(download);
    download_end(download);
    if (ok || download->thread.stopping) {
        return ok;
    }
    if (strcmp(source->refusal, download->reason) != 0) {
        log_warning("state not received", LOG_TEXT("member", source->address),
                    LOG_TEXT("reason", download->reason));
    }
    thread_lock(&download->thread);
    rebuild->asked = NULL;
    memcpy(source->refusal, download->reason, sizeof(source->refusal));
    thread_unlock(&download->thread);
    return false;
}

/* Returns the index of the source to ask first: the sender of an unfinished download, or else 0. */
static size_t source_first(const struct rebuild *rebuild)
{
    const raft_id sender = download_part(&rebuild->download).sender;
    size_t i = rebuild->n_sources - 1;
    while (i > 0 && rebuild->sources[i].id != sender) {
        i--;
    }
    return i;
}

static void rebuild_run(void *argument)
{
    struct rebuild *rebuild = argument;
    struct thread *thread = &rebuild->download.thread;
    const uint64_t begin_ms = rebuild->options.rebuilds * BEGIN_PAUSE_MS;
    for (uint64_t pause_ms = begin_ms < BEGIN_PAUSE_MS_MAX ? begin_ms : BEGIN_PAUSE_MS_MAX;
         thread_pause(thread, pause_ms); pause_ms = download_pause_ms(pause_ms)) {
        const size_t first = source_first(rebuild);
        for (size_t n = 0; n < rebuild->n_sources && !thread->stopping; n++) {
            const size_t i = (first + n) % rebuild->n_sources;
            if (source_ask(rebuild, &rebuild->sources[i])) {
                log_info("state rebuilt: starting on it",
                         LOG_TEXT("member", rebuild->sources[i].address));
                rebuild->succeeded = true;
                rebuild->options.state_received(rebuild->options.context);
                return;
            }
            if (rebuild->download.may_resume) {
                break;
            }
        }
    }
}

/* ---- Starting, inspecting and stopping a rebuild, from other threads ---- */

struct rebuild *rebuild_start(const struct replica_options *options, const char *warm,
                              const char *cold)
{
    struct rebuild *rebuild = rebuild_new(options);
    if (rebuild == NULL) {
        return NULL;
    }
    rebuild->download.closed_warm = warm;
    rebuild->download.closed_cold = cold;
    rebuild->voter = stateless_voter_start(&rebuild->options, &rebuild->identity);
    if (thread_start(&rebuild->download.thread, "rebuild", rebuild_run, rebuild) != 0) {
        stateless_voter_stop(rebuild->voter);
        free(rebuild);
        return NULL;
    }
    return rebuild;
}

bool rebuild_waits(struct rebuild *rebuild)
{
    thread_lock(&rebuild->download.thread);
    const bool waits =
        rebuild->asked == NULL && *rebuild->sources[rebuild->n_sources - 1].refusal != '\0';
    thread_unlock(&rebuild->download.thread);
    return waits;
}

void rebuild_describe(struct rebuild *rebuild, char *ret_text, size_t size)
{
    thread_lock(&rebuild->download.thread);
    const struct rebuild_source *asked = rebuild->asked;
    size_t n = (size_t)snprintf(ret_text, size, "this node's state is damaged, and it %s%s",
                                asked != NULL ? "receives a new one from "
                                              : "waits for a member to send a new one",
                                asked != NULL ? asked->address : "");
    for (size_t i = 0; asked == NULL && i < rebuild->n_sources && n < size; i++) {
        const struct rebuild_source *source = &rebuild->sources[i];
        if (*source->refusal != '\0') {
            n += (size_t)snprintf(ret_text + n, size - n, ". From %s: %s", source->address,
                                  source->refusal);
        }
    }
    if (asked == NULL && n < size) {
        snprintf(ret_text + n, size - n,
                 ". If tierkv members does not list this node, restart it with --rejoin");
    }
    thread_unlock(&rebuild->download.thread);
}

bool rebuild_stop(struct rebuild *rebuild)
{
    if (rebuild == NULL) {
        return false;
    }
    download_cancel(&rebuild->download);
    thread_join(&rebuild->download.thread);
    stateless_voter_stop(rebuild->voter);
    const bool succeeded = rebuild->succeeded;
    free(rebuild);
    return succeeded;
}
