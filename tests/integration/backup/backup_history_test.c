/* A backup has the history: the past outlasts a restore. */
#include "integration/backup/backup_fixture.h"
#include "lib/damage.h"
#include "lib/expect.h"
#include "lib/whole_file.h"

#include <stdlib.h>
#include <unistd.h>

static char revision_text[32];

static uint64_t put(struct cluster *cluster, const char *key, const char *value)
{
    struct tierkv_client *client = client_of(cluster);
    uint64_t revision = 0;
    assert_int_equal(tierkv_put(client, key, strlen(key), value, strlen(value), &revision), 0);
    tierkv_client_close(client);
    return revision;
}

static const char *text_of(uint64_t revision)
{
    snprintf(revision_text, sizeof(revision_text), "%" PRIu64, revision);
    return revision_text;
}

static struct cluster *cluster_replace(struct cluster *cluster)
{
    (void)unlink(file); /* It may be the backup from which this cluster was restored */
    TIERKV(0, "revision", cluster, "backup", file);
    TIERKV(0, "complete, with the history", cluster, "backup", "--check", file);
    cluster_stop(cluster);
    return cluster_restore(1);
}

BACKUP_TEST(a_cluster_rolls_back_to_what_was_before_two_restores)
{
    struct cluster *cluster = cluster_start(1, NULL);
    put(cluster, "app/gone", "kept");
    const uint64_t good = put(cluster, "app/port", "80");
    TIERKV(0, "", cluster, "del", "app/gone");
    const uint64_t last = put(cluster, "app/port", "81");
    cluster = cluster_replace(cluster);
    put(cluster, "app/new", "1");
    cluster = cluster_replace(cluster);
    put(cluster, "app/port", "82");
    cluster_node_stop(cluster, 0);
    cluster_node_run(cluster, 0);

    eventually(NODE(cluster, 0), "GET /history/app/port", 200,
               "{'versions':[{'value':'82'},{'value':'81'},{'value':'80'}],'oldest':1}");
    /* A client of the old cluster may have seen writes that the backup lacks. */
    expect(NODE(cluster, 0), "GET /watch?prefix=app/&after=%" PRIu64, 410, "~compacted",
           last + 1000);
    TIERKV(0, "", cluster, "rollback", "--prefix", "app/", text_of(good));
    expect(NODE(cluster, 0), "GET /key?prefix=app/", 200,
           "{'keys':[{'key':'app/gone','value':'kept'},{'key':'app/port','value':'80'}]}");
    cluster_stop(cluster);
}

BACKUP_TEST(an_erased_version_stays_out_and_the_restored_cluster_can_erase)
{
    struct cluster *cluster = cluster_start(1, NULL);
    const uint64_t leak = put(cluster, "first", "secret");
    put(cluster, "first", "harmless");
    const uint64_t later = put(cluster, "second", "secret");
    put(cluster, "second", "harmless");
    TIERKV(0, "", cluster, "erase", "first");
    cluster = cluster_replace(cluster);
    eventually(NODE(cluster, 0), "GET /key/second?revision=%" PRIu64, 200, "{'second':'secret'}",
               later);
    expect(NODE(cluster, 0), "GET /key/first?revision=%" PRIu64, 410, "", leak);
    TIERKV(0, "", cluster, "erase", "--wait", "second");
    expect(NODE(cluster, 0), "GET /key/second?revision=%" PRIu64, 410, "", later);
    cluster_stop(cluster);
}

static bool file_has(const unsigned char *mark)
{
    size_t n;
    char *bytes = whole_file_read(file, &n);
    const bool has = memmem(bytes, n, mark, 32) != NULL;
    free(bytes);
    return has;
}

