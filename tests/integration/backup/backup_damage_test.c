/* Backups beside damage and erasures: they have good values, or say which ones they lack. */
#include "integration/backup/backup_fixture.h"

#include "base/bytes.h"
#include "lib/damage.h"
#include "lib/http.h"
#include "lib/wait.h"
#include "lib/whole_file.h"
#include "state/backup/packer.h"
#include "state/backup/reader.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <unistd.h>
#include <xxhash.h>

#define KEYS        60
#define VALUE_BYTES 100000

static const char *const flags[] = {"--warm-bytes=1MiB", "--hot-bytes=1MiB", "--scrub-interval=0",
                                    "--compact-bytes-per-second-max=0", NULL};

static const unsigned char *value_of(size_t number)
{
    static unsigned char value[VALUE_BYTES];
    random_mix_fill(number + 1, value, sizeof(value));
    return value;
}

static void value_put(const struct cluster *cluster, size_t number)
{
    char path[32];
    snprintf(path, sizeof(path), "/key/large/%zu", number);
    assert_int_equal(http_status((struct http_request){.method = "PUT",
                                                       .address = cluster_address(cluster, 0),
                                                       .path = path,
                                                       .body = value_of(number),
                                                       .body_len = VALUE_BYTES,
                                                       .follow = true}),
                     200);
}

static void cold_fill(const struct cluster *cluster, size_t node)
{
    for (size_t i = 0; i < KEYS; i++) {
        value_put(cluster, i);
    }
    WAIT_UNTIL(cluster_status_number(cluster, node, "tiers.cold_keys") >= KEYS - 15);
}

/* Returns a key whose value is cold, and damaged now. Memory has no copy after the restart. */
static size_t cold_damage(struct cluster *cluster, size_t node)
{
    size_t number = 0;
    cluster_node_stop(cluster, node);
    while (damage_value(damage_node_of(cluster, node), DAMAGE_SEGMENTS, DAMAGE_FLIP,
                        value_of(number), VALUE_BYTES) == 0) {
        assert_true(++number < KEYS);
    }
    cluster_node_run(cluster, node);
    return number;
}

static void expect_values(const struct cluster *cluster, size_t failing)
{
    for (size_t i = 0; i < KEYS; i++) {
        char path[32];
        struct http_answer answer;
        snprintf(path, sizeof(path), "/key/large/%zu?raw", i);
        http_run(&(struct http_request){.address = cluster_address(cluster, 0), .path = path},
                 &answer);
        assert_int_equal(answer.status, i == failing ? 500 : 200);
        assert_true(i == failing || (answer.body_len == VALUE_BYTES &&
                                     memcmp(answer.body, value_of(i), VALUE_BYTES) == 0));
        http_free(&answer);
    }
}

BACKUP_TEST(a_backup_that_meets_damage_has_the_repaired_value)
{
    struct cluster *cluster = cluster_start(3, flags);
    cold_fill(cluster, 2);
    cluster_expect_agreement(cluster);
    cold_damage(cluster, 2);
    /* One request, as with curl. */
    struct http_answer answer;
    http_run(&(struct http_request){.address = cluster_address(cluster, 2),
                                    .path = "/backup?level=stale"},
             &answer);
    assert_int_equal(answer.status, 200);
    FILE *out = fopen(file, "we");
    assert_int_equal(fwrite(answer.body, 1, answer.body_len, out), answer.body_len);
    assert_int_equal(fclose(out), 0);
    http_free(&answer);
    assert_true(cluster_status_number(cluster, 2, "tiers.damages_found") > 0);
    TIERKV(0, "complete", cluster, "backup", "--check", file);
    cluster_stop(cluster);
    cluster = cluster_restore(1);
    expect_values(cluster, KEYS);
    cluster_stop(cluster);
}

/* The last of them becomes `file`. */
static size_t backups_count(void)
{
    glob_t found;
    assert_int_equal(glob("b/tierkv-*", 0, NULL, &found), 0);
    const size_t n = found.gl_pathc;
    snprintf(file, sizeof(file), "%s/%s", temp_folder, found.gl_pathv[n - 1]);
    globfree(&found);
    return n;
}

