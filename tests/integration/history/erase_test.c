/* Real processes: erased versions leave all APIs at once, and then all files. */
#include "base/bytes.h"
#include "lib/expect.h"
#include "lib/load.h"
#include "lib/packs.h"
#include "lib/process.h"
#include "lib/random.h"
#include "lib/rights.h"
#include "lib/temp_folder.h"
#include "lib/watch_stream.h"
#include "lib/websocket.h"
#include "lib/whole_file.h"

#include <fcntl.h>
#include <ftw.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#define PENDING_MAX  2048
#define NODES        3
#define LEAKED       "LEAKED"
#define LEAKED_64    "TEVBS0VE"
#define MARK_BYTES   24
#define SMALL_BYTES  40
#define LARGE_BYTES  300000
#define BACKUP_ID_AT 16 /* In the head of a backup */
#define PATH_BYTES   (TEMP_FOLDER_PATH_BYTES + 32)

static const char *const flags[] = {"--election-timeout=300ms", "--heartbeat=30ms",
                                    "--flush-interval=100ms", NULL};

#define TIERKV(cluster, ...)                                                                       \
    process_run_list(WAIT_MS_MAX, TIERKV_PATH, "-t", "60s", "-e", cluster_endpoints(cluster),      \
                     __VA_ARGS__, NULL)

/* `errors`: a part of them; "": none about a current value or an unknown key. */
static void expect_run(struct process_result result, int status, const char *errors)
{
    if (result.status != status || strstr(result.errors, errors) == NULL ||
        (*errors == '\0' && (strstr(result.errors, "current value") != NULL ||
                             strstr(result.errors, "knows no") != NULL))) {
        fail_msg("status %d: %s", result.status, result.errors);
    }
    process_result_free(&result);
}

/* Through node 0, and once, even if the leader changes. Returns the revision. */
static uint64_t write_bytes(struct cluster *cluster, const char *request, const void *body,
                            size_t n)
{
    static unsigned n_writes;
    char id[64];
    snprintf(id, sizeof(id), "Idempotency-Key: %u", n_writes++);
    const struct http_request node =
        NODE(cluster, 0, .body = body, .body_len = n, .headers = {"tierkv-forward: true", id});
    WAIT_UNTIL(ask(node, "%s", request) / 100 == 2);
    return answered_number("revision");
}

static uint64_t write_text(struct cluster *cluster, const char *request)
{
    return write_bytes(cluster, request, NULL, 0);
}

/* ---- The APIs ---- */

static void watch_open(struct watch_stream *stream, const char *address, struct watch_wish wish)
{
    *stream = (struct watch_stream){.fd = websocket_client_open(address, "/v3/watch", "")};
    assert_true(stream->fd >= 0);
    watch_stream_create(stream, wish);
    assert_non_null(strstr(watch_stream_next(stream), "created"));
}

/* Whether the first answer of a watch of etcd has the value. Else it must end as compacted. */
static bool watch_leaks(const char *address, struct watch_wish wish)
{
    struct watch_stream stream;
    watch_open(&stream, address, wish);
    const char *events = watch_stream_next(&stream);
    const bool leaks = strstr(events, LEAKED) != NULL;
    if (!leaks && strstr(events, "compacted") == NULL) {
        fail_msg("neither the value nor compacted: %s", events);
    }
    close(stream.fd);
    return leaks;
}

__attribute__((format(printf, 2, 3))) static bool request_leaks(const char *address,
                                                                const char *format, ...)
{
    char request[256];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(request, sizeof(request), format, arguments);
    va_end(arguments);
    WAIT_UNTIL(ask(AT(address), "%s", request) != 503);
    assert_true(answer.status == 200 || answer.status / 100 == 4);
    return answered("~" LEAKED) || answered("~" LEAKED_64);
}

#define WAYS 8

/* In how many ways the node returns the value that app/db got at that revision, and lost at the
 * next. */
