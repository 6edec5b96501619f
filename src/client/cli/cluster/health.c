/* tierkv health: collects the state of all members (survey.h), evaluates it (health_report.h), and
 * prints the report. */
#include "base/when.h"
#include "client/cli/cluster/survey.h"
#include "client/cli/options.h"
#include "client/library/row.h"
#include "document/json/health_report.h"

#include <inttypes.h>
#include <poll.h>

#define ELECTION_LOOK_MS 250

static struct health_node node_of(const struct survey_node *node)
{
    const bool is_refused = node->error == TIERKV_REFUSED || node->error == TIERKV_TLS;
    return (struct health_node){
        .address = node->endpoint,
        .contact = node->error == 0 ? HEALTH_ANSWERED
                   : is_refused     ? HEALTH_REFUSED
                                    : HEALTH_SILENT,
        .error_text = node->error_text,
        .status = node->status,
        .metrics = node->metrics != NULL ? node->metrics : "",
        .is_ready = node->is_ready,
        .reason = node->reason,
        .cause = node->cause,
    };
}

/* Returns the report, or NULL if out of memory. */
static json_t *survey_judge(const struct survey *survey)
{
    struct health_node nodes[sizeof(survey->nodes) / sizeof(survey->nodes[0])];
    struct health_member members[SURVEY_MEMBERS_MAX];
    for (size_t i = 0; i < survey->n_nodes; i++) {
        nodes[i] = node_of(&survey->nodes[i]);
    }
    for (size_t i = 0; i < survey->n_members; i++) {
        const struct survey_member *member = &survey->members[i];
        members[i] = (struct health_member){member->row, &nodes[member->node - survey->nodes]};
    }
    const struct health_survey result = {
        .view = survey->view != NULL ? &nodes[survey->view - survey->nodes] : NULL,
        .members = members,
        .n_members = survey->n_members,
        .nodes = nodes,
        .n_nodes = survey->n_nodes,
        .is_relayed = survey->gateway != NULL,
    };
    return health_report_make(&result, cli_now_ms(CLOCK_REALTIME) / 1000);
}

static void histories_print(const json_t *members)
{
    for (size_t i = 0; i < json_array_size(members); i++) {
        const json_t *member = json_array_get(members, i);
        const json_t *history = json_object_get(member, "history");
        const uint64_t since_ms = row_number(history, "oldest_ms");
        char since[sizeof(struct when_text) + sizeof(" ()")] = "";
        if (row_number(history, "oldest") == 0) {
            continue;
        }
        if (since_ms != 0) {
            snprintf(since, sizeof(since), " (%s)", when_format(since_ms, WHEN_LOCAL).text);
        }
        printf("history of %s: from revision %" PRIu64 "%s%s\n", row_text(member, "id"),
               row_number(history, "oldest"), since,
               json_is_true(json_object_get(history, "copying")) ? ", still copying" : "");
    }
}

/* Prints each member's counts of repaired values, rebuilds, and damage found in its history.
 * Corruption that was repaired does not affect the health status, but it points to a disk that may
 * get worse. */
static void repairs_print(const json_t *members)
{
    for (size_t i = 0; i < json_array_size(members); i++) {
        const json_t *member = json_array_get(members, i);
        const json_t *damage = json_object_get(member, "damage");
        const uint64_t values = row_number(damage, "repaired_values"),
                       rebuilds = row_number(damage, "rebuilds"),
                       history = row_number(damage, "history_damages");
        if (values + rebuilds + history > 0) {
            printf("damage on %s so far: values repaired: %" PRIu64 ", rebuilds: %" PRIu64
                   ", found in the history: %" PRIu64 "\n",
                   row_text(member, "id"), values, rebuilds, history);
        }
    }
}

/* Names the members for which the cluster version waits, also before that is a finding. */
static void unreported_print(const json_t *members)
{
    bool has_any = false;
    for (size_t i = 0; i < json_array_size(members); i++) {
        const json_t *member = json_array_get(members, i);
        if (!row_says(member, "listed_version", "")) {
            printf(
                "the cluster version is not being raised: %s runs %s, but has only reported %s\n",
                row_text(member, "id"), row_text(member, "version"),
                row_text(member, "listed_version"));
            has_any = true;
        }
    }
    if (has_any) {
        puts("  " HEALTH_REPORT_RELEASE_ADVICE);
    }
}