BACKUP_TEST(a_lost_value_is_named_and_left_out_only_on_request)
{
    struct cluster *cluster = cluster_start(1, flags);
    char refusal[64], lack[64], kept[sizeof(file)], key[32];
    assert_int_equal(chdir(temp_folder), 0);
    cold_fill(cluster, 0);
    TIERKV(0, "revision", cluster, "backup", "b/", "--skip-damaged");
    const size_t number = cold_damage(cluster, 0);
    snprintf(key, sizeof(key), "large/%zu", number);
    snprintf(refusal, sizeof(refusal), ": %s; --skip-damaged", key);
    snprintf(lack, sizeof(lack), "lacks the value of %s\n", key);
    TIERKV(3, refusal, cluster, "backup", "b/", "--keep", "1");
    assert_true(http_says(cluster_address(cluster, 0), "/backup", 500, refusal));
    assert_int_equal(backups_count(), 1);
    snprintf(kept, sizeof(kept), "%s", file);

    TIERKV(0, lack, cluster, "backup", "-", "--skip-damaged");
    TIERKV(0, lack, cluster, "backup", "b/", "--keep", "1", "--skip-damaged");
    TIERKV(0, "has values that the new backup lacks", cluster, "backup", "b/", "--keep", "1",
           "--skip-damaged");
    assert_int_equal(backups_count(), 2);
    TIERKV(6, "has values that the new backup lacks", cluster, "backup", kept, "--skip-damaged");
    TIERKV(0, "complete", cluster, "backup", "--check", kept);
    TIERKV(0, "lacks lost values: 1", cluster, "backup", "--check", file);
    struct cluster *restored = cluster_restore(1);
    expect_values(restored, number);
    cluster_stop(restored);

    TIERKV(0, "", cluster, "del", key);
    TIERKV(0, "revision", cluster, "backup", "b/", "--keep", "1");
    assert_int_equal(backups_count(), 1);
    cluster_stop(cluster);
}

static int part_append(void *context, unsigned char *bytes, size_t n)
{
    assert_int_equal(fwrite(bytes, 1, n, context), n);
    free(bytes);
    return 0;
}

/* Makes `file` what a release up to 0.4 has made of a damaged value: all its checksums are right. */
static void backup_forge(size_t number)
{
    static unsigned char plain[2 * KEYS * VALUE_BYTES];
    unsigned char head[BACKUP_HEAD_BYTES];
    struct backup_reader reader;
    struct backup_packer packer;
    size_t n = 0;
    const int fd = open(file, O_RDONLY | O_CLOEXEC);
    assert_int_equal(backup_reader_open(&reader, fd), 0);
    for (; backup_reader_next(&reader) > 0; n += reader.n) {
        assert_true(n + reader.n <= sizeof(plain));
        memcpy(plain + n, reader.plain, reader.n);
    }
    backup_reader_close(&reader);
    close(fd);
    unsigned char *value = memmem(plain, n, value_of(number), 32);
    assert_non_null(value);
    *value ^= 1;
    for (uint64_t at = 0, i = 0; at < n;
         at += 16 + bytes_little_endian_get(plain + at + 4, 4), i++) {
        const uint64_t hash =
            XXH3_64bits_withSeed(plain + at + 16, bytes_little_endian_get(plain + at + 4, 4),
                                 bytes_little_endian_get(plain + at, 4) << 32 | i);
        bytes_little_endian_put(plain + at + 8, hash, 8);
    }
    FILE *out = fopen(file, "we");
    backup_head_encode(&reader.head, head);
    assert_int_equal(fwrite(head, 1, sizeof(head), out), sizeof(head));
    assert_int_equal(backup_packer_open(&packer, reader.head.id, 0, part_append, out), 0);
    assert_int_equal(backup_packer_put(&packer, plain, n), 0);
    assert_int_equal(backup_packer_end(&packer), 0);
    backup_packer_close(&packer);
    assert_int_equal(fclose(out), 0);
}

/* Answers one request with `file`. */
static void *file_serve(void *context)
{
    char request[4096];
    size_t n;
    char *bytes = whole_file_read(file, &n);
    FILE *link = fdopen(accept4(*(int *)context, NULL, NULL, SOCK_CLOEXEC), "r+");
    while (fgets(request, sizeof(request), link) != NULL && request[0] != '\r') {
    }
    fprintf(link, "HTTP/1.1 200 OK\r\ntierkv-term: 1\r\nContent-Length: %zu\r\n\r\n", n);
    fwrite(bytes, 1, n, link);
    fclose(link);
    free(bytes);
    return NULL;
}