static unsigned leaks(struct cluster *cluster, size_t node, uint64_t at)
{
    const char *address = cluster_address(cluster, node);
    unsigned n = request_leaks(address, "GET /history/app/db?level=stale");
    n += request_leaks(address, "GET /history?prefix=app/&level=stale");
    n += request_leaks(address, "GET /key/app/db?level=stale&revision=%" PRIu64, at);
    n += request_leaks(address, "GET /key?prefix=app/&level=stale&revision=%" PRIu64, at);
    n += request_leaks(address, "GET /watch?prefix=app/&wait=1s&after=%" PRIu64, at - 1);
    n += request_leaks(
        address,
        "POST /v3/kv/range {\"key\":\"YXBwL2Ri\",\"serializable\":true,\"revision\":%" PRIu64 "}",
        at);
    n += watch_leaks(address, (struct watch_wish){.key = "app/db", .start = at});
    return n + watch_leaks(address,
                           (struct watch_wish){.key = "app/db", .start = at + 1, .prev_kv = true});
}

/* Also waits until all nodes that run have applied it. */
static void erase(struct cluster *cluster, const char *request)
{
    write_text(cluster, request);
    const uint64_t serial = answered_number("erasure");
    const bool is_confirmed = answer.status == 200;
    for (size_t i = 0; i < NODES && !is_confirmed; i++) {
        WAIT_UNTIL(!cluster_node_running(cluster, i) ||
                   cluster_status_number(cluster, i, "erasures") >= serial);
    }
}

static int tear_down(void **state)
{
    return cluster_teardown(state) | temp_folder_tear_down(state);
}

TEST_WITH(no_api_of_any_member_returns_an_erased_version, temp_folder_set_up, tear_down)
{
    /* With one loop, each watch finds the recent changes that the first one keeps there. */
    struct cluster *cluster = cluster_start(NODES, (const char *const[]){"--http-loops=1", NULL});
    struct watch_stream live[NODES];
    for (size_t i = 0; i < NODES; i++) {
        watch_open(&live[i], cluster_address(cluster, i), (struct watch_wish){.key = "app/db"});
    }
    const uint64_t other = write_text(cluster, "PUT /key/app/db2 old");
    const uint64_t at = write_text(cluster, "PUT /key/app/db " LEAKED);
    write_text(cluster, "PUT /key/app/db new");
    write_text(cluster, "PUT /key/app/db2 newer");
    cluster_expect_agreement(cluster);
    for (size_t i = 0; i < NODES; i++) {
        while (strstr(watch_stream_next(&live[i]), "=new") == NULL) {
        }
        assert_int_equal(leaks(cluster, i, at), WAYS);
    }

    erase(cluster, "DELETE /history/app/db");
    for (size_t i = 0; i < NODES; i++) {
        assert_int_equal(leaks(cluster, i, at), 0);
        eventually(NODE(cluster, i), "GET /key/app/db?level=stale&revision=%" PRIu64, 410,
                   "~Other old versions may remain", at);
        eventually(NODE(cluster, i), "GET /key/app/db?level=stale&raw", 200, "=new");
        eventually(NODE(cluster, i), "GET /v1/kv/app/db?stale&raw&index=%" PRIu64, 200, "=new", at);
        eventually(NODE(cluster, i), "GET /history/app/db2?level=stale", 200, "~'old'");
        eventually(NODE(cluster, i), "GET /watch?key=app/db2&wait=1m&after=%" PRIu64, 200, "~'old'",
                   other - 1);
    }
    eventually(NODE(cluster, 0, .follow = true), "PUT /key/app/db?from=%" PRIu64, 410, "", at);
    write_text(cluster, "PUT /key/app/db last");
    for (size_t i = 0; i < NODES; i++) {
        assert_non_null(strstr(watch_stream_next(&live[i]), "app/db=last"));
        close(live[i].fd);
    }
    cluster_stop(cluster);
}

