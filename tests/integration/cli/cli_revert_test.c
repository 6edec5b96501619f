/* tierkv revert, and what it shares with tierkv rollback. Each case is a shell script. */
#include "lib/cluster.h"
#include "lib/process.h"
#include "lib/test.h"
#include "unit/client/library/stub.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* `t` runs tierkv. `ends CODE …` runs it too, expects that exit code, and keeps what it says in the
 * file `said`. `revision …` prints the revision of a write. `has PREFIX TEXT` compares a list. */
static const char prelude[] =
    "t() { \"$0\" -t 60s \"$@\"; };"
    "ends() { local code=0; t \"${@:2}\" >said 2>&1 || code=$?; cat said; test $code = $1; };"
    "revision() { t \"$@\" | grep -o '[0-9]*$'; };"
    "has() { test \"$(t list \"$1\" | xargs)\" = \"$2\"; };"
    "set -x; eval \"$1\"";

static struct cluster *cluster;

static void expect(const char *script)
{
    struct process_result result =
        process_run_list(300000, "/bin/bash", "-ec", prelude, TIERKV_PATH, script, NULL);
    if (result.status != 0) {
        fail_msg("status %d: %s%s", result.status, result.output, result.errors);
    }
    process_result_free(&result);
}

static int start(void **state)
{
    cluster = cluster_start(1, NULL);
    assert_int_equal(chdir(cluster_folder(cluster)), 0);
    return setenv("TIERKV_ENDPOINTS", cluster_endpoints(cluster), 1);
}

static int stop(void **state)
{
    cluster_stop(cluster);
    return 0;
}

TEST_GROUP(start, stop)

TEST(one_revision_is_taken_back_with_its_flags)
{
    expect("printf 'z: \"1\"\\ngone: 2\\n' >good.yaml; t import good.yaml --into one/\n"
           "printf 'new: 3\\nz: 1\\n' >bad.yaml\n"
           "bad=$(revision import bad.yaml --into one/ --delete); last=$(revision put other 1)\n"
           "ends 0 revert $bad --by ann --note oops; grep \"3 keys, revision $((last + 1))\" said\n"
           "t export one/ --format yaml | diff - good.yaml; t get other\n"
           "t history one/z | grep 'ann.*oops'\n"
           "ends 0 revert $bad; grep -x '0 keys' said");
}

TEST(a_key_that_somebody_else_has_written_stays_and_is_named)
{
    expect("for key in a b c; do good=$(revision put job/$key good); done\n"
           "for key in a b c; do t put job/$key bad --by job; done\n"
           "t put job/b edited; t put job/d edited\n"
           "line=\"revert --prefix job/ --since $good --author job\"\n"
           "ends 1 $line --dry-run; grep '^+ job/a.good' said; grep 'stays: job/b' said\n"
           "has job/ 'job/a bad job/b edited job/c bad job/d edited'\n"
           "ends 1 $line --json; grep '\"keys\":2,.*\"stayed\":1}' said; grep 'stays: job/b' said\n"
           "has job/ 'job/a good job/b edited job/c good job/d edited'\n"
           "ends 1 $line --json; grep '\"keys\":0,.*\"stayed\":1}' said");
}

TEST(a_choice_that_matches_no_change_is_no_success)
{
    expect("good=$(revision put typo/a good); bad=$(revision put typo/a bad --by job)\n"
           "for mode in '' --dry-run --in-steps; do\n"
           "  ends 1 revert --prefix typo/ --since $good --author jbo $mode\n"
           "  grep 'found no change' said\n"
           "  ends 1 revert --prefix tpyo/ --since $good $mode; grep 'found no change' said\n"
           "  ends 1 revert --prefix typo/ --since $bad $mode; grep 'found no change' said\n"
           "  ends 1 revert $bad --prefix tpyo/ $mode; grep 'found no change' said\n"
           "done\n"
           "has typo/ 'typo/a bad'; t put typo/new 1 --by job\n"
           "for mode in '' '' --dry-run --in-steps; do\n"
           "  ends 0 revert --prefix typo/ --since $good --author job $mode\n"
           "  ends 0 revert --prefix typo/ --since $good $mode\n"
           "done\n"
           "has typo/ 'typo/a good'");
}

