/* tierkv tiers: where one node keeps its data, and which tier answers its reads. */
#include "client/cli/cli.h"

#include "base/clock.h"
#include "base/number.h"
#include "client/cli/size_advice.h"
#include "client/library/call.h"
#include "client/library/row.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

/* Index of the entry that counts the last minute's reads, in the array reads.recent of the response
 * to GET /tiers. */
#define LAST_MINUTE 1

/* How long `tierkv tiers` waits for each page of predictions. It can do without them. */
#define PREDICTION_MS_MAX 2000

/* Sends a GET for `target`, with --node added, and parses the JSON response. `target` must contain
 * a query. `until_ms` is that of a call. Returns like call_write_at(). */
static int page_ask(const struct cli *cli, char *target, uint64_t until_ms, json_t **ret_page)
{
    return call_write_at(cli->client, endpoint_text_add(target, "node", cli_node_options.node),
                         (struct call){.method = "GET", .anywhere = true, .until_ms = until_ms},
                         ret_page);
}

/* Prints the response `page` as JSON or with `table_print`, unless the exit code `code` is a
 * failure. Always frees `page`. */
static int page_print(const struct cli *cli, int code, json_t *page,
                      void (*table_print)(const json_t *page))
{
    if (code == CLI_OK && cli->json) {
        json_dumpf(page, stdout, JSON_COMPACT | JSON_REAL_PRECISION(6));
        putchar('\n');
    } else if (code == CLI_OK) {
        table_print(page);
    }
    json_decref(page);
    if (code != CLI_OK) {
        return code;
    }
    return cli_print_finish();
}

static double figure(const json_t *object, const char *name)
{
    return json_number_value(json_object_get(object, name));
}

static void size_print(const json_t *bytes)
{
    printf("  %10s", bytes != NULL ? cli_size((uint64_t)json_integer_value(bytes)).text : "-");
}

#define CONTENT_HEADING "TIER        KEYS        SIZE"

static void content_print(const json_t *page, const char *name)
{
    const json_t *tier = json_object_get(page, name);

    printf("%-4s  %10" PRIu64, name, row_number(tier, "keys"));
    size_print(json_object_get(tier, "bytes"));
}

static void warning_print(const json_t *object)
{
    if (!row_says(object, "warning", "")) {
        printf("\nwarning: %s\n", row_text(object, "warning"));
    }
}

static void placement_print(const json_t *page)
{
    const json_t *placement = json_object_get(page, "placement");
    const char *name = row_text(placement, "rule");

    printf("\nPlacement policy: %s\n", cli_line_of(name).text);
}

static void limit_print(const char *medium, const json_t *fit)
{
    printf("Values begin to leave %s at about %s; data and overhead take %s there.\n", medium,
           cli_size(row_number(fit, "moves_from_bytes")).text,
           cli_size(row_number(fit, "bytes")).text);
}

/* If all data fits into memory or on the SSD, says so, and at which size values will begin to move.
 * The text avoids the words hot, warm and cold, because scripts find the rows of the table by them.
 */
static void fits_print(const json_t *fits)
{
    const json_t *hot = json_object_get(fits, "hot"), *warm = json_object_get(fits, "warm");

    if (warm == NULL) {
        return;
    }
    if (hot != NULL) {
        puts("All data fits into memory, so nothing has to move.");
        limit_print("memory", hot);
    } else {
        puts("All data fits on the SSD, so nothing has to move to the hard disk.");
    }
    if (json_is_true(json_object_get(warm, "disk_fills_first"))) {
        puts("The SSD will be full before any value leaves it.");
        return;
    }
    limit_print("the SSD", warm);
}