TEST_WITH(later_backups_lack_it_and_earlier_ones_cannot_be_resumed, temp_folder_set_up, tear_down)
{
    char file[PATH_BYTES], flag[PATH_BYTES + 16], revision[24];
    struct cluster *cluster = cluster_start(1, NULL);
    snprintf(file, sizeof(file), "%s/backup", temp_folder);
    const uint64_t at = write_text(cluster, "PUT /key/app/db " LEAKED);
    snprintf(revision, sizeof(revision), "%" PRIu64, at);
    expect(NODE(cluster, 0), "GET /backup?level=stale", 200, "");
    const uint64_t id =
        bytes_little_endian_get((const unsigned char *)answer.body + BACKUP_ID_AT, 8);
    expect(NODE(cluster, 0), "GET /backup?level=stale&part=0&id=%" PRIu64, 200, "", id);
    write_text(cluster, "DELETE /key/app/db");
    expect_run(TIERKV(cluster, "backup", "--revision", revision, file), 0, "");

    expect_run(TIERKV(cluster, "erase", "--prefix", "app/"), 0, "");
    expect(NODE(cluster, 0), "GET /backup?level=stale&part=0&id=%" PRIu64, 410, "", id);
    expect_run(TIERKV(cluster, "backup", "--revision", revision, file), 4, "history");
    expect_run(TIERKV(cluster, "backup", file), 0, "");
    cluster_stop(cluster);

    snprintf(flag, sizeof(flag), "--restore=%s", file);
    cluster = cluster_start(1, (const char *const[]){flag, NULL});
    assert_false(request_leaks(cluster_address(cluster, 0), "GET /history/app/db"));
    write_text(cluster, "DELETE /history/other");
    assert_int_equal(answered_number("erasure"), 2);
    cluster_stop(cluster);
}

/* ---- Who may, and what the command says ---- */

static bool trail_has(const char *path, const char *text)
{
    char *trail = whole_file_read(path, NULL);
    const bool has = strstr(trail, text) != NULL;
    free(trail);
    return has;
}

TEST_WITH(an_erasure_needs_admin_and_is_audited, temp_folder_set_up, tear_down)
{
    char trail[PATH_BYTES], flag[PATH_BYTES + 16];
    struct rights rights;
    snprintf(trail, sizeof(trail), "%s/trail", temp_folder);
    snprintf(flag, sizeof(flag), "--audit-log=%s", trail);
    struct cluster *cluster = cluster_start(1, (const char *const[]){flag, NULL});
    write_text(cluster, "PUT /key/app/db " LEAKED);
    write_text(cluster, "PUT /key/app/db new");
    expect(NODE(cluster, 0), "DELETE /history", 400, "~name a key or a prefix");
    expect(NODE(cluster, 0), "DELETE /history?prefix=", 400, "~all=true");
    expect(NODE(cluster, 0), "DELETE /history/app/db?before=2", 400, "~invalid_query");
    expect_run(TIERKV(cluster, "erase", "--prefix", ""), 2, "not empty");
    expect_run(TIERKV(cluster, "erase", "--before", "2", "app/db"), 2, "takes no --before");
    expect(NODE(cluster, 0), "DELETE /history/app/db {'dry_run':true}", 400, "~takes no body");
    expect_run(TIERKV(cluster, "erase", "app/d"), 1, "found no such key");
    expect_run(TIERKV(cluster, "erase", "--force", "--prefix", "apq"), 1, "found no key with this");

    rights_open(&rights, cluster_address(cluster, 0));
    const char *token = rights_user(
        &rights, "web", "{'grants':[{'prefix':'','allow':['read','write','watch','lock']}]}");
    expect(NODE(cluster, 0, .token = token), "DELETE /history/app/db", 403, "");
    expect(NODE(cluster, 0, .token = token), "GET /history/app/db", 200, "~" LEAKED);
    expect_run(TIERKV(cluster, "--token", rights.root, "erase", "app/db"), 0,
               "the key still exists, and its current value is NOT erased");
    assert_false(says(NODE(cluster, 0, .token = token), "GET /history/app/db", 200, "~" LEAKED));
    expect_run(TIERKV(cluster, "--token", rights.root, "erase", "--force", "--prefix", "app"), 0,
               "keys with this prefix still exist");
    WAIT_UNTIL(trail_has(trail, "\"erase\",\"key\":\"app/db\",\"user\":\"root\""));
    WAIT_UNTIL(
        trail_has(trail, "\"erase_range\",\"key\":\"app\",\"end\":\"apq\",\"user\":\"root\""));
    cluster_stop(cluster);
}

