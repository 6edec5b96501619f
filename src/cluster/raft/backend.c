/* Implements libraft's storage interface, struct raft_io, on the log in src/log. See
 * backend.h.
 *
 * Appends are asynchronous: when the log's eventfd becomes readable, log_reap completes them.
 */
#include "cluster/raft/backend_private.h"

#include "base/container.h"
#include "cluster/raft/driver/driver.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

/* The limits for the size of a segment file. Larger segments would not raise the throughput. */
#define SEGMENT_BYTES_MIN (256u << 10)
#define SEGMENT_BYTES_MAX (8u << 20)
#define RETRY_MS          1000

static struct backend *backend_of(struct raft_io *io)
{
    return container_of(io, struct backend, io);
}

/* Translates a negative errno number into a RAFT_ code, and puts its message into io->errmsg. */
static int io_status(struct raft_io *io, int error)
{
    if (error == 0) {
        return 0;
    }
    snprintf(io->errmsg, sizeof(io->errmsg), "%s: %s", backend_of(io)->directory, strerror(-error));
    return error == -ENOMEM ? RAFT_NOMEM : error == -ENOSPC ? RAFT_NOSPACE : RAFT_IOERR;
}

/* ---- struct raft_io ---- */

static int snapshot_copy(struct backend *backend, struct raft_snapshot **ret_snapshot)
{
    struct raft_snapshot *snapshot = raft_calloc(1, sizeof(*snapshot));
    struct raft_buffer *contents = raft_calloc(1, sizeof(*contents));
    if (contents != NULL) {
        *contents = (struct raft_buffer){.base = raft_malloc(BACKEND_SNAPSHOT_BYTES),
                                         .len = BACKEND_SNAPSHOT_BYTES};
    }
    const struct segment_base *known = &backend->snapshot;
    if (snapshot == NULL || contents == NULL || contents->base == NULL ||
        driver_configuration_copy(&known->configuration, &snapshot->configuration) != 0) {
        raft_free(contents != NULL ? contents->base : NULL);
        raft_free(contents);
        raft_free(snapshot);
        return RAFT_NOMEM;
    }
    backend_snapshot_contents(known->cluster_id, known->index, contents->base);
    snapshot->index = known->index;
    snapshot->term = known->term;
    snapshot->configuration_index = known->configuration_index;
    snapshot->bufs = contents;
    snapshot->n_bufs = 1;
    *ret_snapshot = snapshot;
    return 0;
}

static int io_load(struct raft_io *io, raft_term *term, raft_id *voted_for,
                   struct raft_snapshot **snapshot, raft_index *start_index,
                   struct raft_entry *entries[], size_t *n_entries)
{
    struct backend *backend = backend_of(io);
    struct backend_loaded *loaded = &backend->loaded;
    *snapshot = NULL;
    if (backend->is_cut_alone) {
        const char *text = log_damage(backend->log)->text;
        snprintf(
            io->errmsg, sizeof(io->errmsg),
            "%.130s. No other voter has it. Restore a backup, or give up the writes from there on "
            "with --force-new-cluster",
            text + strnlen(text, strlen(backend->directory) + 1));
        return RAFT_CORRUPT;
    }
    backend->snapshot = loaded->base; /* This moves the ownership of the configuration */
    loaded->base = (struct segment_base){0};
    if (backend->snapshot.index > 0) {
        int rv = snapshot_copy(backend, snapshot);
        if (rv != 0) {
            return rv;
        }
    }
    *term = backend->term;
    *voted_for = backend->vote;
    *start_index = backend->snapshot.index + 1;
    *entries = loaded->entries;
    *n_entries = loaded->n;
    *loaded = (struct backend_loaded){0};
    return 0;
}

int backend_vote_store(struct backend *backend, raft_term term, raft_id vote)
{
    backend->term = term;
    backend->vote = vote;
    return io_status(&backend->io, log_vote_store(backend->log, term, vote));
}

