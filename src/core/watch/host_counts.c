/* Counts the hosts (`tierkv sync`, `render` or `exec` processes) that poll this node, by their
 * state. A host has one long poll for each of its prefixes, and only its newest report counts. */
#include "core/watch/host_counts.h"

#include "base/array.h"
#include "document/schema/marker.h"

#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

struct headcount {
    struct headcount_report {
        uint64_t process, serial;
        enum host_counts_state state;
    } * reports;
    size_t n, capacity;
    uint64_t now_ms;
    bool is_cut;
};

static enum host_counts_state state_of(const struct watcher_delivery_report *report)
{
    const bool has_nothing = report->applied == 0 && *report->failure != '\0';
    return has_nothing || strcmp(report->health, "failing") == 0     ? HOST_COUNTS_FAILING
           : report->failed > report->applied || report->busy_ms > 0 ? HOST_COUNTS_BEHIND
                                                                     : HOST_COUNTS_OK;
}

/* Returns the state that one poll indicates for its host, or HOST_COUNTS_STATES if the poll is not
 * counted. */
static enum host_counts_state poll_judge(const struct watcher_description *description,
                                         uint64_t now_ms)
{
    const struct watcher_delivery_report *report = description->delivery;
    /* Skip watchers that send no report, and polls for the plan of a staged rollout (keys below
     * DOCUMENT_STAGE). A host may poll for the plan on one node and for its keys on another, and must
     * not be counted on both nodes. */
    if (report == NULL ||
        (description->keys.from_len >= DOCUMENT_STAGE_BYTES &&
         memcmp(description->keys.from, DOCUMENT_STAGE, DOCUMENT_STAGE_BYTES) == 0)) {
        return HOST_COUNTS_STATES;
    }
    const bool has_ended = report->read == 0 && report->applied == 0 && *report->failure != '\0';
    if (description->left_ms == 0 || has_ended) {
        return state_of(report);
    }
    return now_ms >= description->left_ms + HOST_COUNTS_SILENCE_MS ? HOST_COUNTS_SILENT
           : description->is_woken || report->busy_ms > 0          ? state_of(report)
                                                                   : HOST_COUNTS_STATES;
}

static void report_add(void *context, const struct watcher_description *description, uint64_t)
{
    struct headcount *headcount = context;
    const struct watcher_delivery_report *report = description->delivery;
    const enum host_counts_state state = poll_judge(description, headcount->now_ms);
    if (state == HOST_COUNTS_STATES) {
        return;
    }
    if (!array_reserve(&headcount->reports, &headcount->capacity, headcount->n + 1)) {
        headcount->is_cut = true;
        return;
    }
    headcount->reports[headcount->n++] = (struct headcount_report){
        XXH3_64bits_withSeed(report->host, strlen(report->host), report->run),
        state == HOST_COUNTS_SILENT ? 0 : report->serial, state};
}

/* Orders reports by process, then newest first, then in the order of enum host_counts_state. */
static int reports_compare(const void *a, const void *b)
{
    const struct headcount_report *first = a, *second = b;
    if (first->process != second->process) {
        return first->process < second->process ? -1 : 1;
    }
    if (first->serial == second->serial) {
        return (int)first->state - (int)second->state;
    }
    return (first->serial < second->serial) - (first->serial > second->serial);
}

bool host_counts_take(struct watcher_registry *registry, uint64_t now_ms,
                      size_t ret_counts[static HOST_COUNTS_STATES])
{
    static const unsigned char none[1];
    struct headcount headcount = {.now_ms = now_ms};
    watcher_registry_visit(registry, &(struct range_keys){none, none, 0, 0}, report_add,
                           &headcount);
    if (headcount.n > 0) {
        qsort(headcount.reports, headcount.n, sizeof(*headcount.reports), reports_compare);
    }
    memset(ret_counts, 0, HOST_COUNTS_STATES * sizeof(*ret_counts));
    for (size_t i = 0; i < headcount.n; i++) {
        ret_counts[headcount.reports[i].state] +=
            i == 0 || headcount.reports[i].process != headcount.reports[i - 1].process;
    }
    free(headcount.reports);
    return !headcount.is_cut;
}
