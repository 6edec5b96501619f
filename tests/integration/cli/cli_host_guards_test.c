/* What keeps a wrong file from a host: partial rights, a secret in a public file, a check that does
 * not read the candidate, and a failed reload. Each test has a node of its own. */
#include "lib/cluster.h"
#include "lib/process.h"
#include "lib/temp_folder.h"
#include "lib/test.h"
#include "lib/wait.h"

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

TEST_WITH(a_check_must_open_the_candidate, set_up, tear_down)
{
    run("", "t put web/sub/a good; t render web --to a.yaml; t sync web tree; t put web/sub/a new");
    run("--check has not opened $TIERKV_CANDIDATE",
        "fails 1 render web --to a.yaml --check 'grep good a.yaml'\n"
        "fails 1 render web --to a.yaml --check 'grep good a.yaml' --candidate-beside\n"
        "fails 1 sync web tree --check 'grep good tree/sub/a'\n"
        "grep good a.yaml; grep good tree/sub/a");
    run("", "t render web --to a.yaml --check 'grep new $TIERKV_CANDIDATE' --candidate-beside\n"
            "t sync web tree --check 'grep new $TIERKV_CANDIDATE/sub/a'");
    run("", "t put web/sub/b more; t sync web tree --check 'test -s $TIERKV_CANDIDATE/sub/b'");
}

TEST_WITH(a_failed_reload_puts_back_the_files_and_the_cache, set_up, tear_down)
{
    run("",
        "echo 'cat $1 >>$2; test -e runs && ! grep bad $1' >reload; touch runs\n"
        "cat >hosts <<'END'\n"
        "file() { $1 $2 render web --to a.env --cache a.cache --reload 'sh reload a.env a.log'; }\n"
        "tree() { $1 $2 sync web tree --reload 'sh reload tree/a tree.log'; }\n"
        "END\n"
        ". ./hosts; t put web/a good; file t; tree t; t put web/a bad");
    run("A=good\nA=bad\nA=good\ngoodbadgood",
        ". ./hosts; file fails 6; tree fails 6; grep good a.env; grep good tree/a\n"
        "grep good a.cache; cat a.log tree.log");
    /* A stopped application takes neither file, and the good one still counts in the next run. */
    run("", ". ./hosts; rm runs; for i in 1 2; do file fails 6; tree fails 6; done\n"
            "grep good a.env; grep good tree/a");
    run("", ". ./hosts; touch runs; t put web/a mended; file t; tree t; grep mended tree/a");
    /* A file that was never taken does not come back. */
    run("A=last", "for value in first last; do t put web/a $value\n"
                  "  fails 6 render web --to new.env --reload false; done; cat new.env");
}
