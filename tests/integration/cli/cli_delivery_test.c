/* tierkv sync, render and exec, as shell scripts use them. The tests share one cluster; the last ones replace it. */
#include "lib/cluster.h"
#include "lib/process.h"
#include "lib/temp_folder.h"
#include "lib/test.h"
#include "lib/wait.h"
#include "lib/whole_file.h"

#include "tierkv/client.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define TIERKV  "'" TIERKV_PATH "' -t 60s "
#define WITH_T  "t() { " TIERKV "\"$@\"; }\n"
#define HOSTS_N 20
#define TOKEN   "a-token-of-web-with-more-than-32-bytes"
#define FILES_N 8

static struct cluster *cluster;
static struct tierkv_client *client;

static void run(int status, const char *said, const char *script)
{
    struct process_result result = process_run_list(WAIT_MS_MAX, "/bin/sh", "-ec", script, NULL);
    if (result.status != status ||
        (strstr(result.output, said) == NULL && strstr(result.errors, said) == NULL)) {
        fail_msg("%s: status %d: %s%s", script, result.status, result.output, result.errors);
    }
    process_result_free(&result);
}

/* Its messages go to a new file "log". */
static pid_t start(const char *arguments)
{
    char script[1024];
    snprintf(script, sizeof(script), "exec " TIERKV "--follow --settle 0 %s", arguments);
    unlink("log");
    return process_start((const char *[]){"/bin/sh", "-c", script, NULL}, "log");
}

static void stop(pid_t pid, int number, int status)
{
    assert_int_equal(kill(pid, number), 0);
    assert_int_equal(process_wait(pid, WAIT_MS_MAX), status);
}

static bool has(const char *path, const char *part)
{
    char *text = whole_file_read(path, NULL);
    const bool found = strstr(text, part) != NULL;
    free(text);
    return found;
}

static void expect(const char *path, const char *wanted)
{
    char *text = whole_file_read(path, NULL);
    assert_string_equal(text, wanted);
    free(text);
}

static void put(const char *key, const char *value)
{
    uint64_t revision;
    assert_int_equal(tierkv_put(client, key, strlen(key), value, strlen(value), &revision), 0);
}

static void cluster_begin(size_t n_nodes)
{
    cluster = cluster_start(n_nodes, NULL);
    setenv("TIERKV_ENDPOINTS", cluster_endpoints(cluster), 1);
    const struct tierkv_client_options options = {.endpoints = cluster_endpoints(cluster),
                                                  .timeout_ms = WAIT_MS_MAX};
    assert_int_equal(tierkv_client_open(&options, &client), 0);
}

static void cluster_end(void)
{
    tierkv_client_close(client);
    cluster_stop(cluster);
}

static int set_up(void **state)
{
    signal(SIGHUP, SIG_DFL); /* A shell cannot trap it under nohup */
    temp_folder_make(temp_folder);
    cluster_begin(3);
    return chdir(temp_folder);
}

static int tear_down(void **state)
{
    cluster_end();
    temp_folder_remove(temp_folder);
    return 0;
}

TEST_GROUP(set_up, tear_down)

TEST(sync_switches_only_if_the_result_differs)
{
    put("s/db/host", "one");
    put("s/db/port", "1");
    put("sibling", "x");
    run(0, "700\n600\n",
        "mkdir s; for i in 1 2; do " TIERKV
        "sync s s/ --reload 'cat s/db/host >>reloads'; done; stat -c %a s/ s/db/host");
    expect("reloads", "one");
    run(0, "750\n640\n", TIERKV "sync s s --mode 640; stat -c %a s/ s/db/port");
    run(0, "", TIERKV "del s/db/port; " TIERKV "sync s s --mode 640; test ! -e s/db/port");
    run(6, "not empty", "mkdir mine; echo kept >mine/file; " TIERKV "sync s mine");
    expect("mine/file", "kept\n");
    put("s/../../out", "x");
    run(1, "cannot be a file", TIERKV "sync s s");
    run(1, "--optional 's/'", TIERKV "del --prefix s/; " TIERKV "sync s s");
    expect("s/db/host", "one");
    run(0, "", TIERKV "sync s s --optional s; test ! -e s/db");
}

