/* The log of release 0.1 is taken over whole, however the process ends meanwhile.
 *
 * libraft's backend makes a former log with closed and open segments, and with a snapshot amid
 * them. The process is killed, or the power fails, at each operation of the takeover. The next start
 * must find every entry after the snapshot, the term and the vote.
 *
 * These functions take the place of src/base/worker.c and src/log/writer.c: crash points need all
 * operations on one thread. The files are those of the real log. */
#include "lib/test.h"

#include "base/worker.h"
#include "cluster/raft/backend.h"
#include "cluster/raft/takeover/takeover.h"
#include "lib/faults/crash_points.h"
#include "lib/folder_copy.h"
#include "lib/random.h"
#include "lib/temp_folder.h"
#include "log/writer.h"
#include "runtime/log.h"
#include "state/machine/state.h"
#include "unit/log/receipts_at_once.h"

#include <dirent.h>
#include <errno.h>
#include <raft/uv.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define ENTRIES        120
#define ENTRY_BYTES    4096
#define SNAPSHOT       40 /* Its index */
#define TRAILING       10 /* Entries that stay before it */
#define SEGMENT_BYTES  (64u << 10)
#define TERM           9
#define VOTE           4711
#define PATH_BYTES     (TEMP_FOLDER_PATH_BYTES + 32)
#define SEGMENT_NUMBER 16 /* Digits */

/* ---- The log's threads, without threads ---- */

struct worker {
    int event_fd;
};

struct worker *worker_new(const char *name, int event_fd, size_t given_max)
{
    struct worker *worker = calloc(1, sizeof(*worker));
    assert_non_null(worker);
    worker->event_fd = event_fd;
    return worker;
}

void worker_free(struct worker *worker)
{
    free(worker);
}

void worker_begin(struct worker *worker, struct worker_job *job)
{
    uint64_t one = 1;
    job->result = job->run(job);
    (void)!write(worker->event_fd, &one, sizeof(one));
}

bool worker_give(struct worker *worker, struct worker_job *job)
{
    (void)job->run(job);
    return true;
}

int worker_result(struct worker *worker, struct worker_job *job, bool wait)
{
    return job->result;
}

struct log_writer {
    int event_fd;
    int result;
};

struct log_writer *log_writer_new(int event_fd)
{
    struct log_writer *writer = calloc(1, sizeof(*writer));
    assert_non_null(writer);
    writer->event_fd = event_fd;
    return writer;
}

void log_writer_free(struct log_writer *writer)
{
    free(writer);
}

int log_writer_begin(struct log_writer *writer, int fd, uint64_t offset, const void *buffer,
                     size_t bytes)
{
    uint64_t one = 1;
    ssize_t n = pwrite(fd, buffer, bytes, (off_t)offset);
    writer->result = n == (ssize_t)bytes ? 0 : -EIO;
    (void)!write(writer->event_fd, &one, sizeof(one));
    return 0;
}

int log_writer_result(struct log_writer *writer, bool wait)
{
    return writer->result;
}

/* ---- The former log ---- */

static char folder[TEMP_FOLDER_PATH_BYTES];
static char template[PATH_BYTES];                 /* The former log as it was made */
static char root[PATH_BYTES], graves[PATH_BYTES]; /* Of the stories */
static char former[PATH_BYTES], directory[PATH_BYTES], new_directory[PATH_BYTES];
static struct tiers *tiers;
static struct state *state;

static raft_term term_of(raft_index index)
{
    return 1 + index / 20;
}

/* The first entry is the configuration. */
static void payload_of(raft_index index, char payload[ENTRY_BYTES])
{
    random_text(index, payload, ENTRY_BYTES);
}

static int transport_init(struct raft_uv_transport *transport, raft_id id, const char *address)
{
    return 0;
}

static int transport_listen(struct raft_uv_transport *transport, raft_uv_accept_cb accept)
{
    return 0;
}

static void transport_close(struct raft_uv_transport *transport, raft_uv_transport_close_cb closed)
{
    closed(transport);
}

static void on_tick(struct raft_io *io)
{
}

static void on_message(struct raft_io *io, struct raft_message *message)
{
}

static void on_closed(struct raft_io *io)
{
    io->data = NULL;
}

static void on_appended(struct raft_io_append *request, int status)
{
    assert_int_equal(status, 0);
    request->data = NULL;
}

static void on_put(struct raft_io_snapshot_put *request, int status)
{
    assert_int_equal(status, 0);
    request->data = NULL;
}

static void append(struct raft_io *io, uv_loop_t *loop, raft_index from, raft_index to)
{
    for (raft_index index = from; index <= to; index++) {
        alignas(8) char payload[ENTRY_BYTES];
        struct raft_io_append request = {.data = io};
        struct raft_entry entry = {.term = term_of(index),
                                   .type = RAFT_COMMAND,
                                   .buf = {.base = payload, .len = sizeof(payload)}};
        payload_of(index, payload);
        assert_int_equal(io->append(io, &request, &entry, 1, on_appended), 0);
        while (request.data != NULL) {
            uv_run(loop, UV_RUN_ONCE);
        }
    }
}

