/* Data directories that real programs of earlier releases wrote are opened whole by today's server.
 *
 * RELEASE/NAME.tar.zst has such a directory, n0, or those of a whole cluster, n0, n1, n2.
 * RELEASE/NAME.keys lists what the release itself found in it, one key a line:
 *
 *   KEY REVISION LENGTH PATTERN    the value is PATTERN over and over, up to LENGTH bytes
 *   KEY -                          there is no such key (any more)
 *   KEY damaged                    reads of the key fail
 *
 * KEY and PATTERN are percent-encoded. RELEASE/NAME.answers, if there is one, has the rest: leases, locks,
 * sessions, services, users and the history. Each line is AUTHORIZATION, PATH and the JSON that the release
 * answered to a GET, with tabs between them. RELEASE/NAME.backup is a backup of the same state, and so is
 * RELEASE/NAME.backup-with-history. `gather` makes all these files.
 *
 * The cluster version and the formats of each release:
 *
 *   release  commit    cluster  data dir  log        index   segment  checkpoint  history  shelves  heat  backup
 *   0.1.0    2745b5f   0        1         libraft's  2       2        1
 *   0.2.0    cccfef7   1        2         1          2, 3    2        1, 2        1                       1
 *   0.3.0    f51c21b0  2        2, 3      1          2 to 5  2        1 to 4      1        1        1     1
 *   0.4.0    f65ae474  3        2 to 4    1          2 to 6  2        1 to 5      1        1        1     1, 2
 *   0.5.0    fdb1ebc3  4        2 to 5    1          2 to 8  2        1 to 6      1        1        1     1, 2
 *   0.6.0    48069144  4        2 to 5    1          2 to 8  2        1 to 6      1        1        0     1, 2
 *   0.7.0    94e844b3  5        2 to 6    1          2 to 8  2        1 to 6      1        1        0     1, 2
 *   0.8.0    1249c0a8  6        2 to 7    1          2 to 8  2        1 to 6      1        1        0     1, 2
 *   0.9.0    87cf9051  7        2 to 8    1          2 to 9  2, 3     1 to 7      1        1        0     1, 2
 *
 * 0.4.0 adds the copy of a history. 0.5.0 adds the history's inventory, the file `vital` and the plan of a rollout.
 * Each has version 1. Format flags have the mark 0x544b in 0.3.0, 0x6b in 0.4.0, and either from 0.5.0 on.
 *
 * 0.6.0 gives the heat a version byte, whose 0 stands for the layout of 0.5.0. It adds the progress of a transfer and the
 * history's away marks, each with version 1, the receipts in log/vote, and the file node.differs. Only a special event
 * makes a node depend on these. RELEASE/events has the directories for that, and stored/ tests most of them.
 *
 * 0.7.0 adds entries in LZ4 ("TKVL"), entries of the history with frames ("TKVP"), and version 2 of the history's copy:
 * 0.7.0/packed.* has all three. It also adds issuers, trusts, teams and tokens that expire, and a host's stamp counts keys.
 *
 * 0.8.0 adds sessions that have signed out, several role sets for a user, options of issuers and nested claims. Its
 * folder `events` has the list of keys in use, with version 1, and an access trace with lists.
 *
 * 0.9.0 adds column blocks, frames without heads and packs (0.9.0/dense.*), the salt of session tokens after a restore
 * (0.9.0/restored.*), and puts that keep format flags. Its folder `events` has the files node.standing and last-backup,
 * each with version 1, and the stamp of a file that was put back. */
#include "lib/test.h"

#include "lib/cluster.h"
#include "lib/http.h"
#include "lib/process.h"
#include "lib/temp_folder.h"
#include "lib/wait.h"
#include "tiers/checkpoint.h"

#include <fnmatch.h>
#include <glob.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define KEY_BYTES     (3 * 2048 + 1)
#define PATTERN_BYTES 256
#define PATH_BYTES    4096
#define TIMEOUT_MS    60000

/* The history of an archive must not end by the calendar. */
#define KEEPS_HISTORY "--history-age=800000h"

/* What a node knows of the time before its start. A restore ends all watches, locks and sessions, and
 * may end rollouts. */