TEST(sync_and_the_cache_remove_only_their_own_files)
{
    run(0, "are kept in",
        "t() { " TIERKV
        "\"$@\"; }; t put o/db/a 0; t sync o o; mkdir outside .tierkv-trees.o/mine\n"
        "touch o/db/notes outside/a .tierkv-trees.o/mine/a; ln -s ../outside "
        ".tierkv-trees.o/1.abcdef\n"
        "for i in 1 2 3; do t put o/db/a $i; t sync o o --check 'touch $TIERKV_CANDIDATE/made'; "
        "done\n"
        "test -e outside/a; cd .tierkv-trees.o; test -e mine/a; test -e kept.*/db/notes\n"
        "test $(find kept.* -type f | wc -l) = 1; test $(find . -name made | wc -l) = 2");
    /* Release 0.3 lists no files. A tree that fails its check is still removed. */
    run(0, "are kept in",
        "t() { " TIERKV
        "\"$@\"; }; t sync o o3; rm .tierkv-trees.o3/.tierkv-files.*; touch o3/own\n"
        "t put o/db/a 4; t sync o o3; t put o/db/a 5; t sync o o3 --check false || true\n"
        "test -e .tierkv-trees.o3/kept.*/own && test $(ls -A .tierkv-trees.o3 | wc -l) = 3");
    /* Its files are known by the keys of their revision. */
    run(0, "",
        "t() { " TIERKV "\"$@\"; }; t sync o o4; t put o/db/a 6; t sync o o4; t put o/db/a 7\n"
        "rm .tierkv-trees.o4/.tierkv-files.*; t sync o o4; t sync o o4\n"
        "test $(ls .tierkv-trees.o4 | wc -l) = 1");
    run(0, "is no cache",
        "echo '{\"cluster_id\":\"1\",\"mine\":1}' >ids; " TIERKV
        "exec o --cache ids -- grep mine ids");
}

static void round_put(unsigned round)
{
    char keys[FILES_N][16], value[16];
    struct tierkv_operation operations[FILES_N];
    snprintf(value, sizeof(value), "%u", round);
    for (unsigned i = 0; i < FILES_N; i++) {
        snprintf(keys[i], sizeof(keys[i]), "m/%u", i);
        operations[i] = (struct tierkv_operation){
            .key = keys[i], .key_len = strlen(keys[i]), .value = value, .value_len = strlen(value)};
    }
    assert_int_equal(tierkv_txn(client, NULL, 0, operations, FILES_N, NULL), 0);
}

/* The round in all files. 0: there is no tree, or it was replaced meanwhile. */
static unsigned long round_read(void)
{
    char tree[128] = "", later[128] = "", path[160];
    unsigned long rounds[FILES_N];
    if (readlink("m", tree, sizeof(tree) - 1) < 0) {
        return 0;
    }
    for (unsigned i = 0; i < FILES_N; i++) {
        snprintf(path, sizeof(path), "%s/%u", tree, i);
        char *text = whole_file_read(path, NULL);
        rounds[i] = strtoul(text, NULL, 10);
        free(text);
    }
    assert_true(readlink("m", later, sizeof(later) - 1) > 0);
    if (strcmp(tree, later) != 0) {
        return 0;
    }
    for (unsigned i = 0; i < FILES_N; i++) {
        assert_true(rounds[i] != 0 && rounds[i] == rounds[0]);
    }
    return rounds[0];
}

TEST(readers_see_whole_revisions_under_steady_writes_and_kills)
{
    unsigned round = 1;
    round_put(round);
    for (int life = 0; life < 5; life++) {
        const pid_t pid = start(life == 0 ? "sync m m --settle 300ms" : "sync m m");
        for (int switches = 0; switches < 2; switches++) {
            const unsigned before = round;
            REPEAT_UNTIL((round_put(++round), round_read() > before));
        }
        stop(pid, SIGKILL, 128 + SIGKILL);
        assert_int_not_equal(round_read(), 0);
    }
    const unsigned long kept = round_read();
    round_put(++round);
    run(128 + SIGKILL, "", TIERKV "sync m m --check 'kill -9 $PPID'");
    assert_int_equal(round_read(), kept);
    run(128 + SIGKILL, "", TIERKV "sync m m --reload 'kill -9 $PPID'");
    assert_int_equal(round_read(), round);
    run(0, "made up for\n1\n",
        TIERKV "sync m m --reload 'echo made up for'; ls .tierkv-trees.m | wc -l");
}