BACKUP_TEST(a_damaged_backup_fails_its_check_and_removes_no_good_one)
{
    struct cluster *cluster = cluster_start(1, flags);
    struct sockaddr_in place = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof(place);
    char address[32], restore[sizeof(file) + 16];
    pthread_t thread;
    assert_int_equal(chdir(temp_folder), 0);
    cold_fill(cluster, 0);
    TIERKV(0, "revision", cluster, "backup", "b/");
    TIERKV(0, "revision", cluster, "backup", "--no-history", file);
    backup_forge(3);
    TIERKV(6, "has a damaged value of large/3\n", cluster, "backup", "--check", file);
    snprintf(restore, sizeof(restore), "--restore=%s", file);
    REFUSED("--restore-damaged", restore);
    struct cluster *restored =
        cluster_new(1, (const char *const[]){restore, "--restore-damaged", NULL});
    cluster_node_run(restored, 0);
    expect_values(restored, 3);
    cluster_stop(restored);

    int listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_int_equal(bind(listener, (struct sockaddr *)&place, size), 0);
    assert_int_equal(listen(listener, 1), 0);
    assert_int_equal(getsockname(listener, (struct sockaddr *)&place, &size), 0);
    snprintf(address, sizeof(address), "127.0.0.1:%d", ntohs(place.sin_port));
    assert_int_equal(pthread_create(&thread, NULL, file_serve, &listener), 0);
    command_expect(6, "has a damaged value of large/3\n",
                   (const char *const[]){TIERKV_PATH, "-e", address, "backup", "b/", "--keep", "1",
                                         "--no-history", NULL});
    assert_int_equal(pthread_join(thread, NULL), 0);
    close(listener);
    assert_int_equal(backups_count(), 1);
    TIERKV(0, "complete", cluster, "backup", "--check", file);
    cluster_stop(cluster);
}

struct eraser {
    const char *address;
    atomic_bool stops;
};

static void *eraser_run(void *context)
{
    struct eraser *eraser = context;
    for (int i = 0; i < 1000 && !eraser->stops; i++) {
        struct http_request request = {
            .method = "PUT", .address = eraser->address, .path = "/key/user", .body = "x"};
        (void)http_status(request);
        request = (struct http_request){
            .method = "DELETE", .address = eraser->address, .path = "/key/user"};
        (void)http_status(request);
        request.path = "/history/user";
        (void)http_status(request);
        test_sleep_ms(200);
    }
    return NULL;
}

/* Each purge takes longer than a request waits. The first request succeeds, so any client gets its backup. */
BACKUP_TEST(a_backup_ends_beside_steady_erasures_and_lacks_earlier_ones)
{
    static const char *const slow[] = {"--warm-bytes=1MiB", "--cold-segment-bytes=1MiB",
                                       "--compact-bytes-per-second-max=1500KiB", NULL};
    struct cluster *cluster = cluster_start(1, slow);
    struct eraser eraser = {.address = cluster_address(cluster, 0)};
    pthread_t thread;
    size_t n;
    cold_fill(cluster, 0);
    TIERKV(0, "", cluster, "del", "large/0");
    TIERKV(0, "", cluster, "erase", "large/0");
    assert_int_equal(pthread_create(&thread, NULL, eraser_run, &eraser), 0);
    assert_int_equal(http_status((struct http_request){
                         .method = "GET", .address = eraser.address, .path = "/backup"}),
                     200);
    struct process_result result =
        process_run_list(100000, TIERKV_PATH, "-e", eraser.address, "backup", file, NULL);
    eraser.stops = true;
    assert_int_equal(pthread_join(thread, NULL), 0);
    assert_int_equal(result.status, 0);
    process_result_free(&result);
    char *bytes = whole_file_read(file, &n);
    assert_non_null(memmem(bytes, n, value_of(1) + 1000, 32));
    assert_null(memmem(bytes, n, value_of(0) + 1000, 32));
    free(bytes);
    cluster_stop(cluster);
}
