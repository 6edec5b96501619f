/* tierkv top: the keys or prefixes with the most reads, reads of absent keys, and writes.
 *
 * The command gets a *page*, the response to GET /tiers/top, from each member, and merges the pages
 * into one of the same form. A read is counted by the one node that answers it, so reads add up.
 * Every node applies every write, so the highest figure stands for the cluster.
 */
#include "client/cli/cli.h"

#include "base/clock.h"
#include "base/key.h"
#include "base/number.h"
#include "client/cli/cluster/survey.h"
#include "client/library/call.h"
#include "client/library/row.h"

#include <assert.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

/* The tables show so many names of each depth. A busy folder's subfolders then cannot crowd out its
 * neighbours. */
#define PRINTED_ROWS_MAX 10
#define FIGURES_MAX      4

/* One list of a page. Its rows are sorted by the first figure. */
struct load {
    const char *list;
    const char *figures[FIGURES_MAX + 1];
    const char *heading;
    bool adds_up;
};

static const struct load loads[] = {
    {"top",
     {"reads", "hot", "warm", "cold"},
     "   READS/S         HOT        WARM        COLD",
     true},
    {"absent", {"reads"}, "  ABSENT/S", true},
    {"writes", {"writes"}, "  WRITES/S", false},
};
#define LOADS (sizeof(loads) / sizeof(*loads))

/* The lists of all members for one load, one after the other. */
struct listed {
    struct tierkv_row name;
    const json_t *row;
    size_t page;
};

static double figure(const json_t *row, const char *name)
{
    return json_number_value(json_object_get(row, name));
}

/* ---- Asking the members ---- */

/* Appends the page of the member `name` to `pages`. Returns a TIERKV_ code. */
static int page_ask(const struct cli *cli, const char *name, uint64_t wait_ms, json_t *pages)
{
    char *target = endpoint_key_target(
        cli->keys ? "/tiers/top?by=key&node=" : "/tiers/top?by=prefix&node=", name, strlen(name),
        "");
    json_t *page = NULL;

    const int error = call_write_at(
        cli->client, target,
        (struct call){.method = "GET", .anywhere = true, .until_ms = clock_now_ms() + wait_ms},
        &page);
    if (error != 0) {
        return error;
    }
    return json_array_append_new(pages, page) == 0 ? 0 : TIERKV_NO_MEMORY;
}

/* Appends each member's page to `pages`. Names the members that give none, and appends them to
 * `missing`. Returns a TIERKV_ code, which is 0 if any member has answered. */
static int members_ask(const struct cli *cli, json_t *pages, json_t *missing)
{
    const struct call call = {.method = "GET", .target = "/members", .anywhere = true};
    json_t *answer = NULL;
    const json_t *member;
    size_t i;
    int error = call_write(cli->client, &call, &answer);

    json_array_foreach(json_object_get(answer, "members"), i, member)
    {
        const char *name = row_text(member, "id");
        error = page_ask(cli, name, number_min(cli->timeout_ms, SURVEY_RELAY_MS_MAX), pages);
        if (error != 0) {
            fprintf(stderr, "tierkv: warning: the reads of %s are missing: %s\n", name,
                    tierkv_client_error_text(cli->client));
            json_array_append_new(missing, json_string(name));
        }
    }
    json_decref(answer);
    return json_array_size(pages) > 0 ? 0 : error;
}

/* ---- Merging their pages ---- */

static bool is_same(const struct tierkv_row *a, const struct tierkv_row *b)
{
    return key_compare(a->key, a->key_len, b->key, b->key_len) == 0;
}

static bool is_below(const struct tierkv_row *name, const struct tierkv_row *folder)
{
    return folder->key_len > 1 && folder->key[folder->key_len - 1] == '/' &&
           name->key_len > folder->key_len && memcmp(name->key, folder->key, folder->key_len) == 0;
}

/* Returns the cluster's row for all[at], or NULL if out of memory. A member omits a folder whose
 * load all belongs to one subfolder. So its part is the busiest row at or below the name. */
static json_t *row_merge(const struct cli *cli, const struct load *load, const struct listed *all,
                         size_t n, size_t at)
{
    const struct tierkv_row *name = &all[at].name;
    double totals[FIGURES_MAX] = {0};
    size_t counted_page = SIZE_MAX;

    for (const struct listed *each = all; each < all + n; each++) {
        if (each->page == counted_page ||
            !(is_same(&each->name, name) || (!cli->keys && is_below(&each->name, name)))) {
            continue;
        }
        counted_page = each->page;
        for (size_t i = 0; load->figures[i] != NULL; i++) {
            const double part = figure(each->row, load->figures[i]);
            totals[i] = load->adds_up ? totals[i] + part : fmax(totals[i], part);
        }
    }
    json_t *merged = json_deep_copy(all[at].row);
    for (size_t i = 0; load->figures[i] != NULL; i++) {
        json_object_set_new(merged, load->figures[i], json_real(totals[i]));
    }
    return merged;
}