TEST(render_fills_templates_and_writes_formats)
{
    put("r/db/host", "{{x}}");
    put("r/empty", "");
    whole_file_write_text("in", "{{{ db/host }}}\r\n{{no:-a:-b}}|{{empty}}|{{empty:-c}}|{{:-{{}}");
    run(0, "600", TIERKV "render r --to r --template in; stat -c %a r");
    run(1, "in:2: there is no key for {{no}}",
        "printf '\\n{{no}}' >in; " TIERKV "render r --to r --template in");
    run(1, "in:1: {{ is not closed", "echo '{{a}' >in; " TIERKV "render r --to r --template in");
    expect("r", "{{{x}}}\r\na:-b||c|{{");
    run(0, "DB_HOST=", TIERKV "render r --to r --format env; cat r");
    run(0, "\"host\"", TIERKV "render r --to r.json; cat r.json");
    run(2, "either --template", TIERKV "render r --to r");
    run(2, "overwrite the template", "echo a >in; " TIERKV "render r --to in --template ./in");
    run(2, "regular file", "ln -s r link.env; " TIERKV "render r --to link.env");
}

TEST(a_follower_outlasts_bad_states_and_hooks)
{
    put("f/a", "good");
    whole_file_write_text("in", "{{a:-none}}");
    const pid_t pid = start("render f --to f --template in --check 'cd /; grep -q good "
                            "$TIERKV_CANDIDATE' --reload 'cat ready f >loaded'");
    WAIT_UNTIL(has("log", "--reload failed"));
    whole_file_write_text("ready", "ready ");
    WAIT_UNTIL(has("loaded", "ready good"));
    run(6, "another tierkv", TIERKV "render f --to f --template in");
    put("f/a", "bad");
    WAIT_UNTIL(has("log", "--check failed"));
    run(0, "", TIERKV "del f/a");
    WAIT_UNTIL(has("log", "no key below"));
    expect("f", "good");
    put("f/a", "good again");
    WAIT_UNTIL(has("loaded", "good again") && has(".tierkv-stamp.f~", "done"));
    stop(pid, SIGTERM, 0);
    run(6, "--check was killed",
        TIERKV "render f --to f --format env --command-timeout 50ms --check 'sleep 600; :'");
    expect("f", "good again");
}

TEST(exec_sets_variables_and_refuses_unfit_ones)
{
    put("base/db/host", "low");
    put("base/max-age", "$(false)");
    put("top/DB_HOST", "high");
    run(7, "high $(false) --help",
        "DB_HOST=outer " TIERKV "exec base --check 'grep -q $DB_HOST $TIERKV_CANDIDATE' top -- sh "
        "-c 'echo $DB_HOST $MAX_AGE $0; exit 7' --help");
    run(127, "No such file", TIERKV "exec base --follow -- ./absent");
    run(2, "-- COMMAND", TIERKV "exec base true");
    run(1, "no key below \"typo/\"", TIERKV "exec typo base --follow -- true");
    run(0, "", TIERKV "exec base typo --optional typo --follow -- true");
    run(1, "collide", TIERKV "put top/db.host x; " TIERKV "exec top -- true");
    run(1, "NUL", "printf 'a\\0b' | " TIERKV "put nul/a; " TIERKV "exec nul -- true");
    put("shell/bash.env", "$(touch marker)");
    run(1, "BASH_ENV: it decides which code runs", TIERKV "exec shell -- bash -c :");
    put("code/ld/x", "1");
    put("code/path", "/bin");
    run(1, "LD_X", TIERKV "exec code --allow PATH -- true");
    run(1, "PATH", TIERKV "exec code --allow LD_X -- true");
    run(0, "/bin:1", TIERKV "exec code --allow LD_X --allow PATH -- sh -c 'echo $PATH:$LD_X'");
}

TEST(exec_restarts_or_signals_its_command)
{
    whole_file_write_text("service",
                          "trap 'echo hup >>life' HUP; trap 'echo end >>life; exit 9' TERM\n"
                          "(echo $A >>life; exec sleep 600) & while :; do wait; done\n");
    put("e/a", "one");
    pid_t pid = start("exec e -- sh service");
    WAIT_UNTIL(has("life", "one"));
    put("e/a", "one");
    put("e/a", "two");
    WAIT_UNTIL(has("life", "two"));
    stop(pid, SIGTERM, 9);
    pid = start("exec e --signal HUP -- sh service");
    WAIT_UNTIL(has("life", "two\nend\ntwo"));
    put("e/a", "three");
    WAIT_UNTIL(has("life", "hup"));
    stop(pid, SIGTERM, 9);
    expect("life", "one\nend\ntwo\nend\ntwo\nhup\nend\n");

    pid = start("exec e --command-timeout 50ms -- sh -c 'trap \"\" TERM; echo $A; exec sleep 600'");
    WAIT_UNTIL(has("log", "three"));
    put("e/a", "four");
    WAIT_UNTIL(has("log", "four"));
    stop(pid, SIGUSR1, 128 + SIGUSR1);
}

