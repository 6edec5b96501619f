/* tierkv defragment: asks one node, or each member in turn, to release unused disk space. If a node
 * fails, the command reports it and continues with the other nodes. */
#include "client/cli/cluster/survey.h"

#include "base/clock.h"
#include "base/number.h"
#include "client/cli/options.h"
#include "client/library/call.h"
#include "client/library/row.h"

#include <inttypes.h>
#include <string.h>

#define LOOK_MS_MIN 50
#define LOOK_MS_MAX 5000

/* The results of the nodes that were asked so far. */
struct tour {
    const struct cli *cli;
    json_t *nodes; /* Array with each node's response or error */
    bool has_heading;
    int code; /* The exit code of the first failure */
};

static void row_print(struct tour *tour, const json_t *answer)
{
    const uint64_t before = row_number(json_object_get(answer, "before"), "bytes");
    const uint64_t after = row_number(json_object_get(answer, "after"), "bytes");

    if (!tour->has_heading) {
        printf("%10s  %10s  %10s  %9s  NODE\n", "BEFORE", "AFTER", "FREED", "TIME");
        tour->has_heading = true;
    }
    printf("%10s  %10s  %10s  %7.1f s  %s\n", cli_size(before).text, cli_size(after).text,
           cli_size(before > after ? before - after : 0).text,
           (double)row_number(answer, "took_ms") / 1000, row_text(answer, "id"));
    fflush(stdout);
}

static void entry_add(struct tour *tour, json_t *entry, int code)
{
    if (json_array_append_new(tour->nodes, entry) != 0) {
        code = cli_no_memory();
    }
    if (tour->code == CLI_OK) {
        tour->code = code;
    }
}

static void failure_add(struct tour *tour, const char *name, int error, const char *text)
{
    fprintf(stderr, "tierkv: %s: %s\n", name, text);
    entry_add(tour, json_pack("{s:s,s:o?}", "id", name, "error", json_string(text)),
              cli_exit_of(error));
}

/* Starts a defragmentation on the member `name`, and polls until it has finished. Each request is
 * short and names the member, so this works through any proxy. */
static int start_and_poll(struct tierkv_client *client, const char *name, json_t **ret_answer)
{
    const uint64_t began_ms = clock_now_ms();
    char target[SURVEY_NAME_BYTES + 64];
    const struct call call = {.method = "POST",
                              .target = target,
                              .body = "",
                              .content_type = "application/json",
                              .anywhere = true};
    json_t *first = NULL, *last = NULL;
    snprintf(target, sizeof(target), "/defragment?node=%s", name);
    int error = call_write(client, &call, &first);
    snprintf(target, sizeof(target), "/defragment?node=%s&ticket=%" PRIu64, name,
             row_number(first, "ticket"));
    while (error == 0 && json_object_get(last, "after") == NULL) {
        call_sleep(client, number_min(LOOK_MS_MIN + (clock_now_ms() - began_ms) / 10, LOOK_MS_MAX));
        json_decref(last);
        last = NULL;
        error = call_write(client, &call, &last);
    }
    if (error == 0) {
        *ret_answer = json_pack(
            "{s:s,s:O,s:O,s:I}", "id", name, "before", json_object_get(first, "before"), "after",
            json_object_get(last, "after"), "took_ms", (json_int_t)(clock_now_ms() - began_ms));
    }
    json_decref(first);
    json_decref(last);
    return error;
}

/* Defragments the member `name` through `endpoint`, and records the result. */
static void defragment_node(struct tour *tour, const char *name, const char *endpoint)
{
    struct tierkv_client *client = NULL;
    json_t *answer = NULL;
    int error = survey_client_open(tour->cli, endpoint, tour->cli->timeout_ms, &client);

    if (error == 0) {
        error = start_and_poll(client, name, &answer);
    }
    if (error != 0) {
        failure_add(tour, name, error,
                    client != NULL ? tierkv_client_error_text(client) : tierkv_strerror(error));
    } else {
        if (!tour->cli->json) {
            row_print(tour, answer);
        }
        entry_add(tour, answer, CLI_OK);
    }
    tierkv_client_close(client);
}

/* Defragments the first node that answers among the configured endpoints. */
static void defragment_first_endpoint(struct tour *tour)
{
    struct tierkv_client *client = tour->cli->client;
    json_t *status = NULL;
    const int error = call_write(
        client, &(struct call){.method = "GET", .target = "/status", .anywhere = true}, &status);

    if (error != 0) {
        tour->code = cli_report(tour->cli, error);
        return;
    }
    defragment_node(tour, row_text(status, "id"), client->endpoints.texts[client->cursor]);
    json_decref(status);
}

static void defragment_member(struct tour *tour, const struct survey_member *member)
{
    const char *name = row_text(member->row, "id");

    if (cli_node_options.node != NULL && strcmp(cli_node_options.node, name) != 0) {
        return;
    }
    if (member->node->error == 0 && !row_says(member->node->status, "id", name)) {
        failure_add(tour, name, TIERKV_UNREACHABLE, "another node answers at its address");
    } else {
        defragment_node(tour, name, member->node->endpoint);
    }
}

/* Defragments all members, or only the member that --node names. The leader comes last, because its
 * disks matter most to clients. */
static void defragment_members(struct tour *tour)
{
    static struct survey survey;

    tour->code = survey_take(tour->cli, &survey);
    for (int leads = 0; leads <= 1; leads++) {
        for (size_t i = 0; i < survey.n_members; i++) {
            if (json_is_true(json_object_get(survey.members[i].row, "leader")) == leads) {
                defragment_member(tour, &survey.members[i]);
            }
        }
    }
    if (tour->code == CLI_OK && json_array_size(tour->nodes) == 0) {
        fputs("tierkv: there is no such member; see tierkv members\n", stderr);
        tour->code = CLI_NO;
    }
    survey_close(&survey);
}

int cli_run_defragment(struct cli *cli, char **, int)
{
    if (cli_node_options.cluster && cli_node_options.node != NULL) {
        return cli_usage_error("defragment takes --cluster or --node, not both", "");
    }
    struct tour tour = {.cli = cli, .nodes = json_array()};
    if (cli_node_options.cluster || cli_node_options.node != NULL) {
        defragment_members(&tour);
    } else {
        defragment_first_endpoint(&tour);
    }
    if (cli->json && json_array_size(tour.nodes) > 0) {
        fputs("{\"nodes\":", stdout);
        json_dumpf(tour.nodes, stdout, JSON_COMPACT);
        puts("}");
    }
    json_decref(tour.nodes);
    return cli_print_finish() == CLI_OK ? tour.code : CLI_FAILED;
}