static void configuration_make(struct raft_configuration *configuration)
{
    raft_configuration_init(configuration);
    assert_int_equal(raft_configuration_add(configuration, 1, "127.0.0.1:1", RAFT_VOTER), 0);
    assert_int_equal(raft_configuration_add(configuration, VOTE, "127.0.0.1:2", RAFT_VOTER), 0);
}

static void snapshot_put(struct raft_io *io, uv_loop_t *loop)
{
    char contents[24] = "";
    struct raft_buffer buffer = {.base = contents, .len = sizeof(contents)};
    struct raft_io_snapshot_put request = {.data = io};
    struct raft_snapshot snapshot = {.index = SNAPSHOT,
                                     .term = term_of(SNAPSHOT),
                                     .configuration_index = 1,
                                     .bufs = &buffer,
                                     .n_bufs = 1};
    configuration_make(&snapshot.configuration);
    assert_int_equal(io->snapshot_put(io, TRAILING, &request, &snapshot, on_put), 0);
    while (request.data != NULL) {
        uv_run(loop, UV_RUN_ONCE);
    }
    raft_configuration_close(&snapshot.configuration);
}

/* As release 0.1 began. */
static void first_start(struct raft_io *io)
{
    struct raft_configuration configuration;
    struct raft_snapshot *snapshot;
    struct raft_entry *entries;
    raft_term term;
    raft_id vote;
    raft_index start;
    size_t n;
    configuration_make(&configuration);
    assert_int_equal(io->init(io, 1, "127.0.0.1:1"), 0);
    assert_int_equal(io->bootstrap(io, &configuration), 0);
    assert_int_equal(io->load(io, &term, &vote, &snapshot, &start, &entries, &n), 0);
    assert_int_equal(n, 1);
    raft_free(entries[0].batch);
    raft_free(entries);
    assert_int_equal(io->start(io, 1000, on_tick, on_message), 0);
    raft_configuration_close(&configuration);
}

/* Copies the log while it is in use, as a kill leaves it. */
static void former_make(void)
{
    char used[PATH_BYTES];
    uv_loop_t loop;
    struct raft_io io = {0};
    struct raft_uv_transport transport = {
        .version = 1, .init = transport_init, .listen = transport_listen, .close = transport_close};
    snprintf(used, sizeof(used), "%s/used", folder);
    assert_int_equal(mkdir(used, 0700), 0);
    assert_int_equal(uv_loop_init(&loop), 0);
    assert_int_equal(raft_uv_init(&io, &loop, used, &transport), 0);
    raft_uv_set_segment_size(&io, SEGMENT_BYTES);
    raft_uv_set_tracer(&io, NULL);
    first_start(&io);
    append(&io, &loop, 2, SNAPSHOT + 5);
    snapshot_put(&io, &loop);
    append(&io, &loop, SNAPSHOT + 6, ENTRIES);
    assert_int_equal(io.set_term(&io, TERM), 0);
    assert_int_equal(io.set_vote(&io, VOTE), 0);
    folder_copy(used, template);
    io.data = &loop;
    io.close(&io, on_closed);
    while (io.data != NULL) {
        uv_run(&loop, UV_RUN_ONCE);
    }
    raft_uv_close(&io);
    uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&loop), 0);
    temp_folder_remove(used);
}

/* ---- What a start finds ---- */

/* In a child an assertion of cmocka would continue the parent's tests. */
static bool entries_right(const struct raft_entry *entries, size_t n, raft_index first)
{
    char payload[ENTRY_BYTES];
    MUST(first == SNAPSHOT + 1);
    MUST(n == ENTRIES - SNAPSHOT);
    for (size_t i = 0; i < n; i++) {
        payload_of(first + i, payload);
        MUST(entries[i].term == term_of(first + i) && entries[i].type == RAFT_COMMAND);
        MUST(entries[i].buf.len == ENTRY_BYTES);
        MUST(memcmp(entries[i].buf.base, payload, ENTRY_BYTES) == 0);
    }
    return true;
}

/* Leaves the memory to the end of the process. */
static bool log_right(void)
{
    struct backend backend;
    struct raft_snapshot *snapshot;
    struct raft_entry *entries;
    raft_term term;
    raft_id vote;
    raft_index first;
    size_t n;
    uv_loop_t loop;
    char error_text[512] = "";
    uv_loop_init(&loop);
    if (backend_open(&backend, &loop, directory, state, SNAPSHOT, SEGMENT_BYTES, error_text,
                     sizeof(error_text)) != 0) {
        fprintf(stderr, "%s\n", error_text);
        return false;
    }
    MUST(backend.io.load(&backend.io, &term, &vote, &snapshot, &first, &entries, &n) == 0);
    MUST(term == TERM && vote == VOTE);
    MUST(snapshot != NULL && snapshot->index == SNAPSHOT && snapshot->term == term_of(SNAPSHOT));
    MUST(snapshot->configuration_index == 1 && snapshot->configuration.n == 2);
    return entries_right(entries, n, first);
}