TEST(no_helper_file_reads_as_configuration)
{
    put("y/a", "1");
    whole_file_write_text("check",
                          "test \"$(find etc -name '*.yml' ! -name y.yml)\" = ''\n"
                          "if grep -rq 'a: 2' etc; then exit 1; fi\n"
                          "test ${TIERKV_CANDIDATE##*.} = yml; cd $(dirname $TIERKV_CANDIDATE)\n"
                          "test -f sub/near; test -f ../far; echo '# seen' >>$TIERKV_CANDIDATE\n");
    run(0, "a: 2\n# seen\n644\n644\n",
        WITH_T "mkdir -p etc/rules/sub scratch; touch etc/far etc/rules/sub/near\n"
               "export TMPDIR=$PWD/scratch; r() { t render y --to etc/rules/y.yml \"$@\"; }\n"
               "r --mode 0644; t put y/a 2; r --check 'kill -9 $PPID' || test -d scratch/*\n"
               "r --check 'sh -e check'; rmdir scratch; test -f etc/far; cd etc/rules\n"
               "test -f sub/near; test $(grep -vc '^#' .tierkv-*) = 0\n"
               "cat y.yml; stat -c %a y.yml .tierkv-*");
    run(0, "", TIERKV "render y --to y1.yml --candidate-beside --check 'cat .*new.y1.yml'");
    run(0, "lies beside",
        "TMPDIR=absent " TIERKV "render y --to y2.yml --check 'cat $TIERKV_CANDIDATE'");
}

TEST(a_check_that_cannot_see_the_mirror_gets_advice_that_works)
{
    /* Like a check in a container, this one finds only what lies in the target's folder. */
    whole_file_write_text("blind", "grep -q good far/${TIERKV_CANDIDATE##*/}\n");
    put("far/a", "good");
    run(1, "add --candidate-beside",
        "mkdir far; " TIERKV "render far --to far/a.yml --check 'sh blind'");
    run(0, "", TIERKV "render far --to far/a.yml --check 'sh blind' --candidate-beside");
    put("far/a", "bad");
    run(1, "is not delivered",
        TIERKV "render far --to far/a.yml --check 'sh blind' --candidate-beside");
    expect("far/a.yml", "a: good\n");
    run(0, "", "test $(find far -name '*.yml') = far/a.yml");
}

TEST(the_files_of_an_older_release_are_taken_over)
{
    put("y/a", "1");
    run(6, "another tierkv",
        WITH_T
        "mkdir old; cd old; t render y --to y.yml; rm .tierkv-*\n"
        "echo '0 1 reload' >.tierkv-stamp.y.yml; touch .tierkv-new.y.yml .tierkv-rejected.y.yml\n"
        "flock .tierkv-stamp.y.yml " TIERKV "render y --to y.yml");
    run(0, "", TIERKV "render y --to old/y.yml --reload 'find old -name \\*.yml >found'");
    expect("found", "old/y.yml\n");
}

TEST(another_spelling_wins_in_spring_and_is_refused_elsewhere)
{
    put("sb/server.port", "80");
    put("so/server/port", "81");
    run(1, "\"server/port\" does not replace \"server.port\"", TIERKV "render sb so --to sp.yaml");
    put("sb/spring/application/name", "shop");
    run(0, "---\nserver:\n  port: 81", TIERKV "render sb so --to sp.yaml; cat sp.yaml");
}

TEST(a_follower_keeps_its_file_while_an_overlay_loses_an_import)
{
    put("wb/spring/config/import", "first");
    put("wo/port", "1");
    const pid_t pid = start("render wb wo --to w.json");
    WAIT_UNTIL(access("w.json", F_OK) == 0);
    put("wo/spring/config/import", "second");
    WAIT_UNTIL(has("log", "replaces an earlier spring.config.import"));
    assert_false(has("w.json", "second"));
    put("wo/spring/config/import", "first,second");
    WAIT_UNTIL(has("w.json", "first,second"));
    stop(pid, SIGTERM, 0);
}