/* A backup has whole cold segments, with their dead records. */
BACKUP_TEST(the_file_of_a_later_backup_lacks_an_erased_cold_value)
{
    enum { KEYS = 40 };
    static unsigned char values[KEYS][100000];
    struct random random = random_new();
    struct cluster *cluster =
        cluster_start(1, (const char *const[]){"--warm-bytes=1MiB", "--hot-bytes=1MiB",
                                               "--flush-interval=100ms", NULL});
    random_fill(&random, values, sizeof(values));
    for (unsigned i = 0; i < KEYS; i++) {
        eventually(NODE(cluster, 0, .body = values[i], .body_len = sizeof(values[i])),
                   "PUT /key/%u", 200, "", i);
    }
    unsigned key = 0;
    REPEAT_UNTIL(says(NODE(cluster, 0), "GET /key?prefix=%u&details&values=false&limit=1", 200,
                      "~'tier':'cold'", key = (key + 1) % KEYS));
    TIERKV(0, "revision", cluster, "backup", file);
    assert_true(file_has(values[key] + 50000));
    TIERKV(0, "", cluster, "del", text_of(key));
    TIERKV(0, "", cluster, "erase", text_of(key));
    TIERKV(0, "revision", cluster, "backup", "--history", file);
    assert_false(file_has(values[key] + 50000));
    cluster_stop(cluster);
}

/* No scrubber runs, so the backup is the first to meet the damage. */
BACKUP_TEST(a_backup_of_a_damaged_history_says_so)
{
    static char value[3000];
    struct cluster *cluster = cluster_start(1, (const char *const[]){"--scrub-interval=0", NULL});
    random_mix_fill(1, value, sizeof(value) - 1);
    for (size_t i = 0; i + 1 < sizeof(value); i++) {
        value[i] = value[i] == '\0' ? 1 : value[i];
    }
    put(cluster, "a", "1");
    put(cluster, "a", value);
    put(cluster, "a", "3");
    for (uint64_t i = 0; i < 20; i++) { /* The newest entries are read from memory */
        static char other[100000];
        random_text(i, other, sizeof(other));
        put(cluster, "b", other);
    }
    WAIT_UNTIL(damage_value(damage_node_of(cluster, 0), DAMAGE_HISTORY, DAMAGE_FLIP, value,
                            sizeof(value) - 1) > 0);
    for (int i = 0; i < 2; i++) { /* The second run knows of the damage before it begins */
        TIERKV(3, "--skip-damaged backs up all the rest", cluster, "backup", file);
        assert_int_equal(size_of(file), 0);
    }
    TIERKV(0, "may lack earlier versions", cluster, "backup", "--skip-damaged", file);
    TIERKV(0, "intact, but its history may lack versions", cluster, "backup", "--check", file);
    cluster_stop(cluster);
    cluster = cluster_restore(1);
    expect(NODE(cluster, 0), "GET /key/a?raw", 200, "=3");
    cluster_stop(cluster);
}

BACKUP_TEST(a_history_that_is_cut_off_leaves_nothing_behind)
{
    struct cluster *cluster = cluster_start(1, NULL);
    put(cluster, "a", "1");
    TIERKV(2, "either --history or --revision", cluster, "backup", "--history", "--revision", "1",
           file);
    TIERKV(0, "revision", cluster, "backup", "--history", file);
    assert_int_equal(truncate(file, size_of(file) - 1), 0);
    TIERKV(6, "is cut off", cluster, "backup", "--check", file);
    cluster_stop(cluster);
    REFUSED("is cut off", "--restore", file);
    assert_int_not_equal(access(directory, F_OK), 0);
}

BACKUP_TEST(a_backup_lacks_the_history_only_if_no_member_keeps_one)
{
    struct cluster *cluster = cluster_start(1, (const char *const[]){"--history-bytes=0", NULL});
    put(cluster, "a", "1");
    TIERKV(0, "revision", cluster, "backup", file);
    TIERKV(0, ": complete\n", cluster, "backup", "--check", file);
    cluster_stop(cluster);
    assert_int_equal(unlink(file), 0);

    cluster = cluster_new(3, NULL);
    cluster_node_flag(cluster, 2, "--history-bytes=0");
    for (size_t i = 0; i < 3; i++) {
        cluster_node_run(cluster, i);
    }
    put(cluster, "a", "1");
    eventually(NODE(cluster, 2), "GET /history/a?level=stale", 200, "");
    command_expect(4, "Name another member",
                   (const char *const[]){TIERKV_PATH, "-t", "60s", "-e",
                                         cluster_address(cluster, 2), "backup", file, NULL});
    assert_int_equal(size_of(file), 0);
    cluster_stop(cluster);
}