static int io_set_term(struct raft_io *io, raft_term term)
{
    return backend_vote_store(backend_of(io), term, 0);
}

static int io_set_vote(struct raft_io *io, raft_id vote)
{
    return backend_vote_store(backend_of(io), backend_of(io)->term, vote);
}

struct append {
    struct log_append request;
    struct backend *backend;
    struct raft_io_append *raft;
    struct log_entry entries[];
};

static void appended(struct log_append *request, int error)
{
    struct append *append = container_of(request, struct append, request);
    struct raft_io_append *raft = append->raft;
    int status = RAFT_CANCELED;
    if (error != -ECANCELED) {
        status = io_status(&append->backend->io, error);
    }
    free(append);
    raft->cb(raft, status);
}

static int io_append(struct raft_io *io, struct raft_io_append *request,
                     const struct raft_entry entries[], unsigned n, raft_io_append_cb done)
{
    struct append *append = calloc(1, sizeof(*append) + n * sizeof(append->entries[0]));
    if (append == NULL) {
        return RAFT_NOMEM;
    }
    struct backend *backend = backend_of(io);
    for (unsigned i = 0; i < n; i++) {
        const struct raft_entry *entry = &entries[i];
        int rv = segment_bases_add(&backend->bases, backend->last + 1 + i, entry->term, entry->type,
                                   &entry->buf);
        if (rv != 0) {
            free(append);
            return rv;
        }
        append->entries[i] = (struct log_entry){.term = entry->term,
                                                .type = (uint8_t)entry->type,
                                                .payload = entry->buf.base,
                                                .bytes = entry->buf.len};
    }
    append->request = (struct log_append){
        .index = backend->last + 1, .entries = append->entries, .n = n, .done = appended};
    append->backend = backend;
    append->raft = request;
    request->cb = done;
    backend->last += n;
    log_append(backend->log, &append->request);
    return 0;
}

/* Forgets the entries from `index` on. The files change only when the next append replaces these
 * entries. */
static int io_truncate(struct raft_io *io, raft_index index)
{
    struct backend *backend = backend_of(io);
    assert(index > backend->snapshot.index && index <= backend->last);
    segment_bases_truncate(&backend->bases, index);
    backend->last = index - 1;
    return 0;
}

/* Keeps the snapshot's metadata in memory, and lets the log discard old entries. It writes no file,
 * since the engine already holds the state. */
static int io_snapshot_put(struct raft_io *io, unsigned trailing, struct raft_io_snapshot_put *put,
                           const struct raft_snapshot *snapshot, raft_io_snapshot_put_cb done)
{
    struct raft_configuration configuration;
    int rv = driver_configuration_copy(&snapshot->configuration, &configuration);
    if (rv != 0) {
        return rv;
    }
    struct backend *backend = backend_of(io);
    /* The log may discard only what it has stored: the next start continues from there. */
    assert(snapshot->index <= backend->last && snapshot->index <= log_last(backend->log));
    raft_configuration_close(&backend->snapshot.configuration);
    backend->snapshot = (struct segment_base){.index = snapshot->index,
                                              .term = snapshot->term,
                                              .configuration = configuration,
                                              .configuration_index = snapshot->configuration_index,
                                              .cluster_id = backend_cluster_id(backend)};
    segment_bases_settle(&backend->bases, snapshot->index);
    log_trim(backend->log, snapshot->index,
             snapshot->index > trailing ? snapshot->index + 1 - trailing : 1);
    done(put, 0);
    return 0;
}

static int io_snapshot_get(struct raft_io *io, struct raft_io_snapshot_get *get,
                           raft_io_snapshot_get_cb done)
{
    struct backend *backend = backend_of(io);
    if (backend->snapshot.index == 0) {
        return RAFT_NOTFOUND;
    }
    struct raft_snapshot *snapshot;
    int rv = snapshot_copy(backend, &snapshot);
    if (rv == 0) {
        done(get, snapshot, 0);
    }
    return rv;
}

