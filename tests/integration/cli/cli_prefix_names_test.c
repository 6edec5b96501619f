/* Commands that delete, erase, undo or grant do not take half a name for a prefix. */
#include "lib/cluster.h"
#include "lib/process.h"
#include "lib/test.h"

#include <stdlib.h>
#include <unistd.h>

/* `t` runs tierkv. `refused` runs it too, and expects the refusal of a prefix. */
static const char prelude[] =
    "t() { \"$0\" -t 60s \"$@\"; };"
    "refused() { t \"$@\" 2>said && exit 1; test $? = 2; grep 'also matches longer names' said; };"
    "eval \"$1\"";

static struct cluster *cluster;

static void expect(const char *script)
{
    struct process_result result =
        process_run_list(300000, "/bin/bash", "-ec", prelude, TIERKV_PATH, script, NULL);
    if (result.status != 0) {
        fail_msg("%s: status %d: %s%s", script, result.status, result.output, result.errors);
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

TEST(half_a_name_changes_nothing)
{
    expect(
        "t put shop/a 1; good=$(t put shopping/a 1 | cut -d' ' -f2); t put shopping/a 2\n"
        "refused del --prefix shop | grep -e --force; grep \"prefix 'shop/'\" said\n"
        "refused erase --prefix shop; refused rollback --prefix shop $good\n"
        "refused rollback --prefix shop $good --dry-run\n"
        "t del --prefix shop/; test $(t get shopping/a) = 2\n"
        "t rollback --prefix shop $good --force; test $(t get shopping/a) = 1\n"
        "t del --prefix shop --force; t erase --prefix shop --force; test -z \"$(t list shop)\"");
}

TEST(the_advice_fits_present_and_deleted_keys)
{
    expect("t put mall/db.password 1; t put mall/db:port 1; t del mall/db.password\n"
           "for command in del erase 'role add mall read' 'revert --since 1h'; do\n"
           "  refused $command --prefix mall/db\n"
           "  test \"$(grep -o \"'.*'\" said | xargs)\" = 'mall/db. mall/db:'\n"
           "done\n"
           "t export mall/db --format env 2>&1 | grep \"prefix 'mall/db:'\"");
}

TEST(a_delete_counts_and_an_erasure_fails_only_without_any_such_key)
{
    expect("t put leak/db.password 1; t del --prefix leak/db/ 2>&1 | grep 'deleted 0 keys'\n"
           "t del --prefix leak/db. 2>&1 | grep 'deleted 1 key$'\n"
           "for again in 1 2; do t erase --prefix leak/db. --wait; t erase leak/db.password; done\n"
           "for typo in leak/db '--prefix leak/db/ --wait'; do\n"
           "  t erase $typo && exit 1; test $? = 1\n"
           "done");
}

TEST(digits_and_letters_of_any_script_are_parts_of_a_name)
{
    expect("for prefix in v1 caf\xc3\xa9 \xe5\xba\x97 'my '; do refused del --prefix \"$prefix\"; "
           "done\n"
           "for prefix in a/ a: a. a- a_; do t del --prefix $prefix; done");
}

TEST(half_a_name_is_granted_only_by_force_and_revoked_without)
{
    expect("refused role add app read --prefix app/ --prefix shop; t role add app\n"
           "refused role grant app read --prefix shop\n"
           "refused role grant app read --service-prefix db | grep -e '--service instead'\n"
           "t role grant app read --prefix shop --force; t role show app | grep 'prefix shop$'\n"
           "t role revoke app --prefix shop; test -z \"$(t role show app | grep shop)\"\n"
           "t role grant app read --prefix '' --service-prefix db- --from a --to b");
}

TEST(keys_that_a_proxy_might_clean_keep_their_names)
{
    expect("for key in /p/a p//a p/a/ p/./a p/b/../a . ..; do\n"
           "  t put $key $key; test \"$(t get $key)\" = $key; t history $key; t lock $key.l true\n"
           "  t list $key --keys | grep -Fx $key; t del $key; t erase $key\n"
           "done");
}

TEST(imports_and_exports_do_not_delete_by_half_a_name)
{
    expect("t put web/a 1; t export web >half.json; t export web/ >whole.json; t put webmail/a 1\n"
           "refused import half.json --delete | grep 'tierkv export'; grep \"'web/'\" said\n"
           "refused import --from-etcd http://$TIERKV_ENDPOINTS --prefix web --delete\n"
           "refused import --from-consul http://$TIERKV_ENDPOINTS --prefix web --delete\n"
           "refused export web --to-etcd http://$TIERKV_ENDPOINTS --delete\n"
           "t import half.json; t import whole.json --delete; t get webmail/a\n"
           "t import half.json --delete --force; test -z \"$(t list webmail/)\"");
}
