/* See headcount.h. A host has a poll for each of its prefixes, and the newest of their reports counts. */
#include "core/watch/headcount.h"

#include "base/array.h"
#include "base/form/marker.h"

#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

struct headcount {
    struct headcount_report {
        uint64_t process, serial;
        enum headcount_state state;
    } * reports;
    size_t n, capacity;
    bool is_cut;
};

static enum headcount_state state_of(const struct delivery_report *report)
{
    const bool has_nothing = report->applied == 0 && *report->failure != '\0';
    return has_nothing || strcmp(report->health, "failing") == 0 ? HEADCOUNT_FAILING
           : report->failed > report->applied                    ? HEADCOUNT_BEHIND
                                                                 : HEADCOUNT_OK;
}

static bool counts_here(const struct spectator *spectator, uint64_t sent)
{
    const struct delivery_report *report = spectator->delivery;
    /* The poll for a plan may wait on another node than that for the keys. */
    if (report == NULL || (spectator->keys.from_len >= FORM_STAGE_BYTES &&
                           memcmp(spectator->keys.from, FORM_STAGE, FORM_STAGE_BYTES) == 0)) {
        return false;
    }
    const bool has_ended = report->read == 0 && report->applied == 0 && *report->failure != '\0';
    const bool is_busy = report->read != 0 && sent > report->read;
    return spectator->left_ms == 0 || has_ended || (is_busy && state_of(report) != HEADCOUNT_OK);
}

static void report_add(void *context, const struct spectator *spectator, uint64_t revision)
{
    struct headcount *headcount = context;
    const struct delivery_report *report = spectator->delivery;
    if (!counts_here(spectator, revision)) {
        return;
    }
    if (!array_reserve(&headcount->reports, &headcount->capacity, headcount->n + 1)) {
        headcount->is_cut = true;
        return;
    }
    headcount->reports[headcount->n++] = (struct headcount_report){
        XXH3_64bits_withSeed(report->host, strlen(report->host), report->run), report->serial,
        state_of(report)};
}

/* By process, and its newest first. */
static int reports_compare(const void *a, const void *b)
{
    const struct headcount_report *first = a, *second = b;
    if (first->process != second->process) {
        return first->process < second->process ? -1 : 1;
    }
    return (first->serial < second->serial) - (first->serial > second->serial);
}

bool headcount_take(struct audience *audience, size_t ret_counts[static HEADCOUNT_STATES])
{
    static const unsigned char none[1];
    struct headcount headcount = {0};
    audience_visit(audience, &(struct range_keys){none, none, 0, 0}, report_add, &headcount);
    if (headcount.n > 0) {
        qsort(headcount.reports, headcount.n, sizeof(*headcount.reports), reports_compare);
    }
    memset(ret_counts, 0, HEADCOUNT_STATES * sizeof(*ret_counts));
    for (size_t i = 0; i < headcount.n; i++) {
        ret_counts[headcount.reports[i].state] +=
            i == 0 || headcount.reports[i].process != headcount.reports[i - 1].process;
    }
    free(headcount.reports);
    return !headcount.is_cut;
}