/* ---- Reading stored entries ---- */

static int read_error_translate(int error)
{
    switch (error) {
    case -ENOMEM:
        return RAFT_NOMEM;
    case -ENOENT:
        return RAFT_NOTFOUND;
    case -EBADMSG:
        return RAFT_CORRUPT;
    default:
        return RAFT_IOERR;
    }
}

int backend_read(struct backend *backend, raft_index index, size_t bytes_max, unsigned n_max,
                 struct raft_entry *entries, unsigned *ret_n, void **ret_base)
{
    n_max = n_max < BACKEND_READ_ENTRIES_MAX ? n_max : BACKEND_READ_ENTRIES_MAX;
    struct log_entry read[BACKEND_READ_ENTRIES_MAX];
    size_t n = 0;
    int error = log_read(backend->log, index, bytes_max, n_max, read, &n, ret_base);
    if (error != 0) {
        return read_error_translate(error);
    }
    for (size_t i = 0; i < n; i++) {
        char *payload = (char *)*ret_base + ((const char *)read[i].payload - (char *)*ret_base);
        entries[i] = (struct raft_entry){.term = read[i].term,
                                         .type = (enum raft_entry_type)read[i].type,
                                         .buf = {.base = payload, .len = read[i].bytes},
                                         .batch = *ret_base};
    }
    *ret_n = (unsigned)n;
    return 0;
}

/* ---- Functions for the node's startup, before Raft takes the stored entries with io_load ---- */

bool backend_is_new(const struct backend *backend)
{
    /* Term 1 still counts as new: a crash while founding a cluster may leave it on disk. */
    return backend->last == 0 && backend->vote == 0 && backend->term <= 1 && !backend->is_cut_alone;
}

static void stored(struct raft_io_append *request, int status)
{
    *(int *)request->data = status;
}

void backend_settle(struct backend *backend)
{
    while (log_waits(backend->log)) {
        log_reap(backend->log, true);
        if (log_trouble(backend->log) != 0) {
            log_abandon(backend->log, log_trouble(backend->log));
        }
    }
}

/* Appends a configuration entry, waits until it is durable, and adds it to the loaded entries. */
static int configuration_entry_store(struct backend *backend, const struct raft_entry *entry)
{
    const raft_index index = backend->last + 1;
    if (backend->term < entry->term) {
        const int rv = io_set_term(&backend->io, entry->term);
        if (rv != 0) {
            return rv;
        }
    }
    int status = -1;
    struct raft_io_append request = {.data = &status};
    const int rv = io_append(&backend->io, &request, entry, 1, stored);
    if (rv != 0) {
        return rv;
    }
    backend_settle(backend);
    if (status != 0) {
        return status;
    }
    struct log_entry loaded = {.term = entry->term,
                               .type = RAFT_CHANGE,
                               .payload = entry->buf.base,
                               .bytes = entry->buf.len};
    /* The append has recorded the entry's term and configuration in backend->bases. Remove them,
     * because backend_loaded_entry_take() below records them again. */
    segment_bases_truncate(&backend->bases, index);
    return io_status(&backend->io, backend_loaded_entry_take(backend, index, &loaded));
}

static int configuration_append(struct backend *backend,
                                const struct raft_configuration *configuration)
{
    struct raft_entry entry = {.type = RAFT_CHANGE};
    entry.term = backend_loaded_term(backend, backend->last);
    entry.term = entry.term == 0 ? 1 : entry.term;
    int rv = raft_configuration_encode(configuration, &entry.buf);
    if (rv == 0) {
        rv = configuration_entry_store(backend, &entry);
    }
    raft_free(entry.buf.base);
    return rv;
}