/* ---- The files ---- */

static const unsigned char *sought;    /* MARK_BYTES */
static char searched[PATH_BYTES + 64]; /* The last file */

/* Reads only the parts of a sparse file that have data. A file may vanish meanwhile. A block holds any segment here. */
static int file_search(const char *path, const struct stat *status, int type, struct FTW *place)
{
    static unsigned char block[16 << 20];
    const int fd = type == FTW_F ? open(path, O_RDONLY | O_CLOEXEC) : -1;
    bool is_found = false;
    ssize_t n;
    snprintf(searched, sizeof(searched), "%s", path);
    for (off_t at = 0; fd >= 0 && !is_found && (at = lseek(fd, at, SEEK_DATA)) >= 0 &&
                       (n = pread(fd, block, sizeof(block), at)) > MARK_BYTES;
         at += n - MARK_BYTES) {
        is_found = packs_or_bytes_have(block, (size_t)n, sought, MARK_BYTES);
    }
    if (fd >= 0) {
        close(fd);
    }
    return is_found;
}

/* Whether a file below that folder of the node has the bytes. */
static bool files_have(struct cluster *cluster, size_t node, const char *folder,
                       const unsigned char *mark)
{
    char path[PATH_BYTES];
    int result;
    snprintf(path, sizeof(path), "%s/%s", cluster_directory(cluster, node), folder);
    sought = mark;
    WAIT_UNTIL((result = nftw(path, file_search, 16, FTW_PHYS)) >= 0);
    return result == 1;
}

/* Random bytes, which no compression hides. */
struct secret {
    unsigned char small[SMALL_BYTES], large[LARGE_BYTES];
};

/* Returns once the log, the engine and the history of each node have both values in their files. */
static void secret_spread(struct cluster *cluster, struct random *random, struct secret *secret)
{
    static const char *const folders[] = {"log", "state", "cold/history"};
    random_fill(random, secret, sizeof(*secret));
    write_bytes(cluster, "PUT /key/secret/small", secret->small, SMALL_BYTES);
    write_bytes(cluster, "PUT /key/secret/large", secret->large, LARGE_BYTES);
    for (size_t i = 0; i < NODES; i++) {
        for (size_t k = 0; k < 3; k++) {
            WAIT_UNTIL(files_have(cluster, i, folders[k], secret->small + 8));
            WAIT_UNTIL(files_have(cluster, i, folders[k], secret->large + LARGE_BYTES / 2));
        }
    }
}

static void secret_replace(struct cluster *cluster)
{
    write_text(cluster, "PUT /key/secret/small new");
    write_text(cluster, "DELETE /key/secret/large");
}

static void expect_gone(struct cluster *cluster, size_t node, const struct secret *secret)
{
    const unsigned char *const marks[] = {secret->small + 8, secret->large + 8,
                                          secret->large + LARGE_BYTES / 2,
                                          secret->large + LARGE_BYTES - MARK_BYTES};
    for (size_t i = 0; i < sizeof(marks) / sizeof(marks[0]); i++) {
        if (files_have(cluster, node, ".", marks[i])) {
            fail_msg("mark %zu is in %s", i, searched);
        }
    }
    eventually(NODE(cluster, node), "GET /history/secret/small?level=stale", 200,
               "{'versions':[{'value':'new'}]}");
}

static void wait_finished(struct cluster *cluster, size_t node, uint64_t serial)
{
    eventually(NODE(cluster, node), "GET /status", 200,
               textf("{'erasures':%" PRIu64 ",'erasures_pending':0}", serial));
}

