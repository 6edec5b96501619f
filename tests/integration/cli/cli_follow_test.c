/* Commands that run for months: their credentials are replaced, their files are touched, and their children fail.
 * The tests share one node with TLS and users. */
#include "lib/cluster.h"
#include "lib/process.h"
#include "lib/test.h"
#include "lib/wait.h"
#include "lib/whole_file.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define TIERKV "'" TIERKV_PATH "' -t 60s --authority ca.pem "
/* For scripts: `t` acts as root. */
#define PRELUDE "t() { " TIERKV "--certificate root.pem --key root.key \"$@\"; }; "
#define AS_ROOT "--certificate root.pem --key root.key "
#define FOLLOW  "--follow --settle 0 "

static struct cluster *cluster;
static struct cluster *target; /* Of an import; without TLS */

static void run(int status, const char *said, const char *script)
{
    char whole[4096];
    snprintf(whole, sizeof(whole), PRELUDE "%s", script);
    struct process_result result = process_run_list(WAIT_MS_MAX, "/bin/sh", "-ec", whole, NULL);
    if (result.status != status ||
        (strstr(result.output, said) == NULL && strstr(result.errors, said) == NULL)) {
        fail_msg("%s: status %d: %s%s", script, result.status, result.output, result.errors);
    }
    process_result_free(&result);
}

static pid_t start(const char *log, const char *arguments)
{
    char script[2048];
    snprintf(script, sizeof(script), "exec " TIERKV "%s", arguments);
    unlink(log);
    return process_start((const char *[]){"/bin/sh", "-c", script, NULL}, log);
}

static void stop(pid_t pid, int status)
{
    assert_int_equal(kill(pid, SIGTERM), 0);
    assert_int_equal(process_wait(pid, WAIT_MS_MAX), status);
}

static bool has(const char *path, const char *part)
{
    char *text = whole_file_read(path, NULL);
    const bool found = strstr(text, part) != NULL;
    free(text);
    return found;
}

static void user_add(const char *name)
{
    setenv("NAME", name, 1);
    run(0, "", "t user add $NAME --no-password --role app; t user token $NAME >$NAME.token");
}

static int set_up(void **state)
{
    target = cluster_start(1, NULL);
    cluster = cluster_new(1, NULL);
    cluster_use_tls(cluster);
    cluster_node_run(cluster, 0);
    setenv("TIERKV_ENDPOINTS", cluster_endpoints(cluster), 1);
    assert_int_equal(chdir(cluster_folder(cluster)), 0);
    run(0, "", "t role add app read,write,watch,lock --prefix app/");
    return 0;
}

static int tear_down(void **state)
{
    cluster_stop(cluster);
    cluster_stop(target);
    return 0;
}

TEST_GROUP(set_up, tear_down)

TEST(a_token_is_replaced_in_place_by_rename_and_behind_a_link)
{
    /* In the last, the old token ends before the new one comes. */
    static const char *const rotations[] = {
        "cat u1.token >data/token; t user remove u0",
        "cp u2.token new; mv new data/token; t user remove u1",
        "t user remove u2; mkdir v2; cp u3.token v2/token; ln -s v2 new; mv -T new data"};
    static const char *const users[] = {"u0", "u1", "u2", "u3"};
    for (size_t i = 0; i < 4; i++) {
        user_add(users[i]);
    }
    run(0, "", "mkdir v1; cp u0.token v1/token; ln -s v1 data; t put app/t/a u0");
    const pid_t exec = start("exec.log", "--token-file data/token exec app/t " FOLLOW
                                         "--cache t.cache -- sh -c 'echo $A; exec sleep 600'");
    const pid_t sync = start("sync.log", "--token-file data/token sync app/t t " FOLLOW);
    const pid_t watch = start("watch.log", "--token-file data/token watch app/t/a --initial");
    for (size_t i = 0; i < 4; i++) {
        if (i > 0) {
            run(0, "", rotations[i - 1]);
            setenv("NAME", users[i], 1);
            run(0, "", "t put app/t/a $NAME");
        }
        WAIT_UNTIL(has("exec.log", users[i]) && has("t/a", users[i]) && has("watch.log", users[i]));
    }
    assert_false(has("exec.log", "discarded"));
    stop(exec, 128 + SIGTERM);
    stop(sync, 0);
    stop(watch, 128 + SIGTERM);
}

