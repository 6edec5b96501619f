/* What keeps a wrong file from a host: partial rights, a secret in a public file, a check,
 * and a failed reload. Each test has a node of its own. */
#include "lib/cluster.h"
#include "lib/process.h"
#include "lib/temp_folder.h"
#include "lib/test.h"
#include "lib/wait.h"
#include "lib/whole_file.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* `fails CODE ARGUMENT...` runs tierkv, and demands this exit code. */
#define PRELUDE                                                                                    \
    "t() { \"$0\" -t 60s \"$@\"; }\n"                                                              \
    "fails() { wanted=$1; shift; code=0; t \"$@\" || code=$?; test $code = $wanted; }\n"           \
    "exec 2>&1\n"

static struct cluster *cluster;

static void run(const char *said, const char *script)
{
    char text[4096];
    snprintf(text, sizeof(text), "%s%s", PRELUDE, script);
    struct process_result result =
        process_run_list(WAIT_MS_MAX, "/bin/sh", "-ec", text, TIERKV_PATH, NULL);
    if (result.status != 0 || strstr(result.output, said) == NULL) {
        fail_msg("%s: status %d, without \"%s\": %s", script, result.status, said, result.output);
    }
    process_result_free(&result);
}

static int set_up(void **state)
{
    temp_folder_make(temp_folder);
    cluster = cluster_start(1, (const char *[]){NULL});
    setenv("TIERKV_ENDPOINTS", cluster_endpoints(cluster), 1);
    return chdir(temp_folder);
}

static int tear_down(void **state)
{
    cluster_stop(cluster);
    temp_folder_remove(temp_folder);
    return 0;
}

TEST_WITH(a_right_on_a_part_of_the_prefix_is_refused, set_up, tear_down)
{
    run("", "t put shop/http/port 80; t put shop/auth on; t render shop --to app.yaml\n"
            "t role add part read --prefix shop/http/; t role add range read --from s --to t\n"
            "for name in part range; do t user add $name --no-password --role $name\n"
            "  t user token $name >$name.token; done\n"
            "t user add admin --no-password; t user token admin >admin.token\n"
            "t user grant admin root");
    run("role grant ROLE read --prefix 'shop/'",
        "export TIERKV_TOKEN_FILE=part.token; fails 4 render shop --to app.yaml\n"
        "grep auth app.yaml; fails 4 sync shop tree; fails 4 exec shop -- true\n"
        "fails 4 export shop/; fails 4 export shop --format yaml; fails 4 export shop --to out\n"
        "test ! -e out");
    run("port: 80", "export TIERKV_TOKEN_FILE=part.token; t render shop/http --to part.yaml\n"
                    "t export shop/http --format yaml");
    run("auth", "export TIERKV_TOKEN_FILE=range.token; t render shop --to all.yaml; cat all.yaml");
}

TEST_WITH(a_secret_reaches_a_public_file_only_with_a_mode, set_up, tear_down)
{
    run("", "t put shop/port 80; t put shop/db/password old; t rule set shop/db/ --secret\n"
            "t sync shop tree --mode 644; t render shop --to own.yaml --cache cache\n"
            "install -m 644 /dev/null app.yaml");
    run("such as shop/db/password. Add --mode",
        "fails 1 render shop --to app.yaml; test ! -s app.yaml");
    run("80", "echo {{port}} >in; t render shop --template in --to app.yaml; cat app.yaml\n"
              "echo {{db/password}} >in; fails 1 render shop --template in --to app.yaml");
    run("", "t put shop/db/password new; fails 1 sync shop tree; grep old tree/db/password\n"
            "chmod 640 tree/db/password; t sync shop tree; grep new tree/db/password\n"
            "t render shop --to app.yaml --mode 644; grep new app.yaml");
    cluster_kill(cluster);
    run("Add --mode", "install -m 644 /dev/null late.yaml\n"
                      "fails 1 -t 100ms render shop --to late.yaml --cache cache");
}

TEST_WITH(only_the_exit_code_of_a_check_counts, set_up, tear_down)
{
    run("", "t put web/a old; t render web --to a.yaml; t sync web tree; t put web/a new");
    /* The old files are read during the check, as by a running application. */
    run("", "t render web --to a.yaml --check 'cat a.yaml; test -s $TIERKV_CANDIDATE' 2>said\n"
            "t sync web tree --check 'cat tree/a; test -s $TIERKV_CANDIDATE/a' 2>>said\n"
            "test ! -s said; grep new a.yaml; grep new tree/a");
    run("warning: --check does not name $TIERKV_CANDIDATE",
        "t put web/a last; t render web --to a.yaml --check 'grep new a.yaml'");
}

TEST_WITH(a_hook_without_credentials_is_told_of_the_token_file, set_up, tear_down)
{
    run("set TIERKV_TOKEN_FILE",
        "t put web/a 1; t user add admin --no-password; t user token admin >token\n"
        "t user grant admin root; export TIERKV_TOKEN=$(cat token)\n"
        "fails 6 render web --to a.env --reload \"$0 get web/a\"\n"
        "unset TIERKV_TOKEN; export TIERKV_TOKEN_FILE=token\n"
        "t render web --to a.env --reload \"$0 get web/a\"");
}