int backend_configure(struct backend *backend, const struct raft_configuration *configuration)
{
    if (backend->lost.index == 0 && !backend->is_cut_alone) {
        return configuration_append(backend, configuration);
    }
    const struct segment_base state = {.index = backend->applied,
                                       .term = backend->term,
                                       .configuration = *configuration,
                                       .configuration_index = backend->applied,
                                       .cluster_id = backend_cluster_id(backend)};
    int rv;
    if (backend->last < backend->applied) {
        rv = backend_restart(backend, &state);
    } else {
        rv = configuration_append(backend, configuration);
    }
    if (rv != 0) {
        return rv;
    }
    backend->is_cut_alone = false;
    backend->lost = (struct log_position){0};
    log_lost_set(backend->log, backend->lost);
    return backend_vote_store(backend, backend->term, backend->vote);
}

int backend_restart(struct backend *backend, const struct segment_base *base)
{
    if (backend->term < base->term) {
        const int rv = io_set_term(&backend->io, base->term);
        if (rv != 0) {
            return rv;
        }
    }
    const int rv = backend_loaded_begin(backend, base);
    if (rv != 0) {
        return rv;
    }
    struct log_segment_header described = {.index = base->index};
    segment_bases_describe(&backend->bases, base->index, base->cluster_id, &described);
    described.term = base->term;
    return io_status(&backend->io, log_restart(backend->log, &described));
}

/* ---- Open and close ---- */

static int survey(void *context, const struct log_finding *finding)
{
    return after_gap_add(&((struct backend *)context)->after_gap, finding);
}

static void describe(void *context, uint64_t index, struct log_segment_header *ret_header)
{
    struct backend *backend = context;
    segment_bases_describe(&backend->bases, index, backend_cluster_id(backend), ret_header);
}

/* Opens the log, loads entries, term and vote, and decides what to do about missing entries.
 * Returns 0 or a negative errno number. */
static int files_load(struct backend *backend, struct log_options options, char *error_text,
                      size_t error_text_size)
{
    options.directory = backend->directory;
    options.applied = backend->applied;
    options.event_fd = backend->event_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    options.context = backend;
    options.load_header = backend_loaded_header_take;
    options.load_entry = backend_loaded_entry_take;
    options.survey = survey;
    options.describe = describe;
    if (backend->event_fd < 0 || segment_bases_open(&backend->bases) != 0) {
        snprintf(error_text, error_text_size, "%s: no memory or no descriptor", backend->directory);
        return -ENOMEM;
    }
    int error = log_open(&options, &backend->log, error_text, error_text_size);
    if (error != 0) {
        return error;
    }
    uint64_t term = 0, vote = 0;
    error = log_vote_load(backend->log, &term, &vote);
    if (error == 0 && term == 0 && log_damage(backend->log)->last.index > 0) {
        /* The term is stored before any entry, so entries without a term mean that the vote file
         * was lost. */
        error = -ENOENT;
    }
    if (error != 0) {
        snprintf(error_text, error_text_size, "%s/vote: %s", backend->directory,
                 error == -EBADMSG  ? "both copies are damaged"
                 : error == -ENOENT ? "it is missing or empty"
                                    : strerror(-error));
        return error;
    }
    backend->term = term;
    backend->vote = vote;
    backend->lost = log_lost(backend->log);
    error = backend_gaps_decide(backend);
    if (error != 0) {
        snprintf(error_text, error_text_size, "%s%s", log_damage(backend->log)->text,
                 backend_gaps_leave_nothing(backend)
                     ? ". The state has no write yet. Bring the file back, restore a backup, or "
                       "begin anew with an empty data directory"
                     : "");
    }
    return error;
}

static void files_close(struct backend *backend)
{
    if (backend->log != NULL) {
        log_close(backend->log);
    }
    backend_loaded_free(&backend->loaded);
    after_gap_close(&backend->after_gap);
    raft_configuration_close(&backend->snapshot.configuration);
    segment_bases_close(&backend->bases);
    if (backend->event_fd >= 0) {
        close(backend->event_fd);
    }
}

static void on_readable(uv_poll_t *readable, int, int)
{
    struct backend *backend = readable->data;
    uint64_t n;
    ssize_t got = read(backend->event_fd, &n, sizeof(n));
    (void)got;
    log_reap(backend->log, false);
}