TEST(a_lock_is_released_with_the_new_password)
{
    run(0, "",
        "echo the-first-password >password; t user add ann --role app --password-stdin <password");
    run(0, "",
        "echo the-second-password >second; " TIERKV
        "--user ann --password-file password lock --ttl 10m app/lock sh -c \"" TIERKV AS_ROOT
        "user password ann --password-stdin <second && mv second password\"");
    run(1, "", "t get app/lock");
}

TEST(a_new_certificate_replaces_the_connections_of_the_old_one)
{
    user_add("old");
    user_add("young");
    run(0, "",
        "t certificates client old --folder .; t certificates client young --folder .\n"
        "t put app/c/a one");
    const pid_t pid =
        start("log", "--certificate old.pem --key old.key render app/c --to c.env " FOLLOW);
    WAIT_UNTIL(has("c.env", "one"));
    run(0, "", "t put app/c/a two");
    WAIT_UNTIL(has("c.env", "two"));
    /* For a while, certificate and key do not match. */
    run(0, "",
        "cp young.pem old.pem; t user remove old; t put app/c/a three; mv young.key old.key");
    WAIT_UNTIL(has("c.env", "three"));
    stop(pid, 0);
}

/* The shared node plays Consul. */
TEST(an_import_takes_the_new_token_of_its_source)
{
    setenv("TARGET", cluster_address(target, 0), 1);
    setenv("SOURCE", cluster_address(cluster, 0), 1);
    setenv("CONSUL_CACERT", "ca.pem", 1);
    setenv("CONSUL_HTTP_TOKEN_FILE", "c0.token", 1);
    user_add("c0");
    user_add("c1");
    run(0, "", "t put app/i/a one");
    const pid_t pid = start(
        "log", "-e http://$TARGET import --from-consul https://$SOURCE --prefix app/i/ --follow "
               "--allow-open");
    const pid_t copy = start("copy.log", "-e http://$TARGET watch app/i/a --initial");
    WAIT_UNTIL(has("copy.log", "one"));
    run(0, "", "mv c1.token c0.token; t user remove c0; t put app/i/a two");
    WAIT_UNTIL(has("copy.log", "two"));
    stop(copy, 128 + SIGTERM);
    stop(pid, 0);
}

TEST(a_token_that_is_not_replaced_ends_the_delivery)
{
    user_add("gone");
    run(0, "", "t put app/g/a zero; t render app/g --to g.env; t put app/g/a one");
    const pid_t pid = start("log", "--token-file gone.token render app/g --to g.env -t 1s " FOLLOW);
    WAIT_UNTIL(has("g.env", "one"));
    run(0, "", "t user remove gone");
    assert_int_equal(process_wait(pid, WAIT_MS_MAX), 4);
}

TEST(commands_inherit_only_the_descriptors_of_the_caller)
{
    whole_file_write_text("list", "ls -l /proc/$$/fd | grep -c -e socket: -e anon_inode: >&7\n"
                                  "exit 0\n");
    run(0, "", "t put app/d/a 1; sh list 7>expected");
    static const char *const scripts[] = {
        "t render app/d --to d1.env --check 'sh list <$TIERKV_CANDIDATE'",
        "t render app/d --to d2.env --reload 'sh list'",
        "t exec app/d -- sh list",
        "t exec app/d --follow -- sh list",
        "t lock app/d/lock sh list",
        "VISUAL='sh list' t edit app/d/a",
        "t watch app/d/a --initial --exec 'sh list; kill $PPID' || true"};
    for (size_t i = 0; i < sizeof(scripts) / sizeof(scripts[0]); i++) {
        char script[256];
        snprintf(script, sizeof(script), "exec 7>found; %s; diff expected found", scripts[i]);
        run(0, "", script);
    }
}

TEST(files_keep_their_modes_unless_one_is_given)
{
    run(0, "640\nA=2\n604\n",
        "t put app/m/a 1; touch m.env; chmod 640 m.env; t render app/m --to m.env\n"
        "t put app/m/a 2; t render app/m --to m.env; stat -c %a m.env >said; cat m.env >>said\n"
        "t render app/m --to m.env --mode 604; stat -c %a m.env >>said; tr -d \\\"\\' <said");
    run(0, "750\n710\n640\n644\n600\n",
        "t put app/m/db/port 1; t sync app/m m; chmod 750 m/; chmod 710 m/db; chmod 640 m/a\n"
        "chmod 644 m/db/port; t sync app/m m --check false\n"
        "t put app/m/a 3; t put app/m/new 1; t sync app/m m; stat -c %a m/ m/db m/a m/db/port "
        "m/new");
}