TEST(a_mount_of_the_folder_above_follows_sync)
{
    run(0, "mount the directory above", TIERKV "sync --help");
    run(0, "", "mkdir above box; unshare -rm mount --bind above box || touch no-mounts");
    if (access("no-mounts", F_OK) == 0) {
        skip();
    }
    whole_file_write_text("mounted",
                          WITH_T "mount --bind above box\n"
                                 "for i in 1 2 3; do t put u/a $i; t sync u $PWD/above/live; done\n"
                                 "mount -t tmpfs none above; test $(cat box/live/a) = 3");
    run(0, "", "unshare -rm sh -e mounted");
}

TEST(distant_lines_stay_out_of_a_pipe)
{
    put("x/f", "password\n0\n1\n2\n3\n4\n");
    run(0, "",
        WITH_T "mkdir x; printf 'password\\n0\\n1\\n2\\nthree\\n4\\n' >x/f\n"
               "test $(t diff x --into x | grep -c password) = 0\n"
               "t diff x --into x --context 4 | grep -c password\n"
               "test $(t diff x --into x --context 0 | wc -l) = 5\n"
               "t import x --into x --dry-run --context 1 >shown");
    assert_true(has("shown", "      2\n    - 3\n    + three\n      4\n"));
    assert_false(has("shown", "password"));
    run(2, "from 0 on", TIERKV "diff x --into x --context -1");
}

static size_t hosts_count(size_t node)
{
    char url[128];
    snprintf(url, sizeof(url), "http://%s/watchers?prefix=w/", cluster_address(cluster, node));
    struct process_result result =
        process_run_list(WAIT_MS_MAX, "/usr/bin/env", "curl", "-s", url, NULL);
    size_t n = 0;
    for (const char *at = result.output; (at = strstr(at, "\"delivery\"")) != NULL; at++) {
        n++;
    }
    process_result_free(&result);
    return n;
}

/* By chance, all hosts choose the same node once in a billion runs. */
TEST(hosts_spread_over_the_nodes)
{
    put("w/a", "1");
    pid_t hosts[HOSTS_N];
    for (size_t i = 0; i < HOSTS_N; i++) {
        char arguments[64];
        snprintf(arguments, sizeof(arguments), "render w --to w%zu.env --instance w%zu", i, i);
        hosts[i] = start(arguments);
    }
    WAIT_UNTIL(hosts_count(0) + hosts_count(1) + hosts_count(2) >= HOSTS_N);
    const bool is_spread =
        hosts_count(0) < HOSTS_N && hosts_count(1) < HOSTS_N && hosts_count(2) < HOSTS_N;
    for (size_t i = 0; i < HOSTS_N; i++) {
        stop(hosts[i], SIGTERM, 0);
    }
    assert_true(is_spread);
}

TEST(a_follower_leaves_a_hanging_node)
{
    const size_t leader = cluster_wait_leader(cluster), hanging = (leader + 1) % 3;
    setenv("HANGING", cluster_address(cluster, hanging), 1);
    setenv("WELL", cluster_address(cluster, leader), 1);
    run(0, "", TIERKV "put h/a zero; " TIERKV "sync h h; " TIERKV "put h/a one");
    const pid_t pid = start("sync h h -t 3s --no-spread -e $HANGING,$WELL");
    WAIT_UNTIL(has("h/a", "one"));
    cluster_node_signal(cluster, hanging, SIGSTOP);
    run(0, "", TIERKV "-e $WELL put h/a two");
    WAIT_UNTIL(has("h/a", "two"));
    stop(pid, SIGTERM, 0);
    cluster_node_signal(cluster, hanging, SIGCONT);
}

TEST(passing_trouble_of_check_or_cache_holds_nothing_up)
{
    put("p/a", "1");
    run(0, "A=1", TIERKV "render p --to p.env --cache none/cache; cat p.env");
    put("p/a", "2");
    const pid_t pid =
        start("render p --to p.env --check 'test -e tried <$TIERKV_CANDIDATE || ! touch tried'");
    WAIT_UNTIL(has("p.env", "A=2"));
    stop(pid, SIGTERM, 0);
}