TEST_WITH(the_bytes_leave_all_files_of_all_members, temp_folder_set_up, tear_down)
{
    static struct secret secret;
    struct random random = random_new();
    struct cluster *cluster = cluster_start(NODES, flags);
    write_text(cluster, "PUT /key/other old");
    write_text(cluster, "PUT /key/other new");
    secret_spread(cluster, &random, &secret);
    secret_replace(cluster);
    expect_run(TIERKV(cluster, "erase", "--wait", "--prefix", "secret/"), 0, "still exist");
    for (size_t i = 0; i < NODES; i++) {
        expect_gone(cluster, i, &secret);
        expect(NODE(cluster, i), "GET /metrics", 200, "~\ntierkv_erasures_pending 0\n");
        cluster_wait_logged(cluster, i, "erased versions have left the files", 1);
    }

    cluster_kill(cluster); /* No log has an entry */
    cluster_restart(cluster);
    write_text(cluster, "PUT /key/other newer");
    cluster_expect_agreement(cluster);
    for (size_t i = 0; i < NODES; i++) {
        wait_finished(cluster, i, 1);
        expect_gone(cluster, i, &secret);
        eventually(NODE(cluster, i), "GET /history/other?level=stale", 200, "~'old'");
    }
    cluster_stop(cluster);
}

#define DOCUMENT_BYTES 1000
#define BULK_KEYS      100

/* The documents of one `kind` have the same first half. Valid until the next call. */
static const char *document_of(uint64_t kind, size_t number)
{
    static char document[DOCUMENT_BYTES + 1];
    random_text(kind, document, DOCUMENT_BYTES / 2 + 1);
    random_text(100 + number, document + DOCUMENT_BYTES / 2, DOCUMENT_BYTES / 2 + 1);
    return document;
}

/* Writes n keys below the prefix, and waits for their flush. */
static void documents_put(struct cluster *cluster, const char *prefix, uint64_t kind, size_t n)
{
    static char body[BULK_KEYS * (DOCUMENT_BYTES + 64)];
    for (size_t first = 0; first < n; first += BULK_KEYS) {
        char *end = body;
        for (size_t i = first; i < first + BULK_KEYS; i++) {
            end += sprintf(end, "%c\"%s%04zu\":\"%s\"", i == first ? '{' : ',', prefix, i,
                           document_of(kind, i));
        }
        *end++ = '}';
        write_bytes(cluster, "POST /key", body, (size_t)(end - body));
    }
    const uint64_t applied = cluster_status_number(cluster, 0, "applied_index");
    WAIT_UNTIL(cluster_status_number(cluster, 0, "durable_index") >= applied);
}

static void documents_expect(struct cluster *cluster, size_t n, uint64_t revision)
{
    for (size_t i = 0; i < n; i += 7) {
        expect(NODE(cluster, 0), "GET /key/app/%04zu?raw&revision=%" PRIu64, 200,
               textf("=%s", document_of(2, i)), i, revision);
    }
}

/* The secret trains the dictionary, and reaches the history only with the versions of other
 * keys. */
TEST_WITH(a_dictionary_in_the_history_is_neither_copied_nor_left_by_an_erasure, temp_folder_set_up,
          tear_down)
{
    enum { KEYS = 1000, DELETED_FIRST = 100 };
    unsigned char secret[MARK_BYTES];
    memcpy(secret, document_of(1, 0) + 100, MARK_BYTES);
    struct cluster *cluster = cluster_start(
        1, (const char *const[]){"--history-bytes=2MiB", "--flush-interval=50ms", NULL});
    documents_put(cluster, "secret/", 1, 2000);
    WAIT_UNTIL(files_have(cluster, 0, "state", secret));
    documents_put(cluster, "app/", 2, KEYS);
    const uint64_t written = cluster_status_number(cluster, 0, "revision");
    documents_put(cluster, "busy/", 3, 6000);
    WAIT_UNTIL(ask(NODE(cluster, 0), "GET /watch?prefix=app/&wait=1ms&after=%" PRIu64,
                   written - 1) == 410);
    WAIT_UNTIL(!files_have(cluster, 0, "cold/history", secret));
    cluster_node_stop(cluster, 0); /* Afterwards no value is in memory */
    cluster_node_run(cluster, 0);
    const uint64_t before = cluster_status_number(cluster, 0, "revision");
    write_text(cluster, "DELETE /key?prefix=app/00");
    WAIT_UNTIL(files_have(cluster, 0, "cold/history/replaced", secret));
    cluster_node_kill(cluster, 0);
    cluster_node_run(cluster, 0);
    documents_expect(cluster, DELETED_FIRST, before);

    char file[PATH_BYTES], flag[PATH_BYTES + 16];
    snprintf(file, sizeof(file), "%s/backup", temp_folder);
    snprintf(flag, sizeof(flag), "--restore=%s", file);
    expect_run(TIERKV(cluster, "backup", "--history", file), 0, "");

    /* The engine pauses after the first erasure. So the history finishes the second one first, and
     * the last versions are replaced while the engine still has the dictionary. */
    write_text(cluster, "DELETE /key?prefix=secret/");
    write_text(cluster, "DELETE /history/busy/0000");
    expect(NODE(cluster, 0), "GET /history/app/0000", 200, "");
    write_text(cluster, "DELETE /history?prefix=secret/");
    expect(NODE(cluster, 0), "GET /history/app/0000", 200, "");
    WAIT_UNTIL(!files_have(cluster, 0, "cold/history", secret));
    write_text(cluster, "DELETE /key?prefix=app/");
    wait_finished(cluster, 0, 2);
    documents_expect(cluster, KEYS, before);
    if (files_have(cluster, 0, ".", secret)) {
        fail_msg("the secret is in %s", searched);
    }
    cluster_stop(cluster);

    cluster = cluster_start(1, (const char *const[]){flag, NULL});
    documents_expect(cluster, DELETED_FIRST, before);
    assert_false(files_have(cluster, 0, "cold/history", secret));
    cluster_stop(cluster);
}