int backend_trouble(struct backend *backend, uint64_t now_ms)
{
    int error = log_trouble(backend->log);
    if (now_ms - backend->retried_ms >= RETRY_MS) {
        backend->retried_ms = now_ms;
        log_retry(backend->log);
    }
    return -error;
}

static uint64_t segment_size(uint64_t cache_bytes)
{
    if (cache_bytes / 2 < SEGMENT_BYTES_MIN) {
        return SEGMENT_BYTES_MIN;
    }
    return cache_bytes / 2 < SEGMENT_BYTES_MAX ? cache_bytes / 2 : SEGMENT_BYTES_MAX;
}

int backend_open(struct backend *backend, uv_loop_t *loop, const char *directory,
                 const struct state *state, raft_index applied, uint64_t cache_bytes,
                 char *error_text, size_t error_text_size)
{
    return backend_open_around(NULL, backend, loop, directory, state, applied, cache_bytes,
                               error_text, error_text_size);
}

int backend_open_around(struct log_bad_blocks *bad_blocks, struct backend *backend, uv_loop_t *loop,
                        const char *directory, const struct state *state, raft_index applied,
                        uint64_t cache_bytes, char *error_text, size_t error_text_size)
{
    const struct log_options options = {.segment_bytes = segment_size(cache_bytes),
                                        .bad_blocks = bad_blocks};
    *backend = (struct backend){.directory = directory, .state = state, .applied = applied};
    backend->io = (struct raft_io){.version = 2,
                                   .load = io_load,
                                   .set_term = io_set_term,
                                   .set_vote = io_set_vote,
                                   .append = io_append,
                                   .truncate = io_truncate,
                                   .snapshot_put = io_snapshot_put,
                                   .snapshot_get = io_snapshot_get};
    if (files_load(backend, options, error_text, error_text_size) != 0) {
        goto fail;
    }
    if (backend_gaps_store(backend) != 0 || backend_gaps_applied_end_check(backend) != 0) {
        snprintf(error_text, error_text_size, "%s", backend->io.errmsg);
        goto fail;
    }
    int rv = uv_poll_init(loop, &backend->readable, backend->event_fd);
    if (rv != 0) {
        snprintf(error_text, error_text_size, "event loop: %s", uv_strerror(rv));
        goto fail;
    }
    backend->readable.data = backend;
    uv_poll_start(&backend->readable, UV_READABLE, on_readable);
    return 0;
fail:
    files_close(backend);
    return -1;
}

int backend_look(struct log_bad_blocks *bad_blocks, const char *directory, raft_index applied,
                 struct raft_configuration *ret_configuration, raft_index *ret_index)
{
    if (access(directory, F_OK) != 0) {
        return RAFT_IOERR;
    }
    struct backend backend = {.directory = directory, .applied = applied};
    const struct log_options options = {
        .segment_bytes = SEGMENT_BYTES_MIN, .only_reads = true, .bad_blocks = bad_blocks};
    int error = files_load(&backend, options, backend.io.errmsg, sizeof(backend.io.errmsg));
    if (applied == BACKEND_ANY_STATE && backend.term != 0 &&
        backend.after_gap.base.configuration.n > 0) {
        /* Ignore the missing entries: the node would not need them if its data were recent enough.
         */
        error = 0;
    } else if (error == 0 && backend.is_cut_alone) {
        error = log_damage(backend.log)->error;
    }
    if (error == 0 &&
        backend_gaps_configuration_newest(&backend, ret_configuration, ret_index) != 0) {
        error = -ENOMEM;
    }
    files_close(&backend);
    return error == 0 ? 0 : error == -EBADMSG || error == -EPROTO ? RAFT_CORRUPT : RAFT_IOERR;
}

void backend_close(struct backend *backend)
{
    uv_close((uv_handle_t *)&backend->readable, NULL);
    files_close(backend);
}