enum past { PAST_NONE, PAST_VERSIONS, PAST_ALL };

struct line {
    char key[KEY_BYTES]; /* Encoded */
    uint64_t revision;   /* 0: absent */
    bool is_damaged;
    size_t length;
    unsigned char pattern[PATTERN_BYTES];
    size_t pattern_len;
};

static size_t decode(const char *text, unsigned char *out)
{
    size_t n = 0;
    while (*text != '\0') {
        unsigned byte = (unsigned char)*text++;
        if (byte == '%') {
            assert_int_equal(sscanf(text, "%2x", &byte), 1);
            text += 2;
        }
        out[n++] = (unsigned char)byte;
    }
    return n;
}

/* False: the end of the list. */
static bool read_line(FILE *list, struct line *ret_line)
{
    char text[KEY_BYTES + PATTERN_BYTES + 64];
    char pattern[PATTERN_BYTES] = "";

    if (fgets(text, sizeof(text), list) == NULL) {
        return false;
    }
    *ret_line = (struct line){.revision = 0};
    int n = sscanf(text, "%6144s %" SCNu64 " %zu %255s", ret_line->key, &ret_line->revision,
                   &ret_line->length, pattern);
    ret_line->is_damaged = n == 1 && strstr(text, " damaged\n") != NULL;
    assert_true(n == 4 || ret_line->is_damaged || (n == 1 && strstr(text, " -\n") != NULL) ||
                (n == 3 && ret_line->length == 0));
    ret_line->pattern_len = decode(pattern, ret_line->pattern);
    return true;
}

static bool is_value(const struct line *line, const struct http_answer *answer)
{
    if (answer->body_len != line->length) {
        return false;
    }
    for (size_t i = 0; i < line->length; i++) {
        if ((unsigned char)answer->body[i] != line->pattern[i % line->pattern_len]) {
            return false;
        }
    }
    return true;
}

/* Says what is wrong with the key; true: nothing. */
static bool check_key(const char *address, const struct line *line)
{
    struct http_answer answer;
    char path[KEY_BYTES + 32];
    char etag[32];

    snprintf(path, sizeof(path), "/key/%s?raw", line->key);
    snprintf(etag, sizeof(etag), "\"%" PRIu64 "\"", line->revision);
    http_run(&(struct http_request){.address = address, .path = path}, &answer);
    const char *found = answer.status == 200 ? http_header(&answer, "etag") : NULL;
    const char *wrong = NULL;
    if (line->is_damaged) {
        wrong = answer.status == 500 ? NULL : "should be damaged";
    } else if (line->revision == 0) {
        wrong = answer.status == 404 ? NULL : "should be absent";
    } else if (found == NULL) {
        wrong = "is lost";
    } else if (strcmp(found, etag) != 0) {
        wrong = "has another revision";
    } else if (!is_value(line, &answer)) {
        wrong = "has another value";
    }
    if (wrong != NULL) {
        print_error("%.60s %s (status %ld, etag %s, %zu bytes)\n", line->key, wrong, answer.status,
                    found != NULL ? found : "none", answer.body_len);
    }
    http_free(&answer);
    return wrong == NULL;
}

/* Returns the highest revision of the list. */
static uint64_t check_keys(const char *address, const char *list_path)
{
    FILE *list = fopen(list_path, "re");
    struct line line;
    uint64_t revision = 0;
    size_t n = 0;
    size_t n_wrong = 0;

    assert_non_null(list);
    while (read_line(list, &line)) {
        n++;
        n_wrong += !check_key(address, &line);
        revision = line.revision > revision ? line.revision : revision;
    }
    fclose(list);
    assert_true(n > 0);
    if (n_wrong > 0) {
        fail_msg("%s: %zu of %zu keys are wrong", list_path, n_wrong, n);
    }
    return revision;
}

