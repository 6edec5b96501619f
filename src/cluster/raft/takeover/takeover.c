/* Converts the log of release 0.1, the "former" log, to the current format. See takeover.h.
 *
 * 1. libraft's backend loads the former log, after the repair of an interrupted truncation.
 * 2. The entries after its snapshot are written to DIRECTORY.new, with term and vote.
 * 3. The caller makes release 0.1 refuse the data. A node that was downgraded after step 4 would
 *    add entries to the former log, and the next start would remove them.
 * 4. DIRECTORY.new is renamed to DIRECTORY. From now on the new log is the valid one.
 * 5. The former log is removed.
 *
 * After a crash before step 4, the next start begins again with step 1.
 */
#include "cluster/raft/takeover/takeover.h"

#include "base/container.h"
#include "base/file.h"
#include "base/named_files.h"
#include "cluster/raft/backend.h"
#include "cluster/raft/driver/driver.h"
#include "cluster/raft/takeover/segments.h"
#include "log/files.h"
#include "runtime/log.h"
#include "state/machine/state.h"

#include <errno.h>
#include <raft/uv.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define PATH_BYTES 4096

struct former {
    uv_loop_t loop;
    struct raft_io io;
    struct raft_uv_transport transport; /* A stub that libraft requires; it never connects */
    bool closed;

    raft_term term;
    raft_id vote;
    struct raft_snapshot *snapshot; /* NULL if the log has no snapshot */
    raft_index start;
    struct raft_entry *entries;
    size_t n;
};

/* ---- Loading the former log ---- */

static int transport_init(struct raft_uv_transport *, raft_id, const char *)
{
    return 0;
}

static int transport_listen(struct raft_uv_transport *, raft_uv_accept_cb)
{
    return 0;
}

static int transport_connect(struct raft_uv_transport *, struct raft_uv_connect *, raft_id,
                             const char *, raft_uv_connect_cb)
{
    return RAFT_NOCONNECTION;
}

static void transport_close(struct raft_uv_transport *transport, raft_uv_transport_close_cb closed)
{
    closed(transport);
}

static void io_closed(struct raft_io *io)
{
    struct former *former = container_of(io, struct former, io);
    former->closed = true;
}

static int former_load(struct former *former, const char *directory)
{
    struct raft_io *io = &former->io;
    former->transport = (struct raft_uv_transport){.version = 1,
                                                   .init = transport_init,
                                                   .listen = transport_listen,
                                                   .connect = transport_connect,
                                                   .close = transport_close};
    if (uv_loop_init(&former->loop) != 0) {
        return RAFT_NOMEM;
    }
    int rv = raft_uv_init(io, &former->loop, directory, &former->transport);
    if (rv == 0) {
        raft_uv_set_tracer(io, NULL);
        raft_uv_set_auto_recovery(io, false); /* Recovery would move damaged segments aside */
        rv = io->init(io, 1, "");
        if (rv == 0) {
            rv = io->load(io, &former->term, &former->vote, &former->snapshot, &former->start,
                          &former->entries, &former->n);
            io->close(io, io_closed);
            while (!former->closed) {
                uv_run(&former->loop, UV_RUN_ONCE);
            }
        }
        raft_uv_close(io);
    }
    uv_run(&former->loop, UV_RUN_DEFAULT);
    uv_loop_close(&former->loop);
    return rv;
}

static void former_free(struct former *former)
{
    void *batch = NULL;
    for (size_t i = 0; i < former->n; i++) {
        if (former->entries[i].batch != batch) {
            raft_free(former->entries[i].batch);
        }
        batch = former->entries[i].batch;
    }
    raft_free(former->entries);
    if (former->snapshot != NULL) {
        raft_configuration_close(&former->snapshot->configuration);
        for (unsigned i = 0; i < former->snapshot->n_bufs; i++) {
            raft_free(former->snapshot->bufs[i].base);
        }
        raft_free(former->snapshot->bufs);
        raft_free(former->snapshot);
    }
}

/* ---- Writing the new log ---- */

static void written(struct raft_io_append *request, int status)
{
    *(int *)request->data = status;
}

static int entries_write(struct backend *backend, const struct raft_entry *entries, size_t n)
{
    struct raft_io *io = &backend->io;
    for (size_t i = 0; i < n;) {
        int status = -1;
        struct raft_io_append request = {.data = &status};
        unsigned part = n - i < 1024 ? (unsigned)(n - i) : 1024;
        const int rv = io->append(io, &request, &entries[i], part, written);
        if (rv != 0) {
            return rv;
        }
        backend_settle(backend);
        if (status != 0) {
            return status;
        }
        i += part;
    }
    return 0;
}

