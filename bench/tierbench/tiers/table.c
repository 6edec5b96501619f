/* Prints the results of `tierbench tiers` as text. Each case (a trace with its tier sizes) has a
 * table of measured figures and one of modelled figures. A ranking follows if there are several
 * cases. The last line is a tierkvd command with the recommended settings. Scripts find a row of
 * the measured figures by its first word, the policy's name, so no other line may begin with that
 * word. */
#include "tierbench/tiers/table.h"

#include "tierbench/base/results.h"
#include "tierbench/base/text.h"
#include "tierbench/page/member.h"
#include "tierbench/tiers/json_results.h"

#include <math.h>
#include <string.h>

#define MIB            1048576.0
#define LOAD_BYTES     1024
#define NAME_WIDTH_MIN 10

static int name_width(const json_t *rows)
{
    size_t width = NAME_WIDTH_MIN;

    for (size_t i = 0; i < json_array_size(rows); i++) {
        size_t length = strlen(placement_row_name(json_array_get(rows, i)));
        width = length > width ? length : width;
    }
    return (int)width;
}

static void print_number(FILE *out, int width, int decimals, double value)
{
    if (isnan(value)) {
        fprintf(out, " %*s", width, "-");
    } else {
        fprintf(out, " %*.*f", width, decimals, value);
    }
}

static void print_head(const json_t *one, const json_t *rows, FILE *out)
{
    const json_t *first = json_array_get(rows, 0);
    const char *policy = member_text(first, "policy");
    double rate = member_number(one, "rate");
    char load[LOAD_BYTES];

    text_format(load, sizeof(load), "%s", member_text(one, "load"));
    text_make_printable(load);
    fprintf(out, "%s\nhot %.1f MiB, warm %.1f MiB; ", load, member_number(one, "hot_bytes") / MIB,
            member_number(one, "warm_bytes") / MIB);
    if (rate > 0) {
        fprintf(out, "%g requests a second", rate);
    } else {
        fputs("the trace's times", out);
    }
    if (member_number(one, "unread_keys") > 0) {
        fprintf(out, "; %.0f unread keys", member_number(one, "unread_keys"));
    }
    fputs("; the second half counts", out);
    if (strcmp(placement_row_name(first), member_text(first, "placement")) == 0 &&
        policy[0] != '\0' && strcmp(policy, "lru") != 0) {
        fprintf(out, "; policy %s", policy);
    }
    fputs("\n\n", out);
}

static void print_measured(const json_t *one, const json_t *rows, int width, FILE *out)
{
    fprintf(out,
            "%*s     %% of the reads   %% values                  MiB moved         MiB written   "
            "SSD bytes\n"
            "%-*s    hot   warm   cold   on SSD     seeks        up      down       SSD       "
            "HDD  for a read\n",
            width, "", width, "placement");
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        fprintf(out, "%-*s %6.2f %6.2f %6.2f %8.1f", width, placement_row_name(row),
                100 * member_number(row, "hot_share"), 100 * member_number(row, "warm_share"),
                100 * member_number(row, "cold_share"),
                100 * member_number(row, "warm_values") /
                    (member_number(one, "keys") + member_number(one, "unread_keys")));
        if (placement_row_of_engine(row)) {
            fprintf(out, " %9.0f %9.1f %9.1f %9.1f %9.1f", member_number(row, "seeks"),
                    member_number(row, "promoted_bytes") / MIB,
                    member_number(row, "demoted_bytes") / MIB,
                    member_number(row, "warm_written_bytes") / MIB,
                    member_number(row, "cold_written_bytes") / MIB);
            print_number(out, 11, 0, member_number(row, "warm_written_bytes_per_read"));
        }
        fputc('\n', out);
    }
}

