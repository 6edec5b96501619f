/* See survey.h. Runs on the joiner's thread. */
#include "node/survey.h"

#include <stdio.h>
#include <string.h>

#define ASK_TIMEOUT_MS 1000

struct survey {
    const struct survey_options *options;
    char first[256]; /* Of the list */
    bool first_is_self;
    bool any_in_cluster;
    size_t n_empty;
    char obstacle[900]; /* Why this node must not found the cluster; empty if it may */
};

static void address_visit(struct survey *survey, const char *address, bool first)
{
    const struct survey_options *options = survey->options;
    struct neighbour neighbour;
    const enum asker_result result =
        neighbour_ask(options->asker, address, ASK_TIMEOUT_MS, &neighbour);
    const bool answers = result == ASKER_ANSWERED;
    const bool self = strcmp(address, options->http_address) == 0 ||
                      (answers && neighbour.incarnation == options->incarnation);
    if (first) {
        snprintf(survey->first, sizeof(survey->first), "%s", address);
        survey->first_is_self = self;
    }
    if (self) {
        return;
    }
    if (answers && options->met != NULL) {
        options->met(options->context, &neighbour);
    }
    survey->any_in_cluster |= answers && !neighbour.empty;
    survey->n_empty += answers && neighbour.empty;
    if (!answers) {
        snprintf(survey->obstacle, sizeof(survey->obstacle), "%s %s", address,
                 result == ASKER_BARRED ? "cannot be asked; another warning says why"
                                        : "does not answer");
    } else if (*neighbour.founder != '\0' && strcmp(neighbour.founder, survey->first) != 0) {
        snprintf(
            survey->obstacle, sizeof(survey->obstacle),
            "%s expects %s to form the cluster, not %s: give all nodes the same initial_cluster",
            address, neighbour.founder, survey->first);
    }
}

static enum survey_result founding_judge(const struct survey *survey, char *ret_reason, size_t size)
{
    if (!survey->first_is_self) {
        snprintf(ret_reason, size, "%s, the first in initial_cluster, has yet to form the cluster",
                 survey->first);
        return SURVEY_WAIT;
    }
    if (*survey->obstacle != '\0') {
        snprintf(ret_reason, size,
                 "this node forms the cluster when all others in initial_cluster and join answer "
                 "that they "
                 "are empty: %s",
                 survey->obstacle);
        return SURVEY_WAIT;
    }
    return SURVEY_FOUND;
}

enum survey_result survey_take(const struct survey_options *options, char *ret_reason, size_t size)
{
    struct survey survey = {.options = options};
    const char *list = options->endpoints;
    char address[256];
    for (bool first = true; neighbour_list_next(&list, address, sizeof(address)); first = false) {
        if (options->stopping(options->context)) {
            snprintf(ret_reason, size, "stopping");
            return SURVEY_WAIT;
        }
        address_visit(&survey, address, first);
    }
    if (survey.any_in_cluster) {
        return SURVEY_JOIN;
    }
    if (options->founding) {
        return founding_judge(&survey, ret_reason, size);
    }
    if (survey.n_empty == 0) {
        return SURVEY_SILENT;
    }
    snprintf(ret_reason, size,
             "the nodes in join wait to join a cluster, too, and none forms one: start one without "
             "join, or all with the same initial_cluster instead of join");
    return SURVEY_WAIT;
}