/* Objects of today may have more members. */
static bool json_contains(json_t *whole, json_t *part)
{
    const char *name;
    json_t *member;
    size_t i;
    bool contains = whole != NULL && json_typeof(whole) == json_typeof(part) &&
                    json_array_size(whole) == json_array_size(part);

    json_object_foreach(part, name, member)
    {
        contains = contains && json_contains(json_object_get(whole, name), member);
    }
    json_array_foreach(part, i, member)
    {
        contains = contains && json_contains(json_array_get(whole, i), member);
    }
    return json_is_object(part) || json_is_array(part) ? contains : json_equal(whole, part);
}

static enum past past_needed(const char *path)
{
    return strncmp(path, "/watch", 6) == 0 || strstr(path, ".rollout/") != NULL     ? PAST_ALL
           : strncmp(path, "/history", 8) == 0 || strstr(path, "revision=") != NULL ? PAST_VERSIONS
                                                                                    : PAST_NONE;
}

/* Returns what a restored cluster answers instead, if the request is for something that has ended. */
static const char *ended_answer(const char *header, const char *path)
{
    return strstr(header, "Bearer tkl.") != NULL   ? "{\"error\":{\"code\":\"unauthenticated\"}}"
           : strncmp(path, "/lease/", 7) == 0      ? "{\"error\":{\"code\":\"no_such_lease\"}}"
           : strcmp(path, "/lock") == 0            ? "{\"locks\":[]}"
           : strcmp(path, "/v1/session/list") == 0 ? "[]"
                                                   : NULL;
}

/* Removes from a list the keys that the end of the locks changes, and the revisions after a restore. */
static void ended_drop(json_t *list)
{
    for (size_t i = json_array_size(list); i-- > 0;) {
        const json_t *item = json_array_get(list, i);
        const char *key = json_string_value(json_object_get(item, "key"));
        key = key != NULL ? key : json_string_value(json_object_get(item, "Key"));
        const bool is_later = json_object_get(item, "changes") != NULL &&
                              json_integer_value(json_object_get(item, "revision")) > UINT32_MAX;
        if (is_later ||
            (key != NULL && fnmatch("other/*/@(held|leased|lock)", key, FNM_EXTMATCH) == 0)) {
            json_array_remove(list, i);
        }
    }
}

static json_t *answer_parse(const char *text, bool is_restored)
{
    json_t *json = json_loads(text, 0, NULL);
    if (is_restored) {
        ended_drop(json);
        ended_drop(json_object_get(json, "keys"));
        ended_drop(json_object_get(json, "revisions"));
    }
    return json;
}

static size_t count_usages(const char *rules)
{
    size_t n = 0;
    for (const char *at = rules; (at = strstr(at, "\"usage\"")) != NULL; at++) {
        n++;
    }
    return n;
}

/* A node counts the keys of each quota after its start. */
static bool has_counted(const struct http_request *request, size_t n_quotas)
{
    struct http_answer answer;
    http_run(request, &answer);
    const bool counted = answer.status == 200 && count_usages(answer.body) == n_quotas;
    http_free(&answer);
    return counted;
}

static void check_answers(const char *address, const char *list_path, enum past past)
{
    FILE *list = fopen(list_path, "re");
    char *line = NULL, header[256];
    size_t capacity = 0;

    while (list != NULL && getline(&line, &capacity, list) > 0) {
        struct http_answer answer;
        char *rest = line;
        snprintf(header, sizeof(header), "Authorization: %s", strsep(&rest, "\t"));
        const char *path = strsep(&rest, "\t");
        assert_non_null(rest);
        if (past_needed(path) > past) {
            continue;
        }
        const struct http_request request = {.address = address, .path = path, .headers = {header}};
        if (strcmp(path, "/rules") == 0) {
            WAIT_UNTIL(has_counted(&request, count_usages(rest)));
        }
        http_run(&request, &answer);
        assert_int_not_equal(answer.status, 0);
        const bool is_restored = past != PAST_ALL;
        const char *ended = is_restored ? ended_answer(header, path) : NULL;
        json_t *then = answer_parse(ended != NULL ? ended : rest, is_restored);
        json_t *now = answer_parse(answer.body, is_restored && ended == NULL);
        if (is_restored && strcmp(path, "/auth") == 0) {
            json_t *version = json_object_get(then, "version"); /* The end of the sessions counts */
            json_integer_set(version, json_integer_value(version) + 1);
        }
        if (then == NULL || !json_contains(now, then)) {
            fail_msg("%s: %s has answered\n%sand now answers\n%s", list_path, path, rest,
                     answer.body);
        }
        json_decref(then);
        json_decref(now);
        http_free(&answer);
    }
    free(line);
    if (list != NULL) {
        fclose(list);
    }
}

