/* tierkv refuses each option that its command would ignore, before it asks a server. */
#include "lib/process.h"
#include "lib/test.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define WORDS_MAX 16

/* Runs tierkv with these space-separated arguments. Its only endpoint is malformed, so that a command
 * line that passes the checks fails there, and reaches no server. */
static void error_expect(const char *line, const char *wanted)
{
    const char *arguments[WORDS_MAX] = {TIERKV_PATH, "--endpoints=:"};
    char *words = strdup(line), *rest = words;
    struct process_result result;

    for (size_t n = 2; rest != NULL; n++) {
        assert_true(n + 1 < WORDS_MAX);
        arguments[n] = strsep(&rest, " ");
    }
    process_run(arguments, NULL, 0, 60000, &result);
    if (result.status != 2 || strstr(result.errors, wanted) == NULL) {
        fail_msg("tierkv %s: status %d: %s", line, result.status, result.errors);
    }
    process_result_free(&result);
    free(words);
}

static void acceptance_expect(const char *line)
{
    error_expect(line, "--endpoints must be");
}

TEST(an_option_of_another_command_is_refused_before_and_after_the_command)
{
    static const char *const cases[][3] = {{"put k v", "--level=stale", "put takes no --level"},
                                           {"put k v", "--stale", "put takes no --stale"},
                                           {"put k v", "--before=9", "put takes no --before"},
                                           {"put k v", "-f", "put takes no --force"},
                                           {"list", "--limit=3", "list takes no --limit"},
                                           {"get k", "--note=why", "get takes no --note"},
                                           {"status", "--node=n1", "status takes no --node"},
                                           {"export", "--keys", "export takes no --keys"},
                                           {"export", "--context=3", "export takes no --context"},
                                           {"del k", "--cache=file", "del takes no --cache"}};
    char line[80];

    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        snprintf(line, sizeof(line), "%s %s", cases[i][0], cases[i][1]);
        error_expect(line, cases[i][2]);
        snprintf(line, sizeof(line), "%s %s", cases[i][1], cases[i][0]);
        error_expect(line, cases[i][2]);
    }
}

TEST(get_with_a_prefix_suggests_list)
{
    error_expect("get --prefix app/", "use tierkv list PREFIX");
    error_expect("get app/ --prefix", "use tierkv list PREFIX");
}

TEST(an_option_that_needs_another_one_is_refused_without_it)
{
    static const char *const cases[][3] = {
        {"del k --force", "--prefix", "del takes --force only with --prefix;"},
        {"backup f --include-transient", "--revision=1", "backup takes --include-transient only"},
        {"import f --need-write", "--dry-run", "import takes --need-write only with --dry-run"},
        {"rollback k 1 --context=1", "--dry-run", "rollback takes --context only"},
        {"put k v --step-timeout=1s", "--wait", "only with --rollout or --wait;"},
        {"export --no-raise", "--to-etcd=url", "export takes --no-raise only with --to-etcd"},
        {"export --dry-run", "--to-etcd=url", "export takes --dry-run only with --to-etcd"},
        {"sync p d --settle=1s", "--follow", "sync takes --settle only with --follow"},
        {"render p --instance=a", "--follow", "render takes --instance only"},
        {"sync p d --command-timeout=1s", "--reload=true", "sync takes --command-timeout only"},
        {"render p --candidate-beside", "--check=true", "render takes --candidate-beside only"},
        {"exec p --no-spread", "--follow", "exec takes --no-spread only"},
        {"exec p --follow --min-uptime=1s", "--cache=f", "--min-uptime only with --cache"}};
    char line[80];

    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        error_expect(cases[i][0], cases[i][2]);
        snprintf(line, sizeof(line), "%s %s", cases[i][0], cases[i][1]);
        acceptance_expect(line);
    }
}

TEST(an_option_is_refused_in_a_mode_that_ignores_it)
{
    error_expect("get k --stale --level=consistent", "get --level takes no --stale");
    error_expect("list --keys --long", "list --long takes no --keys");
    error_expect("watch k --initial --after=3", "watch --initial takes no --after");
    error_expect("history --prefix k --show-secrets", "history --prefix takes no --show-secrets");
    error_expect("backup f --check --history", "backup --check takes no --history");
    error_expect("import --abort --delete", "import --abort takes no --delete");
    error_expect("import --from-etcd=url --into=a", "import --from-etcd takes no --into");
    error_expect("export --to-etcd=url --stale", "export --to-etcd takes no --stale");
}

TEST(an_option_is_refused_by_an_action_that_ignores_it)
{
    error_expect("members --force", "members takes no --force");
    error_expect("members promote n1 -f", "members promote takes no --force");
    acceptance_expect("members remove n1 -f");
    error_expect("rollout abort p --force", "rollout abort takes no --force");
    error_expect("rollout status p --note=why", "rollout status takes no --note");
    acceptance_expect("rollout promote p --force --note=why");
    error_expect("certificates revoke a --days=1", "certificates revoke takes no --days");
}

TEST(options_for_the_connection_and_the_output_suit_every_command)
{
    acceptance_expect("--timeout=1s --token=t --json backup f --check");
    acceptance_expect("import --abort --timeout=1s --token=t -o json");
}

TEST(an_option_before_the_command_must_have_the_same_form_as_after_it)
{
    acceptance_expect("--ttl=1s lock k");
    error_expect("--prefix import f", "--prefix must stand after import");
    error_expect("--rollout=1 sync p d --follow", "--rollout must stand after sync");
}

TEST(only_a_unique_abbreviation_is_accepted)
{
    acceptance_expect("get k --lev=stale");
    acceptance_expect("--dry import f");
    error_expect("get k --l=stale", "ambiguous");
}