static void tiers_print(const json_t *page)
{
    const json_t *reads =
        json_array_get(json_object_get(json_object_get(page, "reads"), "recent"), LAST_MINUTE);
    const double seconds = figure(reads, "seconds");
    const double all = figure(reads, "hot") + figure(reads, "warm") + figure(reads, "cold");

    puts(CONTENT_HEADING "      BUDGET     READS/S    SHARE    READ TIME");
    for (size_t i = 0; i < ROW_TIERS; i++) {
        const char *name = row_tiers[i];
        const json_t *read_us = json_object_get(json_object_get(reads, "read_us"), name);
        content_print(page, name);
        size_print(json_object_get(json_object_get(page, name), "budget_bytes"));
        printf("  %10.1f  %5.1f %%", seconds > 0 ? figure(reads, name) / seconds : 0,
               all > 0 ? 100 * figure(reads, name) / all : 0);
        if (read_us != NULL) {
            printf("  %8.1f us\n", json_number_value(read_us));
        } else {
            printf("  %11s\n", "-");
        }
    }
    placement_print(page);
    fits_print(json_object_get(page, "fits"));
    warning_print(page);
    warning_print(json_object_get(page, "keep_warm"));
}

static void usage_print(const json_t *page)
{
    puts(CONTENT_HEADING);
    for (size_t i = 0; i < ROW_TIERS; i++) {
        content_print(page, row_tiers[i]);
        putchar('\n');
    }
}

static void usage_add(json_t *page, const json_t *before, const char *name)
{
    for (size_t i = 0; i < ROW_TIERS; i++) {
        json_t *sum = json_object_get(json_object_get(page, row_tiers[i]), name);
        json_integer_set(sum,
                         json_integer_value(sum) +
                             (json_int_t)row_number(json_object_get(before, row_tiers[i]), name));
    }
}

/* Reads all pages of GET /tiers/usage, and adds up the keys and bytes of each tier in *sums. *sums
 * must be NULL at first. The caller must release it, even after a failure. */
static int usage_ask(const struct cli *cli, const char *prefix, json_t **sums)
{
    const char *next = "";

    do {
        char *target = endpoint_key_target("/tiers/usage?prefix=", prefix, strlen(prefix), "");
        json_t *page = NULL;
        if (*next != '\0') {
            target = endpoint_text_add(target, "next", next);
        }
        const int status = page_ask(cli, target, 0, &page);
        if (status != 0) {
            return cli_report(cli, status);
        }
        usage_add(page, *sums, "keys");
        usage_add(page, *sums, "bytes");
        json_decref(*sums);
        *sums = page;
        next = row_text(page, "next");
    } while (*next != '\0');
    return CLI_OK;
}

/* Returns a page of predictions, or NULL after any failure, which is not reported. */
static json_t *prediction_ask(const struct cli *cli, const char *path)
{
    const uint64_t wait_ms = number_min(cli->timeout_ms, PREDICTION_MS_MAX);
    json_t *page = NULL;

    (void)page_ask(cli, strdup(path), clock_now_ms() + wait_ms, &page);
    return page;
}

/* Prints the table `page`, and which tier to enlarge. All requests come before the output, so that
 * a reader such as head(1) gets it in one piece. /tiers/curve is asked first, because /tiers/cost
 * answers 503 before the first read, and the client would retry that. */
static int advised_print(const struct cli *cli, const json_t *page)
{
    json_t *curve = prediction_ask(cli, "/tiers/curve?"), *cost = NULL;
    if (json_is_true(json_object_get(curve, "enough_reads"))) {
        cost = prediction_ask(cli, "/tiers/cost?");
    }
    tiers_print(page);
    size_advice_print(stdout, curve, cost);
    json_decref(curve);
    json_decref(cost);
    return cli_print_finish();
}

int cli_run_tiers(struct cli *cli, char **arguments, int n)
{
    json_t *page = NULL;
    if (n > 0) {
        const int code = usage_ask(cli, arguments[0], &page);
        return page_print(cli, code, page, usage_print);
    }
    const int status = page_ask(cli, strdup("/tiers?"), 0, &page);
    if (status != 0) {
        return cli_report(cli, status);
    }
    if (cli->json) {
        return page_print(cli, CLI_OK, page, tiers_print);
    }
    const int code = advised_print(cli, page);
    json_decref(page);
    return code;
}