/* Returns how many data directories there are in the folder now. */
static size_t unpack(const char *archive, const char *folder)
{
    struct process_result result =
        process_run_list(TIMEOUT_MS, "/usr/bin/env", "tar", "--zstd", "--no-same-owner", "-C",
                         folder, "-xf", archive, NULL);
    char path[PATH_BYTES];
    size_t n = 0;

    if (result.status != 0) {
        fail_msg("%s cannot be unpacked: %s", archive, result.errors);
    }
    process_result_free(&result);
    do {
        snprintf(path, sizeof(path), "%s/n%zu", folder, n);
    } while (access(path, F_OK) == 0 && ++n > 0);
    assert_true(n > 0);
    return n;
}

/* A cluster, not yet started, of the nodes in an archive. */
static struct cluster *cluster_of(const char *archive)
{
    char folder[TEMP_FOLDER_PATH_BYTES];
    char path[PATH_BYTES];

    temp_folder_make(folder);
    size_t n = unpack(archive, folder);
    struct cluster *cluster = cluster_new(n, (const char *const[]){KEEPS_HISTORY, NULL});
    for (size_t i = 0; i < n; i++) {
        snprintf(path, sizeof(path), "%s/n%zu", folder, i);
        assert_int_equal(rename(path, cluster_directory(cluster, i)), 0);
    }
    temp_folder_remove(folder);
    return cluster;
}

/* Today's writes come behind those of the release. */
static void write_key(const char *address, uint64_t revision)
{
    const struct http_request request = {
        .method = "PUT", .address = address, .path = "/key/of-today", .body = "value"};
    struct http_answer answer;
    uint64_t written = 0;

    http_run(&request, &answer);
    assert_int_equal(answer.status, 200);
    assert_int_equal(sscanf(answer.body, "{\"revision\":%" SCNu64, &written), 1);
    assert_true(written > revision);
    http_free(&answer);
}

/* Started twice, since the first start may bring the directory into a newer form. */
static void check_cluster(struct cluster *cluster, const char *file, const char *suffix,
                          enum past past)
{
    char keys[PATH_BYTES], answers[PATH_BYTES];
    const int stem_len = (int)(strlen(file) - strlen(suffix));

    print_message("%s\n", file);
    snprintf(keys, sizeof(keys), "%.*s.keys", stem_len, file);
    snprintf(answers, sizeof(answers), "%.*s.answers", stem_len, file);
    for (int starts = 0; starts < 2; starts++) {
        cluster_restart(cluster);
        const char *address = cluster_address(cluster, cluster_wait_leader(cluster));
        write_key(address, check_keys(address, keys));
        check_answers(address, answers, past);
        if (starts == 0) {
            cluster_kill(cluster);
        }
    }
    cluster_stop(cluster);
}

TEST_WITH(data_of_each_release_is_opened_whole, NULL, cluster_teardown)
{
    glob_t archives;

    assert_int_equal(glob(RELEASES_FOLDER "/*/*.tar.zst", 0, NULL, &archives), 0);
    for (size_t i = 0; i < archives.gl_pathc; i++) {
        check_cluster(cluster_of(archives.gl_pathv[i]), archives.gl_pathv[i], ".tar.zst", PAST_ALL);
    }
    globfree(&archives);
}

static void check_backups(const char *suffix, enum past past)
{
    char pattern[PATH_BYTES], flag[PATH_BYTES];
    glob_t backups;

    snprintf(pattern, sizeof(pattern), "%s/*/*%s", RELEASES_FOLDER, suffix);
    assert_int_equal(glob(pattern, 0, NULL, &backups), 0);
    for (size_t i = 0; i < backups.gl_pathc; i++) {
        snprintf(flag, sizeof(flag), "--restore=%s", backups.gl_pathv[i]);
        check_cluster(cluster_new(1, (const char *const[]){flag, KEEPS_HISTORY, NULL}),
                      backups.gl_pathv[i], suffix, past);
    }
    globfree(&backups);
}