static bool take_over(void)
{
    char error_text[512] = "";
    if (takeover_write(former, directory, state, SNAPSHOT, SEGMENT_BYTES, error_text,
                       sizeof(error_text)) != 0 ||
        takeover_finish(former, directory, error_text, sizeof(error_text)) != 0) {
        fprintf(stderr, "%s\n", error_text);
        return false;
    }
    return true;
}

/* ---- The stories ---- */

static void story_reset(void *unused)
{
    folder_copy(template, former);
}

static bool story_take_over(void *unused)
{
    return take_over();
}

static bool story_prove(void *unused, bool complete)
{
    MUST(!complete || access(directory, F_OK) == 0);
    MUST(take_over());
    MUST(access(former, F_OK) != 0 && access(new_directory, F_OK) != 0);
    return log_right();
}

static void try_story(struct crash_story story)
{
    uint64_t points = 0;
    story.root = root;
    story.graves = graves;
    story.proves = story_prove;
    story.stride = environment_number("TIERKV_POINTS_STRIDE", 1);
    story.first = 1 + random_seed() % story.stride; /* So that many runs try all */
    const char *found = crash_story_try(&story, &points);
    if (found != NULL) {
        fail_msg("%s", found);
    }
    print_message("%llu points\n", (unsigned long long)points);
    assert_true(points > 0);
}

static size_t count(const char *prefix, size_t length)
{
    DIR *stream = opendir(template);
    const struct dirent *entry;
    size_t n = 0;
    assert_non_null(stream);
    while ((entry = readdir(stream)) != NULL) {
        n += strncmp(entry->d_name, prefix, strlen(prefix)) == 0 &&
             (length == 0 || strlen(entry->d_name) == length);
    }
    closedir(stream);
    return n;
}

static int set_up(void **unused)
{
    char warm[PATH_BYTES], cold[PATH_BYTES], error_text[512] = "";
    struct tiers_options options;
    log_configure(LOG_LEVEL_ERROR, LOG_FORMAT_LOGFMT);
    /* Syncs are modelled, so that memory does as well as a disk and is faster. */
    if (access("/dev/shm", W_OK) == 0) {
        setenv("TMPDIR", "/dev/shm", 0);
    }
    temp_folder_make(folder);
    snprintf(template, sizeof(template), "%s/template", folder);
    snprintf(graves, sizeof(graves), "%s/graves", folder);
    snprintf(root, sizeof(root), "%s/root", folder);
    snprintf(former, sizeof(former), "%s/root/raft", folder);
    snprintf(directory, sizeof(directory), "%s/root/log", folder);
    snprintf(new_directory, sizeof(new_directory), "%s/root/log.new", folder);
    snprintf(warm, sizeof(warm), "%s/warm", folder);
    snprintf(cold, sizeof(cold), "%s/cold", folder);
    assert_int_equal(mkdir(root, 0700), 0);
    assert_int_equal(mkdir(graves, 0700), 0);
    tiers_options_init(&options);
    options.warm_dir = warm;
    options.cold_dir = cold;
    options.warm_map_bytes = 64 << 20;
    if (tiers_open(&options, &tiers, error_text, sizeof(error_text)) != 0) {
        print_error("%s\n", error_text);
        return -1;
    }
    assert_int_equal(state_open(tiers, &state), 0);
    former_make();
    return 0;
}

static int tear_down(void **unused)
{
    state_close(state);
    assert_int_equal(tiers_close(tiers), 0);
    temp_folder_remove(folder);
    return 0;
}

TEST_GROUP(set_up, tear_down)

TEST(the_former_log_has_all_kinds_of_files)
{
    assert_true(count("0", 2 * SEGMENT_NUMBER + 1) >= 2);
    assert_true(count("open-", 0) >= 1);
    assert_int_equal(count("snapshot-", 0), 2);
    assert_int_equal(count("metadata", 0), 2);
}

TEST(no_crash_loses_an_entry_the_term_or_the_vote)
{
    try_story((struct crash_story){.reset = story_reset, .run = story_take_over});
}

/* A start was killed after it had written the new log. */
static void written_reset(void *unused)
{
    char error_text[512];
    story_reset(unused);
    assert_int_equal(takeover_write(former, directory, state, SNAPSHOT, SEGMENT_BYTES, error_text,
                                    sizeof(error_text)),
                     0);
}

/* The start before was killed after it had renamed the new log, which is not durable. */
static bool story_continue(void *unused)
{
    return rename(new_directory, directory) == 0 && take_over();
}

TEST(a_crash_after_a_crash_loses_nothing)
{
    try_story((struct crash_story){.reset = written_reset, .run = story_continue});
}

TEST(without_a_former_log_nothing_happens)
{
    temp_folder_remove(root);
    assert_int_equal(mkdir(root, 0700), 0);
    assert_true(take_over());
    assert_int_equal(rmdir(root), 0);
}

/* ---- Set up ---- */