/* Writes the former log's term, vote and entries to the new log. It begins after the former
 * snapshot, since the state contains the earlier entries. */
static int former_write(struct backend *backend, const struct former *former,
                        const struct state *state)
{
    size_t from = 0;
    if (former->snapshot != NULL) {
        struct segment_base base = {.index = former->snapshot->index,
                                    .term = former->snapshot->term,
                                    .configuration = former->snapshot->configuration,
                                    .configuration_index = former->snapshot->configuration_index,
                                    .cluster_id = state_cluster_id(state)};
        const int rv = backend_restart(backend, &base);
        if (rv != 0) {
            return rv;
        }
        from = (size_t)(base.index + 1 - former->start);
    }
    if (former->term > 0) {
        const int rv = backend->io.set_term(&backend->io, former->term);
        if (rv != 0) {
            return rv;
        }
    }
    if (former->vote > 0) {
        const int rv = backend->io.set_vote(&backend->io, former->vote);
        if (rv != 0) {
            return rv;
        }
    }
    if (from >= former->n) {
        return 0;
    }
    return entries_write(backend, former->entries + from, former->n - from);
}

/* ---- Creating the new log's folder, and putting it in place ---- */

static void new_path_of(const char *directory, char ret_path[PATH_BYTES])
{
    snprintf(ret_path, PATH_BYTES, "%s.new", directory);
}

static int new_log_write(const struct former *former, const char *directory,
                         const struct state *state, raft_index applied, uint64_t cache_bytes,
                         char *error_text, size_t error_text_size)
{
    char new_path[PATH_BYTES];
    new_path_of(directory, new_path);
    uv_loop_t loop;
    if (named_files_remove(new_path, LOG_FILE_NAMES) != 0 || uv_loop_init(&loop) != 0) {
        snprintf(error_text, error_text_size, "%s: %s", new_path, strerror(errno));
        return -1;
    }
    struct backend backend;
    int rv = backend_open(&backend, &loop, new_path, state, applied, cache_bytes, error_text,
                          error_text_size);
    if (rv == 0) {
        rv = former_write(&backend, former, state);
        if (rv != 0) {
            snprintf(error_text, error_text_size, "%s: %s (%s)", new_path, raft_strerror(rv),
                     backend.io.errmsg);
        }
        backend_close(&backend);
    }
    uv_run(&loop, UV_RUN_DEFAULT);
    uv_loop_close(&loop);
    return rv;
}

int takeover_write(const char *former_path, const char *directory, const struct state *state,
                   raft_index applied, uint64_t cache_bytes, char *error_text,
                   size_t error_text_size)
{
    int found = file_exists(former_path, error_text, error_text_size);
    if (found <= 0) {
        return found;
    }
    found = file_exists(directory, error_text, error_text_size);
    if (found != 0) {
        return found < 0 ? -1 : 0;
    }
    unsigned repaired = 0;
    if (segments_repair(former_path, &repaired, error_text, error_text_size) != 0) {
        return -1;
    }
    struct former former = {0};
    int rv = former_load(&former, former_path);
    if (rv != 0) {
        snprintf(error_text, error_text_size, "%s: %s (%s)", former_path, raft_strerror(rv),
                 former.io.errmsg);
        return -1;
    }
    rv =
        new_log_write(&former, directory, state, applied, cache_bytes, error_text, error_text_size);
    if (rv == 0) {
        log_info("the log gets a new format", LOG_TEXT("directory", directory),
                 LOG_U64("entries", former.n));
    }
    former_free(&former);
    return rv == 0 ? 0 : -1;
}

int takeover_finish(const char *former_path, const char *directory, char *error_text,
                    size_t error_text_size)
{
    int found = file_exists(former_path, error_text, error_text_size);
    if (found <= 0) {
        return found;
    }
    found = file_exists(directory, error_text, error_text_size);
    if (found < 0) {
        return -1;
    }
    char new_path[PATH_BYTES];
    new_path_of(directory, new_path);
    /* Sync even if the directory exists: a killed start may have renamed it without a sync. */
    if ((found == 0 && file_rename(AT_FDCWD, new_path, directory) != 0) ||
        file_parent_sync(directory) != 0) {
        snprintf(error_text, error_text_size, "%s: %s", directory, strerror(errno));
        return -1;
    }
    /* A failure is ignored, since leftover files do no harm. */
    (void)named_files_remove(former_path, LOG_FORMER_FILE_NAMES);
    return 0;
}