TEST_WITH(a_backup_of_each_release_is_restored_whole, NULL, cluster_teardown)
{
    check_backups(".backup", PAST_NONE);
    check_backups(".backup-with-history", PAST_VERSIONS);
}

/* A node on data of release 0.5.0, not yet started, and the last of its files that match the pattern. */
static struct cluster *node_with_file(const char *pattern, char ret_path[PATH_BYTES])
{
    struct cluster *cluster = cluster_of(RELEASES_FOLDER "/0.5.0/stopped.tar.zst");
    glob_t files;

    snprintf(ret_path, PATH_BYTES, "%s/%s", cluster_directory(cluster, 0), pattern);
    assert_int_equal(glob(ret_path, 0, NULL, &files), 0);
    snprintf(ret_path, PATH_BYTES, "%s", files.gl_pathv[files.gl_pathc - 1]);
    globfree(&files);
    return cluster;
}

TEST_WITH(the_vital_pages_of_a_release_mend_its_index, NULL, cluster_teardown)
{
    static const char meta_pages[2 * 4096];
    char path[PATH_BYTES];
    struct cluster *cluster = node_with_file("state/*/warm/data.mdb", path);
    FILE *index = fopen(path, "r+e");

    assert_non_null(index);
    assert_int_equal(fwrite(meta_pages, sizeof(meta_pages), 1, index), 1);
    assert_int_equal(fclose(index), 0);
    cluster_restart(cluster);
    check_keys(cluster_address(cluster, 0), RELEASES_FOLDER "/0.5.0/stopped.keys");
    cluster_stop(cluster);
}

static bool has_damaged_history(struct cluster *cluster)
{
    json_t *status = cluster_status(cluster, 0);
    const json_int_t n =
        json_integer_value(json_object_get(json_object_get(status, "damage"), "history_files"));
    json_decref(status);
    return n > 0;
}

TEST_WITH(the_inventory_of_a_release_reveals_a_missing_file, NULL, cluster_teardown)
{
    char path[PATH_BYTES];
    struct cluster *cluster = node_with_file("cold/history/quiet-*/*.history", path);

    assert_int_equal(unlink(path), 0);
    cluster_restart(cluster);
    WAIT_UNTIL(has_damaged_history(cluster));
    cluster_stop(cluster);
}

static int stream_read(void *stream, void *bytes, size_t n)
{
    return fread(bytes, 1, n, stream) == n ? 0 : TIERS_IO;
}

/* libtiers of 0.6.0 has written the stream, and installed a part of it. The installation checks the state hash. */
TEST(a_transfer_that_a_release_has_begun_resumes)
{
    char folder[TEMP_FOLDER_PATH_BYTES];
    char warm[PATH_BYTES], cold[PATH_BYTES], path[PATH_BYTES], error[256];
    struct tiers_checkpoint_choices choices = {0};
    struct tiers_position position;

    temp_folder_make(folder);
    unpack(RELEASES_FOLDER "/0.6.0/events/transfer.tar.zst", folder);
    snprintf(warm, sizeof(warm), "%s/n0/unfinished-warm", folder);
    snprintf(cold, sizeof(cold), "%s/n0/unfinished-cold", folder);
    snprintf(path, sizeof(path), "%s/n0/stream", folder);
    tiers_checkpoint_installed(warm, &choices.from);
    assert_true(choices.from.sender == 7 && choices.from.ticket == 9 && choices.from.offset > 0);

    FILE *stream = fopen(path, "re");
    assert_non_null(stream);
    assert_int_equal(fseek(stream, (long)choices.from.offset, SEEK_SET), 0);
    if (tiers_checkpoint_install(warm, cold, stream_read, stream, &choices, &position, error,
                                 sizeof(error)) != 0) {
        fail_msg("%s", error);
    }
    assert_int_equal(position.revision, 80);
    fclose(stream);
    temp_folder_remove(folder);
}