TEST(sighup_restores_the_files_and_reads_the_template_again)
{
    run(0, "",
        "t put app/h/a one; echo 'old {{a}}' >in; touch h; chmod 640 h\n"
        "t sync app/h tree; chmod 604 tree/a; t put app/h/b ready");
    const pid_t render = start("log", AS_ROOT "render app/h --to h --template in " FOLLOW);
    const pid_t sync = start("sync.log", AS_ROOT "sync app/h tree " FOLLOW);
    WAIT_UNTIL(has("h", "old one") && has("tree/b", "ready"));
    run(0, "", "rm h tree/a; echo 'new {{a}}' >in");
    assert_int_equal(kill(render, SIGHUP), 0);
    assert_int_equal(kill(sync, SIGHUP), 0);
    WAIT_UNTIL(has("h", "new one") && has("tree/a", "one"));
    run(0, "640\n604", "stat -c %a h tree/a; rm in");
    assert_int_equal(kill(render, SIGHUP), 0);
    WAIT_UNTIL(has("log", "the old template stays"));
    run(0, "", "t put app/h/a two");
    WAIT_UNTIL(has("h", "new two"));
    stop(render, 0);
    stop(sync, 0);
}

#define SERVICE "exec app/e --cache e.cache " FOLLOW
#define PROGRAM " -- sh -c 'test $A != deadly || exit 7; echo $A; exec sleep 600'"

TEST(only_a_state_at_which_the_command_lived_is_cached)
{
    run(7, "not cached", "t put app/e/a deadly; t " SERVICE "--min-uptime 1h" PROGRAM);
    run(0, "", "test ! -e e.cache; t put app/e/a first");
    pid_t pid = start("log", AS_ROOT SERVICE "--min-uptime 1h" PROGRAM);
    WAIT_UNTIL(has("log", "first"));
    run(0, "", "t put app/e/a deadly");
    assert_int_equal(process_wait(pid, WAIT_MS_MAX), 7);
    assert_true(has("e.cache", "first"));

    run(0, "", "t put app/e/a second");
    pid = start("log", AS_ROOT SERVICE "--min-uptime 50ms" PROGRAM);
    WAIT_UNTIL(has("e.cache", "second"));
    stop(pid, 128 + SIGTERM);
    run(0, "third", "t put app/e/a third; t " SERVICE "--min-uptime 1h -- true; cat e.cache");
    run(7, "", "t put app/e/a deadly; t " SERVICE "--min-uptime 0" PROGRAM);
    assert_true(has("e.cache", "deadly"));
}

TEST(a_stop_by_a_signal_is_no_success)
{
    run(0, "", "t put app/s/a good; t exec app/s --cache s.cache -- true; t put app/s/a untried");
    const pid_t pid = start(
        "log", AS_ROOT "exec app/s --cache s.cache --min-uptime 1h " FOLLOW
                       "-- sh -c 'trap \"exit 0\" TERM; echo $A; while :; do sleep 0.1; done'");
    WAIT_UNTIL(has("log", "untried"));
    stop(pid, 0);
    assert_true(has("s.cache", "good"));
}

TEST(a_state_that_was_only_signalled_is_not_cached)
{
    run(0, "", "t put app/n/a good");
    const pid_t pid =
        start("log", AS_ROOT "exec app/n --cache n.cache --min-uptime 1ms " FOLLOW
                             "--signal HUP --reload 'echo reloaded' --check 'echo checked $A' "
                             "-- sh -c 'trap \"\" HUP; echo started; exec sleep 600'");
    WAIT_UNTIL(has("log", "started"));
    run(0, "", "t put app/n/a unseen1");
    WAIT_UNTIL(has("log", "reloaded"));
    run(0, "", "t put app/n/a unseen2");
    WAIT_UNTIL(has("log", "checked unseen2"));
    run(0, "", "t put app/n/a unseen3");
    WAIT_UNTIL(has("log", "checked unseen3"));
    stop(pid, 128 + SIGTERM);
    assert_true(has("n.cache", "good"));
}

TEST(pairs_of_braces_belong_to_a_default)
{
    whole_file_write_text("braces", "{{v:-${X}}} {{no:-${X}}} {{v:-{\"a\":{}}}} {\"n\":{{no:-1}}} "
                                    "{{no:-{}} {{:-{{}}x}} {{v}}|");
    run(0, "V ${X} V {\"n\":1} { {{x}} V|",
        "t put app/b/v V; t render app/b --to b --template braces; cat b");
}