static size_t trainings_count(struct cluster *cluster)
{
    size_t n = 0;
    for (size_t i = 0; i < NODES; i++) {
        n += cluster_logged(cluster, i, "dictionary shared");
    }
    return n;
}

static void expect_in_no_file(struct cluster *cluster, const unsigned char *mark)
{
    for (size_t i = 0; i < NODES; i++) {
        if (files_have(cluster, i, ".", mark)) {
            fail_msg("the secret is in %s", searched);
        }
    }
}

/* One secret trains the cluster's dictionary. The other is random, and so lies unchanged in a frame. The journal has
 * the dictionary only for the sake of such frames. */
TEST_WITH(a_secret_leaves_the_shared_dictionary_and_the_frames, temp_folder_set_up, tear_down)
{
    static const char *const folders[] = {"log", "state", "cold/history"};
    unsigned char secrets[2][MARK_BYTES], value[DOCUMENT_BYTES / 2];
    char file[PATH_BYTES];
    struct random random = random_new();
    struct cluster *cluster =
        cluster_start(NODES, (const char *const[]){"--flush-interval=100ms", NULL});
    documents_put(cluster, "secret/", 1, 1200);
    WAIT_UNTIL(trainings_count(cluster) == 1);
    write_text(cluster, "PUT /key/settled"); /* The dictionary is applied before this */
    memcpy(value, document_of(1, 0), sizeof(value));
    random_fill(&random, value, 4 * MARK_BYTES);
    memcpy(secrets[0], value + 200, MARK_BYTES);
    memcpy(secrets[1], value + MARK_BYTES, MARK_BYTES);
    write_bytes(cluster, "PUT /key/secret/framed", value, sizeof(value));
    write_text(cluster, textf("PUT /key/app/db %s", document_of(2, 0)));
    for (size_t i = 0; i < NODES; i++) {
        for (size_t k = 0; k < 3; k++) {
            WAIT_UNTIL(files_have(cluster, i, folders[k], secrets[0]));
            WAIT_UNTIL(files_have(cluster, i, folders[k], secrets[1]));
        }
    }

    struct load *load = load_start(&(struct load_options){.endpoints = cluster_endpoints(cluster),
                                                          .n_threads = 2,
                                                          .n_keys = 10,
                                                          .value_bytes = 500,
                                                          .timeout_ms = WAIT_MS_MAX,
                                                          .pause_ms = 10,
                                                          .seed = random_next(&random)});
    load_wait(load, 20, WAIT_MS_MAX);
    write_text(cluster, "DELETE /key?prefix=secret/");
    erase(cluster, "DELETE /history?prefix=secret/");
    /* This replaces a record that may still be packed with the old dictionary. */
    write_text(cluster, textf("PUT /key/app/db %s", document_of(2, 1)));
    snprintf(file, sizeof(file), "%s/backup", temp_folder);
    expect_run(TIERKV(cluster, "backup", "--history", file), 0, "");
    for (size_t i = 0; i < NODES; i++) {
        wait_finished(cluster, i, 1);
    }
    load_pause(load);
    load_verify(load, cluster_endpoints(cluster));
    load_free(load);
    for (size_t k = 0; k < 2; k++) {
        expect_in_no_file(cluster, secrets[k]);
        sought = secrets[k];
        assert_false(file_search(file, NULL, FTW_F, NULL));
    }

    documents_put(cluster, "later/", 3, 1200);
    WAIT_UNTIL(trainings_count(cluster) == 2);
    write_text(cluster, textf("PUT /key/app/db %s", document_of(2, 2)));
    cluster_expect_agreement(cluster);
    expect_in_no_file(cluster, secrets[0]);
    for (size_t i = 0; i < NODES; i++) {
        for (size_t k = 0; k < 3; k++) {
            eventually(NODE(cluster, i), "GET /history/app/db?level=stale", 200,
                       textf("~%s", document_of(2, k)));
        }
    }
    cluster_stop(cluster);
}