TEST(a_rollback_of_an_unknown_prefix_is_no_success)
{
    expect("empty=$(revision put elsewhere 1); good=$(revision put known/a 1)\n"
           "for mode in '' --dry-run --in-steps; do\n"
           "  ends 1 rollback --prefix /known/ $good $mode; grep 'begins with \"/known/\"' said\n"
           "  ends 0 rollback --prefix known/ $good $mode\n"
           "done\n"
           "for _ in 1 2; do ends 0 rollback --prefix known/ $empty; has known/ ''; done");
}

TEST(a_dry_run_keeps_its_lines_whole_and_ends_with_totals)
{
    expect("fill() { seq -f K%g=$1 $2 >sum.env; revision import sum.env --into sum/ --by $1; }\n"
           "good=$(fill good 900); fill job 1000; t put sum/K1 x --by ann\n"
           "t del sum/K500 --by bob; t put sum/K899 x --by ann\n"
           "ends 1 revert --prefix sum/ --since $good --author job --dry-run >/dev/null\n"
           "test $(grep -cvE '^([-+] sum/K[0-9]+.(good|job)|tierkv: .*|[+]+ /.*)$' said) = 0\n"
           "grep -E 'stays: sum/K1 was written by ann at 2[^ ]*, revision [0-9]+$' said\n"
           "grep 'stays: sum/K500 was deleted by bob at 2' said\n"
           "tail -n 1 said | grep '897 puts, 100 deletes, 3 keys stay$'\n"
           "ends 0 rollback --prefix sum/ $good --dry-run >/dev/null\n"
           "tail -n 1 said | grep '900 puts, 100 deletes, 0 keys stay$'");
}

TEST(the_history_takes_a_span)
{
    expect("first=$(revision put past/a 1); second=$(revision put past/a 2)\n"
           "last=$(revision put past/a 3)\n"
           "lists() { test \"$(t history \"${@:2}\" | grep -o '^[0-9]*' | xargs)\" = \"$1\"; }\n"
           "for what in past/a '--prefix past/'; do\n"
           "  lists \"$last $second\" $what --since $first\n"
           "  lists $second $what --since $first --until $second\n"
           "  lists $first $what --until $second --before $second\n"
           "  lists \"$last $second $first\" $what --since 1h --until 0s\n"
           "  ends 0 history $what --since $first --limit 1; grep -e \"--before $last\" said\n"
           "  ends 0 history $what --since $first --limit 2 --json\n"
           "  test $(grep -cE \"next|revision.:$first,\" said) = 0\n"
           "  ends 1 history $what --since $last; ends 1 history $what --until 0\n"
           "done");
}

TEST(the_history_counts_different_keys_for_each_author)
{
    expect("good=$(revision put count/old 1 --by earlier)\n"
           "for value in 1 2; do\n"
           "  seq -f K%g=$value 250 >count.env; t import count.env --into count/ --by job\n"
           "done\n"
           "curl -sf -X PUT -H 'tierkv-by: busy' -d 1 "
           "\"$TIERKV_ENDPOINTS/key/count/K1?ttl=[1001-2100]s\" >/dev/null\n"
           "t put count/K2 1\n"
           "counts() { t history --prefix count/ --count \"$@\" | awk 'NR > 1 { print $1, $2, $3 "
           "}' | xargs; }\n"
           "test \"$(counts --since $good)\" = 'job 250 500 - 1 1 busy 1 1100'\n"
           "test \"$(counts --author job)\" = 'job 250 500'\n"
           "test \"$(counts --until $((good + 1)))\" = 'job 250 250 earlier 1 1'\n"
           "ends 0 history --prefix count/ --count --json\n"
           "grep '\"by\":\"job\",\"keys\":250,\"changes\":500,\"revisions\":2,' said\n"
           "ends 1 history --prefix cuont/ --count; ends 2 history count/K1 --count");
}

TEST(until_and_prefix_bound_the_changes)
{
    expect("good=$(revision put span/a 1); t put span/a 2; t put spanner 2\n"
           "bad=$(revision put span/a 3); t put span/b 1\n"
           "ends 0 revert --prefix span/ --since $good --until $bad\n"
           "has span 'span/a 1 span/b 1 spanner 2'");
}

TEST(an_age_stands_for_a_revision)
{
    expect("t put age/a 1 --by job; t put age/b 1\n"
           "ends 0 revert --prefix age/ --since 1h --author job; grep '1h is before the first "
           "write' said\n"
           "has age/ 'age/b 1'");
}