TEST(the_cache_serves_without_a_cluster_and_never_leads_back)
{
    put("c/a", "first");
    run(0, "600", TIERKV "sync c c --cache cache; cp cache early; stat -c %a cache");
    put("c/a", "good\xff");
    run(0, "", TIERKV "sync c c --cache cache");
    put("c/a", "bad");
    run(1, "--check failed", TIERKV "sync c c --cache cache --check false");
    run(0, "first", TIERKV "exec c --follow --cache early --check 'test $A != bad' -- printenv A");
    run(0, "is no cache", "echo mine >own; " TIERKV "exec c --cache own -- grep mine own");
    /* Beside this cache every node seems to lag. */
    run(0, "older than the delivered",
        "sed 's/\"revision\":/&999/' cache >ahead; " TIERKV "sync c c2 --cache ahead");
    expect("c2/a", "good\xff");

    cluster_kill(cluster);
    run(0, "warning: using revision", TIERKV "-t 100ms exec c --cache cache -- printenv A >a");
    expect("a", "good\xff\n");
    run(3, "older than the delivered", TIERKV "-t 100ms sync c c --cache early");
    run(3, "other prefixes", TIERKV "-t 100ms sync other c --cache cache");
    run(3, "damaged", "head -c 70 cache >cut; " TIERKV "-t 100ms sync c c --cache cut");
    expect("c/a", "good\xff");

    cluster_end();
    cluster_begin(1);
    put("c/a", "new cluster");
    run(0, "new cluster", TIERKV "sync c c --cache cache; cat c/a");
}

TEST(a_follower_goes_on_after_a_restore)
{
    put("b/a", "saved");
    run(0, "", TIERKV "backup saved");
    put("b/a", "lost");
    const pid_t pid = start("sync b b");
    WAIT_UNTIL(has("b/a", "lost"));
    cluster_node_kill(cluster, 0);
    temp_folder_remove(cluster_directory(cluster, 0));
    cluster_node_flag(cluster, 0, "--restore=saved");
    const pid_t early = start("exec b -- true"); /* Before any node listens */
    cluster_node_run(cluster, 0);
    assert_int_equal(process_wait(early, WAIT_MS_MAX), 0);
    WAIT_UNTIL(has("b/a", "saved"));
    put("b/a", "later");
    WAIT_UNTIL(has("b/a", "later"));
    stop(pid, SIGTERM, 0);
}

TEST(a_follower_goes_on_when_the_history_has_dropped_its_revision)
{
    put("g/a", "old");
    const pid_t pid =
        start("sync g g --command-timeout 10m --reload 'until test -e go; do sleep 0.05; done'");
    WAIT_UNTIL(has("g/a", "old"));
    put("g/a", "new");
    cluster_node_stop(cluster, 0);
    cluster_node_flag(cluster, 0, "--history-bytes=0");
    cluster_node_run(cluster, 0);
    run(4, "410", TIERKV "watch g/a --after $(awk '{ print $2 }' .tierkv-stamp.g~)");
    whole_file_write_text("go", "");
    WAIT_UNTIL(has("g/a", "new"));
    stop(pid, SIGTERM, 0);
}

TEST(read_and_watch_suffice_and_a_refusal_bars_the_cache)
{
    run(0, "",
        "t() { " TIERKV "\"$@\"; }; t role add web; t role grant web read,watch --prefix c/\n"
        "t user add web --no-password --role web; echo " TOKEN
        " | t user token web --secret-stdin\n"
        "t user add boss --no-password; t user token boss >boss; t user grant boss root");
    const pid_t pid = start("sync c web --cache web.cache --token " TOKEN);
    WAIT_UNTIL(has("web/a", "new cluster"));
    json_t *cache = json_load_file("web.cache", 0, NULL);
    assert_non_null(cache);
    run(0, json_string_value(json_object_get(cache, "cluster_id")),
        TIERKV "--token-file boss status | grep cluster_id");
    json_decref(cache);
    run(0, "", TIERKV "--token-file boss put c/a secret");
    WAIT_UNTIL(has("web/a", "secret"));
    run(0, "", TIERKV "--token-file boss user revoke web web");
    assert_int_equal(process_wait(pid, WAIT_MS_MAX), 4);
    run(4, "403", TIERKV "exec c --cache web.cache --token " TOKEN " -- true");
    run(4, "401", TIERKV "exec c --cache web.cache -- true");
    assert_int_not_equal(access("web.cache", F_OK), 0);
}