TEST_WITH(a_member_that_was_down_erases_by_the_log_or_by_a_transfer, temp_folder_set_up, tear_down)
{
    static struct secret secret;
    struct random random = random_new();
    struct cluster *cluster = cluster_start(NODES, flags);
    for (uint64_t serial = 1; serial <= 2; serial++) {
        const bool needs_transfer = serial == 2;
        secret_spread(cluster, &random, &secret);
        cluster_node_kill(cluster, 2);
        secret_replace(cluster);
        expect_run(TIERKV(cluster, "erase", "--prefix", "secret/"), 0, "n2 has not confirmed");
        for (size_t i = 0; i < 2 && needs_transfer; i++) {
            wait_finished(cluster, i, serial);
        }
        const size_t n_transfers = cluster_logged(cluster, 2, "state received");
        cluster_node_run(cluster, 2);
        cluster_wait_logged(cluster, 2, "state received", n_transfers + needs_transfer);
        for (size_t i = 0; i < NODES; i++) {
            wait_finished(cluster, i, serial);
            expect_gone(cluster, i, &secret);
        }
    }
    cluster_expect_agreement(cluster);
    cluster_stop(cluster);
}

/* A folder in the place of its note keeps the history from finishing any. */
TEST_WITH(waiting_erasures_are_bounded_and_outlast_a_crash, temp_folder_set_up, tear_down)
{
    char obstacle[PATH_BYTES + 32];
    struct cluster *cluster = cluster_start(1, NULL);
    write_text(cluster, "PUT /key/other old");
    write_text(cluster, "PUT /key/other new");
    write_text(cluster, "PUT /key/app/db " LEAKED);
    write_text(cluster, "PUT /key/app/db new");
    eventually(NODE(cluster, 0), "GET /history/app/db", 200, "~" LEAKED);
    snprintf(obstacle, sizeof(obstacle), "%s/cold/history/erased.new",
             cluster_directory(cluster, 0));
    assert_int_equal(mkdir(obstacle, 0700), 0);
    write_text(cluster, "DELETE /history/app/db");
    for (unsigned i = 1; i < PENDING_MAX; i++) {
        write_text(cluster, textf("DELETE /history/user/%u", i));
    }
    expect(NODE(cluster, 0), "DELETE /history/last", 429, "~too_many_erasures");
    assert_string_equal(http_header(&answer, "retry-after"), "1");

    cluster_kill(cluster);
    assert_int_equal(rmdir(obstacle), 0);
    cluster_restart(cluster);
    expect_run(TIERKV(cluster, "erase", "--wait", "other/"), 1, "found no such key");
    wait_finished(cluster, 0, PENDING_MAX + 1);
    assert_false(request_leaks(cluster_address(cluster, 0), "GET /history/app/db"));
    expect(NODE(cluster, 0), "GET /history/other", 200, "~'old'");
    cluster_stop(cluster);
}