static void report_print(const json_t *report)
{
    const uint64_t tolerance = row_number(report, "failure_tolerance");
    printf("%s: ", row_text(report, "status"));
    if (!json_is_true(json_object_get(report, "writes_safe"))) {
        puts("writes are not safe");
    } else if (tolerance == 0) {
        puts("writes are safe, but the next failure of a voter stops them");
    } else {
        printf("writes are safe, and survive %" PRIu64 " more %s\n", tolerance,
               tolerance == 1 ? "failure" : "failures");
    }
    printf("working voters: %" PRIu64 " of %" PRIu64 ", leader: %s\n",
           row_number(report, "voters_working"), row_number(report, "voters"),
           row_says(report, "leader", "") ? "none" : row_text(report, "leader"));
    histories_print(json_object_get(report, "members"));
    repairs_print(json_object_get(report, "members"));
    unreported_print(json_object_get(report, "members"));
    if (json_is_false(json_object_get(report, "auth_enabled"))) {
        puts("RBAC is off: every account on a node's machine may do everything\n"
             "  Add an administrator: tierkv user add NAME --role root. If there is one: "
             "tierkv auth enable");
    }
    const json_t *findings = json_object_get(report, "findings");
    for (size_t i = 0; i < json_array_size(findings); i++) {
        const json_t *finding = json_array_get(findings, i);
        const char *member = row_text(finding, "member");
        printf("%s%s: %s\n  %s\n", i == 0 ? "\n" : "", *member != '\0' ? member : "cluster",
               row_text(finding, "message"), row_text(finding, "advice"));
    }
}

/* Whether an election is expected soon: a quorum of voters works, but there is no leader. */
static bool is_electing(const json_t *report)
{
    return row_says(report, "leader", "") &&
           row_number(report, "voters_working") > row_number(report, "voters") / 2;
}

/* Whether the cluster has a quorum, and would lose it if `n_stopping` more voters stopped. */
static bool is_at_risk(const json_t *report, uint64_t n_stopping)
{
    const uint64_t n_voters = row_number(report, "voters"),
                   n_working = row_number(report, "voters_working");
    if (row_says(report, "leader", "") && !is_electing(report)) {
        return false;
    }
    /* A whole cluster cannot get any better. But two voters are still waiting for their third. */
    if (n_working == n_voters && n_voters != 2) {
        return false;
    }
    return n_working <= n_voters / 2 + n_stopping;
}

/* Returns the exit code for --spare, and explains a refusal. `code` is that of the survey. */
static int spare_judge(const json_t *report, uint64_t n_stopping, int code)
{
    fflush(stdout);
    if (code == CLI_UNAVAILABLE) {
        fputs("tierkv: no cluster answers, so there is no quorum to lose\n", stderr);
        return CLI_OK;
    }
    if (code != CLI_OK) {
        fputs("tierkv: a cluster runs, but it does not accept this client's TLS or identity\n",
              stderr);
    } else if (is_at_risk(report, n_stopping)) {
        code = cli_fail(
            CLI_NO,
            "%" PRIu64 " of %" PRIu64 " voters work, so stopping %" PRIu64 " would cost the quorum",
            row_number(report, "voters_working"), row_number(report, "voters"), n_stopping);
    } else {
        return CLI_OK;
    }
    fputs("  Repair that first. If your change is the repair, skip this check.\n"
          "  With the Helm chart, add: --set preflight.cluster=false\n",
          stderr);
    return code;
}

int cli_run_health(struct cli *cli, char **, int n)
{
    static struct survey survey;
    (void)n;
    const char *spare = cli_item(cli, "spare");
    uint64_t n_stopping = 0;
    if (spare != NULL &&
        (!cli_number_read(spare, &n_stopping) || n_stopping > SURVEY_MEMBERS_MAX)) {
        return cli_usage_error("--spare must be a number of voters from 1 on, not ", spare);
    }
    const uint64_t until_ms = cli_now_ms(CLOCK_MONOTONIC) + cli->timeout_ms;
    json_t *report = NULL;
    int code;
    bool may_be_outdated;
    do {
        const bool is_first = report == NULL;
        poll(NULL, 0, is_first ? 0 : ELECTION_LOOK_MS);
        json_decref(report);
        code = survey_take(cli, &survey);
        report = survey_judge(&survey);
        survey_close(&survey);
        /* A survey that waits for a lost leader may mix answers from before and after an election. */
        may_be_outdated = is_first && code == CLI_OK && row_says(report, "leader", "");
    } while ((may_be_outdated || is_electing(report) ||
              (spare != NULL && is_at_risk(report, n_stopping))) &&
             cli_now_ms(CLOCK_MONOTONIC) < until_ms);
    if (report == NULL) {
        return cli_no_memory();
    }
    if (cli->json) {
        json_dumpf(report, stdout, JSON_COMPACT);
        putchar('\n');
    } else if (code == CLI_OK) {
        report_print(report);
    }
    if (spare != NULL) {
        code = spare_judge(report, n_stopping, code);
    } else if (code == CLI_OK && !row_says(report, "status", "healthy")) {
        code = row_says(report, "status", "warning") ? CLI_NO : CLI_UNAVAILABLE;
    }
    json_decref(report);
    return cli_print_finish() == CLI_OK ? code : CLI_FAILED;
}