/* Inserts `row`, which it takes over, behind the rows that are at least as busy. */
static bool row_insert(const struct load *load, json_t *rows, json_t *row)
{
    const char *rate = load->figures[0];
    size_t at = json_array_size(rows);

    while (at > 0 && figure(json_array_get(rows, at - 1), rate) < figure(row, rate)) {
        at--;
    }
    return json_array_insert_new(rows, at, row) == 0;
}

static bool is_first_of_its_name(const struct listed *all, size_t at)
{
    for (size_t i = 0; i < at; i++) {
        if (is_same(&all[i].name, &all[at].name)) {
            return false;
        }
    }
    return true;
}

/* Adds the merged list of one load to `merged`. Returns false if out of memory. */
static bool load_merge(const struct cli *cli, const struct load *load, const json_t *pages,
                       json_t *merged)
{
    const json_t *page, *row;
    size_t n = 0, i, j;

    json_array_foreach(pages, i, page)
    {
        n += json_array_size(json_object_get(page, load->list));
    }
    struct listed *all = calloc(n + 1, sizeof(*all)), *next = all;
    if (all == NULL) {
        return false;
    }
    json_t *rows = json_array();
    bool is_good = json_object_set_new(merged, load->list, rows) == 0;
    json_array_foreach(pages, i, page)
    {
        json_array_foreach(json_object_get(page, load->list), j, row)
        {
            assert(next < all + n);
            *next = (struct listed){.row = row, .page = i};
            is_good = is_good && row_read(row, &next->name) == 0;
            next++;
        }
    }
    for (i = 0; i < n && is_good; i++) {
        if (is_first_of_its_name(all, i)) {
            is_good = row_insert(load, rows, row_merge(cli, load, all, n, i));
        }
    }
    for (i = 0; i < n; i++) {
        row_close(&all[i].name);
    }
    free(all);
    return is_good;
}

static bool pages_merge(const struct cli *cli, const json_t *pages, json_t *merged)
{
    const json_t *page;
    double seconds = 0;
    size_t i;

    json_array_foreach(pages, i, page)
    {
        seconds = fmax(seconds, figure(page, "seconds"));
    }
    bool is_good = json_object_set_new(merged, "seconds", json_real(seconds)) == 0;
    for (i = 0; i < LOADS && is_good; i++) {
        is_good = load_merge(cli, &loads[i], pages, merged);
    }
    return is_good;
}

/* ---- Printing ---- */

static size_t slashes_count(const struct tierkv_row *name)
{
    size_t n = 0;

    for (size_t i = 0; i < name->key_len; i++) {
        n += name->key[i] == '/';
    }
    return n;
}

static void load_print(const struct load *load, const json_t *merged)
{
    unsigned char n_printed[UINT8_MAX + 1] = {0}; /* For each depth */
    const json_t *row;
    size_t i;

    printf("%s  NAME\n", load->heading);
    json_array_foreach(json_object_get(merged, load->list), i, row)
    {
        struct tierkv_row name;
        const bool is_read = row_read(row, &name) == 0;
        const size_t depth = is_read ? number_min(slashes_count(&name), UINT8_MAX) : 0;
        if (is_read && n_printed[depth] < PRINTED_ROWS_MAX) {
            n_printed[depth]++;
            for (const char *const *each = load->figures; *each != NULL; each++) {
                printf("%10.1f  ", figure(row, *each));
            }
            printf("%s\n", cli_line(name.key, name.key_len, SIZE_MAX).text);
        }
        row_close(&name);
    }
}

static int merged_print(const struct cli *cli, const json_t *merged)
{
    if (cli->json) {
        json_dumpf(merged, stdout, JSON_COMPACT | JSON_REAL_PRECISION(6));
        putchar('\n');
        return cli_print_finish();
    }
    for (size_t i = 0; i < LOADS; i++) {
        fputs(i > 0 ? "\n" : "", stdout);
        load_print(&loads[i], merged);
    }
    return cli_print_finish();
}

static int top_run(const struct cli *cli, json_t *pages, json_t *merged)
{
    const int error = cli_node_options.node != NULL
                          ? page_ask(cli, cli_node_options.node, cli->timeout_ms, pages)
                          : members_ask(cli, pages, json_object_get(merged, "missing"));

    if (error != 0) {
        return cli_report(cli, error);
    }
    if (!pages_merge(cli, pages, merged)) {
        return cli_no_memory();
    }
    return merged_print(cli, merged);
}

int cli_run_top(struct cli *cli, char **, int)
{
    json_t *pages = json_array(), *merged = json_pack("{s[]}", "missing");
    const int code =
        pages != NULL && merged != NULL ? top_run(cli, pages, merged) : cli_no_memory();

    json_decref(pages);
    json_decref(merged);
    return code;
}