static void print_causes(const json_t *row, FILE *out)
{
    double pages = 0;

    for (size_t i = 0; i < PLACEMENT_CAUSES_N; i++) {
        pages += member_number(row, placement_causes[i].member);
    }
    for (size_t i = 0; i < PLACEMENT_CAUSES_N; i++) {
        const struct placement_cause *cause = &placement_causes[i];
        print_number(out, (int)fmax((double)strlen(cause->word), 3), 0,
                     pages > 0 ? 100 * member_number(row, cause->member) / pages : NAN);
    }
}

static void print_modelled(const json_t *rows, int width, FILE *out)
{
    fprintf(
        out,
        "\n%*s   %% of gap     us of a read  %% HDD    cost a  %% of the SSD's writes, by cause\n"
        "%*s     closed     mean     p99   busy     month ",
        width, "", width, "");
    for (size_t i = 0; i < PLACEMENT_CAUSES_N; i++) {
        fprintf(out, " %3s", placement_causes[i].word);
    }
    fputc('\n', out);
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        const char *name = placement_row_name(row);
        fprintf(out, "  %s:%*s", name, width - (int)strlen(name), "");
        print_number(out, 7, 1, 100 * member_number(row, "gap_closed"));
        print_number(out, 8, 1, member_number(row, "read_mean_us"));
        print_number(out, 7, 0, member_number(row, "read_p99_us"));
        if (placement_row_of_engine(row)) {
            print_number(out, 6, 0, 100 * member_number(row, "hdd_busy"));
            fprintf(out, " %9.4g ", member_number(row, "cost"));
            print_causes(row, out);
        }
        fputc('\n', out);
    }
}

static void print_league(const json_t *results, int width, FILE *out)
{
    const json_t *league = json_object_get(results, "league");

    fprintf(out,
            "\nThe league: means of %zu cases, the fewest cold reads first\n\n"
            "%*s      %% of gap closed  %% cold     us of a read       MiB written    cost a   SSD "
            "bytes\n"
            "%*s         mean   worst   reads     mean     p99       SSD     HDD     month  for a "
            "read\n",
            placement_n_cases(results), width, "", width, "");
    for (size_t i = 0; i < json_array_size(league); i++) {
        const json_t *entry = json_array_get(league, i);
        fprintf(out, "%3zu. %-*s", i + 1, width, member_text(entry, "name"));
        print_number(out, 7, 1, 100 * member_number(entry, "gap_closed"));
        print_number(out, 7, 1, 100 * member_number(entry, "gap_closed_min"));
        print_number(out, 7, 2, 100 * member_number(entry, "cold_share"));
        print_number(out, 8, 1, member_number(entry, "read_mean_us"));
        print_number(out, 7, 0, member_number(entry, "read_p99_us"));
        if (!isnan(member_number(entry, "cost"))) {
            fprintf(out, " %9.1f %7.1f %9.4g", member_number(entry, "warm_written_bytes") / MIB,
                    member_number(entry, "cold_written_bytes") / MIB, member_number(entry, "cost"));
            print_number(out, 11, 0, member_number(entry, "warm_written_bytes_per_read"));
        }
        fputc('\n', out);
    }
}

int placement_table(const void *results, FILE *out)
{
    int width = name_width(json_object_get(results, "rows"));

    for (size_t i = 0; i < placement_n_cases(results); i++) {
        const json_t *one = placement_case_at(results, i);
        json_t *rows = placement_case_rows(results, i);
        if (rows == NULL) {
            return -1;
        }
        fputs(i > 0 ? "\n" : "", out);
        print_head(one, rows, out);
        print_measured(one, rows, width, out);
        print_modelled(rows, width, out);
        json_decref(rows);
    }
    if (placement_n_cases(results) > 1) {
        print_league(results, width, out);
    }
    results_print_sentences(out, json_object_get(results, "findings"));
    results_print_sentences(out, json_object_get(results, "notes"));
    results_print_sentences(out, json_object_get(results, "server_advice"));
    const json_t *server = json_object_get(results, "server");
    if (json_is_object(server)) {
        fprintf(out, "  %s\n", member_text(server, "command"));
    }
    return 0;
}
