/* For the tests of a node without other members: known keys, and damage in its index. */
#ifndef TIERKV_TESTS_SALVAGE_FIXTURE_H
#define TIERKV_TESTS_SALVAGE_FIXTURE_H

#include "integration/backup/backup_fixture.h"

#include "lib/damage.h"
#include "lib/expect.h"
#include "lib/whole_file.h"

#include <stdlib.h>

#define KEYS        200
#define VALUE_BYTES 400
#define LARGE_BYTES 12000
#define PAGE_BYTES  4096

static const char *const flags[] = {"--flush-interval=50ms", NULL};

/* Fills all but the last byte with others than 0, which do not compress. */
static inline const char *text_fill(uint64_t seed, char *text, size_t size)
{
    random_mix_fill(seed, text, size - 1);
    for (size_t i = 0; i < size - 1; i++) {
        text[i] = text[i] == '\0' ? 1 : text[i];
    }
    return text;
}

static inline const char *value_of(int key)
{
    static char value[VALUE_BYTES + 1];
    return text_fill((uint64_t)key + 1, value, sizeof(value));
}

/* Its item is too large for a block. So it has a row and a checksum of its own. */
static inline const char *large_of(int key)
{
    static char value[LARGE_BYTES + 1];
    return text_fill((uint64_t)key + 1 + KEYS, value, sizeof(value));
}

/* As if the damage had taken the copies of the vital pages, too. */
static inline void vital_lose(const struct cluster *cluster)
{
    glob_t files = damage_files(damage_node_of(cluster, 0), DAMAGE_VITAL);
    for (size_t i = 0; i < files.gl_pathc; i++) {
        (void)damage_place(files.gl_pathv[i], 0, DAMAGE_ZERO);
    }
    globfree(&files);
}

/* Of a stopped node. Damages each copy of the bytes at a distance, or the beginning of its page. */
static inline void harm(const struct cluster *cluster, const void *bytes, size_t n, int distance,
                        enum damage_way way)
{
    glob_t files = damage_files(damage_node_of(cluster, 0), DAMAGE_WARM);
    const char *path = files.gl_pathv[files.gl_pathc - 1];
    size_t size, hits = 0;
    char *image = whole_file_read(path, &size);
    for (char *at = image; (at = memmem(at, size - (size_t)(at - image), bytes, n)) != NULL; at++) {
        const size_t offset = (size_t)(at - image);
        hits += damage_place(
            path, way == DAMAGE_ZERO ? offset - offset % PAGE_BYTES : offset + (size_t)distance,
            way);
    }
    assert_true(hits > 0);
    free(image);
    globfree(&files);
    vital_lose(cluster);
}

/* Damages the metadata before large_of(key). The key is then unreadable, and its block is intact. */
static inline void item_harm(const struct cluster *cluster, int key)
{
    harm(cluster, large_of(key), VALUE_BYTES, -1, DAMAGE_FLIP);
}

static inline void start_fails(struct cluster *cluster, const char *text)
{
    const size_t before = cluster_logged(cluster, 0, text);
    cluster_node_start(cluster, 0);
    assert_int_equal(cluster_node_wait_exit(cluster, 0, WAIT_MS_MAX), 1);
    assert_true(cluster_logged(cluster, 0, text) > before);
}

static inline void salvage_set(struct cluster *cluster, const char *mode)
{
    cluster_node_drop_flags(cluster, 0, "--salvage");
    cluster_node_flag(cluster, 0, textf("--salvage=%s", mode));
}

/* Returns how many keys fail with that status. */
static inline size_t keys_expect(const struct cluster *cluster, long failure)
{
    size_t n_failed = 0;
    for (int i = 0; i < KEYS; i++) {
        if (ask(NODE(cluster, 0), "GET /key/k%03d?raw", i) == failure) {
            n_failed++;
        } else {
            assert_int_equal(answer.status, 200);
            assert_string_equal(answer.body, value_of(i));
        }
    }
    return n_failed;
}

/* A restore puts all keys into the base. So the test knows which run it damages. */
static inline struct cluster *filled(void)
{
    struct cluster *cluster = cluster_start(1, flags);
    for (int i = 0; i < KEYS; i++) {
        expect(NODE(cluster, 0), "PUT /key/k%03d %s", 200, "", i, value_of(i));
    }
    (void)remove(file); /* No backup replaces that of another cluster */
    TIERKV(0, "revision", cluster, "backup", "--no-history", file);
    cluster_stop(cluster);
    cluster = cluster_restore(1);
    assert_int_equal(remove(file), 0);
    cluster_node_stop(cluster, 0);
    cluster_node_drop_flags(cluster, 0, "--restore");
    cluster_node_flag(cluster, 0, "--flush-interval=10ms");
    cluster_node_flag(cluster, 0, "--warm-bytes=1MiB");
    return cluster;
}

/* A running node that flushes nothing. */
static inline struct cluster *unflushed(void)
{
    struct cluster *cluster = filled();
    cluster_node_drop_flags(cluster, 0, "--flush-interval");
    cluster_node_flag(cluster, 0, "--flush-interval=10m");
    cluster_node_run(cluster, 0);
    return cluster;
}

static inline uint64_t revision_put(const struct cluster *cluster, const char *key,
                                    const char *value)
{
    expect(NODE(cluster, 0), "PUT /key/%s %s", 200, "", key, value);
    return cluster_status_number(cluster, 0, "revision");
}

#endif