/* Two hosts, of render and of sync, each with an application that is up while HOST.runs exists. It
 * refuses the value "bad", and dies of "deadly". `both CODE VALUE` runs both hosts once, and demands
 * this exit code, and this value in their files and caches. */
static void hosts_make(void)
{
    whole_file_write_text("reload", "cat $2 >>$1.log; test -e $1.runs || exit ${DOWN:-7}\n"
                                    "if grep -q deadly $2; then rm $1.runs; exit 1; fi\n"
                                    "! grep -q bad $2\n");
    whole_file_write_text(
        "hosts", "both() {\n"
                 "  fails $1 render web --to a.env --cache a.cache --reload 'sh reload a a.env'\n"
                 "  fails $1 sync web b --cache b.cache --reload 'sh reload b b/v'\n"
                 "  for file in a.env a.cache b/v b.cache; do grep -q $2 $file; done\n"
                 "}\n");
    run("", ". ./hosts; touch a.runs b.runs; t put web/v good; both 0 good");
}

TEST_WITH(a_refused_change_leaves_the_old_files, set_up, tear_down)
{
    hosts_make();
    run("V=good\nV=bad\nV=good\ngoodbadgood",
        ". ./hosts; t put web/v bad; both 6 good; cat a.log b.log");
    /* The application may be stopped at the next attempt. It must still be able to start. */
    run("", ". ./hosts; rm ?.runs; both 6 good; both 6 good");
    run("", ". ./hosts; touch a.runs b.runs; t put web/v mended; both 0 mended");
    run("V=mine", "echo V=mine >own.env; t put web/v bad\n"
                  "fails 6 render web --to own.env --reload 'sh reload a own.env'; cat own.env");
}

TEST_WITH(a_deadly_change_leaves_the_old_files_until_the_next_change, set_up, tear_down)
{
    hosts_make();
    run("", ". ./hosts; t put web/v deadly; both 6 good; t put other 1; both 6 good");
    run("", ". ./hosts; t put web/v next; both 6 next; touch a.runs b.runs; both 0 next");
}

TEST_WITH(an_application_that_was_down_gets_the_new_files, set_up, tear_down)
{
    hosts_make();
    run("", ". ./hosts; rm ?.runs; for v in second third; do t put web/v $v; both 6 $v; done");
    /* It has started with files whose reload is still owed. Those come back, too. */
    run("", ". ./hosts; touch a.runs b.runs; t put web/v bad; both 6 third");
    run("keeps the change", "t put web/v last; fails 6 render web --to a.env --reload false\n"
                            "grep last a.env");
}

static bool has(const char *path, const char *part)
{
    char *text = whole_file_read(path, NULL);
    const bool found = strstr(text, part) != NULL;
    free(text);
    return found;
}

static pid_t follower_start(void)
{
    run("", "t put web/v first");
    const pid_t pid =
        process_start((const char *[]){TIERKV_PATH, "render", "web", "--to=a.env", "--follow",
                                       "--reload=sh reload a a.env", NULL},
                      "log");
    WAIT_UNTIL(has("log", "revision"));
    return pid;
}

static void follower_stop(pid_t pid)
{
    assert_int_equal(kill(pid, SIGTERM), 0);
    assert_int_equal(process_wait(pid, WAIT_MS_MAX), 0);
}

TEST_WITH(a_follower_does_not_repeat_a_deadly_change, set_up, tear_down)
{
    hosts_make();
    const pid_t pid = follower_start();
    run("", "t put web/v deadly");
    WAIT_UNTIL(has("log", "is put back"));
    whole_file_write_text("a.runs", "");
    WAIT_UNTIL(has("log", "the old state stays"));
    run("", "grep first a.env; test $(grep -c deadly a.log) = 1");
    run("", "t put web/v next --wait; grep next a.env");
    follower_stop(pid);
}

TEST_WITH(a_follower_lets_an_application_return_if_its_reload_fails_alike, set_up, tear_down)
{
    hosts_make();
    /* A supervisor has restarted the application by the second reload that finds it dead. */
    run("", "cp reload plain; cat >reload <<'END'\n"
            "test -e a.runs || test -e stopped || { rm missed && touch a.runs; } || touch missed\n"
            "DOWN=1 sh plain $@\n"
            "END");
    const pid_t pid = follower_start();
    run("", "t put web/v deadly");
    WAIT_UNTIL(has("log", "is put back") || has("log", "keeps the change"));
    assert_false(has("log", "keeps the change"));
    run("", "t put web/v next");
    WAIT_UNTIL(has("a.env", "next") && has(".tierkv-stamp.a.env~", "done"));
    run("", "touch stopped; rm a.runs; t put web/v last");
    WAIT_UNTIL(has("log", "keeps the change"));
    assert_true(has("a.env", "last"));
    follower_stop(pid);
}

TEST_WITH(a_revoked_lease_is_named_as_the_end_of_a_rollout, set_up, tear_down)
{
    run("its lease was revoked",
        "t put web/v old; lease=$(t lease grant 1h | awk '{ print $NF }')\n"
        "t put .rollout/web/ '{\"steps\":[]}' --lease $lease; t lease end $lease\n"
        "fails 1 rollout status web");
}