TEST(more_than_one_revision_takes_needs_in_steps)
{
    expect("fill() { seq -f K%g=$1 5000 >many.env; revision import many.env --into many/ "
           "--in-steps; }\n"
           "good=$(fill good)\n"
           "for line in \"revert --prefix many/ --since $good\" \"rollback --prefix many/ $good\"; "
           "do\n"
           "  fill bad; ends 4 $line; grep -e --in-steps said\n"
           "  test $(t list many/ | grep -c bad) = 5000\n"
           "  test $(t $line --in-steps --dry-run | grep -c '^+.*good') = 5000\n"
           "  ends 0 $line --in-steps; grep '^5000 keys' said\n"
           "  test $(t list many/ | grep -c good) = 5000\n"
           "done");
}

TEST(a_dry_run_masks_secrets)
{
    expect(
        "t rule set vault/ --secret; t put vault/a hunter1; bad=$(revision put vault/a hunter2)\n"
        "ends 0 revert $bad --dry-run; grep '^+ vault/a.(secret)' said\n"
        "test $(grep -c hunter said) = 0\n"
        "ends 0 revert $bad --dry-run --show-secrets; grep '^+ vault/a.hunter1' said");
}

TEST(a_key_that_would_break_a_schema_stays_unless_forced)
{
    expect("printf 'a: 1\\n' >web.yaml; good=$(revision import web.yaml --into web/)\n"
           "printf 'a: 1\\nb: 2\\n' >web.yaml; bad=$(revision import web.yaml --into web/)\n"
           "echo '{\"required\":[\"b\"]}' >schema.json\n"
           "t rule set web/ --format yaml --schema schema.json\n"
           "ends 1 revert $bad; ends 1 rollback --prefix web/ $good; has web/ 'web/a 1 web/b 2'\n"
           "ends 0 revert $bad --force; has web/ 'web/a 1'");
}

TEST(an_unclear_command_line_changes_nothing)
{
    expect("bad=$(revision put line/a 1)\n"
           "ends 2 revert; ends 2 revert --prefix line/; ends 2 revert --since 1\n"
           "ends 2 revert $bad --prefix line/ --since 1; ends 2 revert $bad --author job\n"
           "ends 2 revert --prefix line --since 1; ends 2 revert --prefix '' --since 1\n"
           "ends 2 revert --prefix line/ --since 1 --author ''; ends 2 revert 10m\n"
           "ends 2 rollback line/a $bad --in-steps; ends 4 revert 99999999; has line/ 'line/a 1'");
}

/* Answers like a node that has no keys, and lacks the other routes. */
static void older_serve(void *context, const struct stub_request *request,
                        struct stub_answer *answer)
{
    if (strncmp(request->path, "/key?", strlen("/key?")) == 0) {
        *answer = (struct stub_answer){.status = 200, .body = "{\"revision\":1,\"keys\":[]}"};
    } else {
        *answer = (struct stub_answer){
            .status = 404, .body = "{\"error\":{\"code\":\"no_such_path\",\"message\":\"\"}}"};
    }
}

TEST(an_older_server_is_named_as_the_cause)
{
    struct stub *stub = stub_start(older_serve, NULL);
    assert_int_equal(setenv("older", stub_endpoint(stub), 1), 0);
    expect("for line in 'revert 1' 'revert --prefix a/ --since 1h' 'rollback a 1' "
           "'rollback --prefix a/ 1'; do\n"
           "  ends 4 -e $older $line; grep 'upgrade the cluster' said\n"
           "done");
    stub_stop(stub);
}

/* This case turns access control on, so it is the last. */
TEST(earlier_secrets_and_rights_hold)
{
    expect("t rule set team/keys/ --secret; t put team/keys/db old\n"
           "good=$(revision put team/port 1); t put team/keys/db new; bad=$(revision put team/port "
           "2)\n"
           "t role add writer read,write --prefix team/; t role add reader read --prefix team/\n"
           "for name in writer reader root; do\n"
           "  t user add $name --no-password; t user token $name >$name; t user grant $name $name\n"
           "done\n"
           "export TIERKV_TOKEN_FILE=reader\n"
           "ends 0 revert $bad --dry-run; grep warning said\n"
           "ends 4 revert $bad --dry-run --need-write; ends 4 revert $bad\n"
           "export TIERKV_TOKEN_FILE=writer\n"
           "ends 1 revert --prefix team/ --since $good; grep team/keys/db said\n"
           "has team/ 'team/keys/db new team/port 1'");
}
