/* A placement library whose `rank` hangs or crashes: the node names it, and ends. */
#include "lib/expect.h"
#include "lib/process.h"
#include "lib/random.h"
#include "lib/temp_folder.h"
#include "lib/whole_file.h"

#include <string.h>

#define N_KEYS      100
#define VALUE_BYTES 32768

static void library_build(const char *name, const char *source)
{
    whole_file_write_text("source.c", source);
    struct process_result result =
        process_run_list(WAIT_MS_MAX, COMPILER_PATH, "-shared", "-fPIC", "-I" INCLUDE_PATH, "-o",
                         name, "source.c", NULL);
    assert_int_equal(result.status, 0);
    process_result_free(&result);
}

/* Starts a node with cold values. Once the file "armed" exists, its policy runs `statements`. */
static struct cluster *node_start(const char *statements)
{
    static char value[VALUE_BYTES];

    assert_int_equal(chdir(temp_folder), 0);
    library_build("mine.so", textf("#include <poll.h>\n"
                                   "#include <pthread.h>\n"
                                   "#include <stdlib.h>\n"
                                   "#include <tiers/placement.h>\n"
                                   "#include <unistd.h>\n"
                                   "static unsigned rank(const struct tiers_key_use *use) {\n"
                                   "    if (access(\"armed\", F_OK) == 0) { %s }\n"
                                   "    return use->recency;\n"
                                   "}\n"
                                   "static const struct tiers_rule rule = {\"mine\", rank};\n"
                                   "TIERS_RULE_EXPORT(rule);\n",
                                   statements));

    struct cluster *cluster =
        cluster_start(1, (const char *[]){"--placement=./mine.so", "--hot-bytes=1MiB",
                                          "--warm-bytes=1MiB", "--http-loops=1", NULL});
    for (unsigned i = 0; i < N_KEYS; i++) {
        random_mix_fill(i, value, sizeof(value));
        expect(NODE(cluster, 0, .body = value, .body_len = sizeof(value)), "PUT /key/%u", 200, "",
               i);
    }
    WAIT_UNTIL(cluster_status_number(cluster, 0, "tiers.cold_keys") > N_KEYS / 2);
    whole_file_write_text("armed", "");
    return cluster;
}

static void assert_values_are_read(const struct cluster *cluster)
{
    static char value[VALUE_BYTES];

    for (unsigned i = 0; i < N_KEYS; i++) {
        expect(NODE(cluster, 0), "GET /key/%u?raw", 200, "", i);
        random_mix_fill(i, value, sizeof(value));
        assert_int_equal(answer.body_len, sizeof(value));
        assert_memory_equal(answer.body, value, sizeof(value));
    }
}

/* Reads values until the node has ended. Returns its exit status. */
static int read_until_end(struct cluster *cluster)
{
    int status = 0;

    for (unsigned i = 0; !cluster_node_ended(cluster, 0, &status); i++) {
        assert_true(i < N_KEYS);
        struct process_result result =
            process_run_list(WAIT_MS_MAX, TIERKV_PATH, "-t", "500ms", "-e",
                             cluster_endpoints(cluster), "get", textf("%u", i), NULL);
        process_result_free(&result);
    }
    return status;
}

static void assert_node_ends(const char *statements)
{
    struct cluster *cluster = node_start(statements);

    assert_int_equal(read_until_end(cluster), 1);
    assert_int_equal(cluster_logged(cluster, 0, "the library ./mine.so hangs"), 1);
    assert_int_equal(cluster_logged(cluster, 0, "mend the library or remove the setting"), 1);

    /* The way on that the message names. The library would still hang. */
    cluster_node_flag(cluster, 0, "--placement=default");
    cluster_node_run(cluster, 0);
    assert_values_are_read(cluster);
    cluster_stop(cluster);
}

TEST_GROUP(NULL, cluster_teardown)

IN_FOLDER(an_endless_loop_ends_the_node)
{
    assert_node_ends("for (;;) { free(malloc(100000)); }");
}

IN_FOLDER(an_endless_wait_ends_the_node)
{
    assert_node_ends("for (;;) { poll(0, 0, -1); }");
}

IN_FOLDER(a_deadlock_ends_the_node)
{
    assert_node_ends("pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; "
                     "pthread_mutex_lock(&lock); pthread_mutex_lock(&lock);");
}

/* Each call returns, but cold reads make one after another. */
IN_FOLDER(a_row_of_slow_calls_ends_the_node)
{
    assert_node_ends("usleep(200000);");
}

/* The statements create the file "paused" when their pause is over. */
static void assert_not_blamed(const char *statements)
{
    struct cluster *cluster = node_start(statements);

    assert_values_are_read(cluster);
    WAIT_UNTIL(access("paused", F_OK) == 0);
    assert_values_are_read(cluster);
    cluster_node_stop(cluster, 0);
    cluster_stop(cluster);
}

/* One call starts a shell that stops the node for longer than a call may take. The call begins
 * before the pause and ends after it, so the guard sees it on both sides. */
IN_FOLDER(a_pause_of_the_process_is_not_blamed_on_the_policy)
{
    assert_not_blamed(
        "if (unlink(\"armed\") == 0) system(\"sleep 0.2; kill -STOP $PPID; sleep 2.5; "
        "kill -CONT $PPID; sleep 0.2; : >paused\");");
}

/* During vfork, only the calling thread stands still. It waits as it would for a page from swap. */
IN_FOLDER(a_stalled_thread_is_not_blamed_on_the_policy)
{
    assert_not_blamed("if (unlink(\"armed\") == 0 && vfork() == 0) "
                      "{ sleep(3); link(\"mine.so\", \"paused\"); _exit(0); }");
}

IN_FOLDER(the_backtrace_of_a_crash_names_the_library)
{
    struct cluster *cluster = node_start("__builtin_trap();");

    assert_int_not_equal(read_until_end(cluster), 0);
    assert_int_equal(cluster_logged(cluster, 0, "mine.so+0x"), 1);
    cluster_stop(cluster);
}
