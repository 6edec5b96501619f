/* The parts of a copy: its loop (import.c), and what each key needs (mend.c). Functions return an exit code or
 * TARGET_ANEW, and report their failures. */
#ifndef TIERKV_CLIENT_CLI_IMPORT_COPY_H
#define TIERKV_CLIENT_CLI_IMPORT_COPY_H

#include "client/cli/import/backlog.h"
#include "client/cli/import/baseline.h"
#include "client/cli/import/forecast.h"
#include "client/cli/import/leased.h"

struct copy {
    struct cli *cli;
    struct source *source;
    struct retry retry; /* With the source */
    struct target *target;
    struct backlog backlog;
    struct leased leased;
    struct forecast forecast;
    struct baselines baselines;
    bool is_surveyed; /* A comparison without writes has found no obstacle, or none is needed */
    bool deletes;     /* Also keys that the source lacks */
    /* At this revision the target had only copies and keys of the source. 0: a census must tell */
    uint64_t cleared;
    bool has_begun;
    bool compared;   /* At least once */
    bool is_whole;   /* No change up to the source's `revision` was dropped */
    bool is_cut_off; /* The last call for changes has found no source */
    /* Progress */
    bool caught_up;
    uint64_t changed_ms; /* When the last change came */
    uint64_t current_ms; /* When the target last had the state that the source had */
    uint64_t told_ms, told_revision;
    bool told_caught_up;
};

/* Whether to call the source again. Else it answered, or the failure is final. */
static inline bool copy_source_again(struct copy *copy, enum source_status status)
{
    if (status == SOURCE_AGAIN) {
        return retry_wait(&copy->retry, copy->source->error);
    }
    retry_reset(&copy->retry);
    return false;
}

/* A key of a comparison. One of the rows is NULL if that side lacks the key. */
int mend_key(struct copy *copy, const struct tierkv_row *there, const struct tierkv_row *here);
/* The same, but it only refuses a conflict: see baseline.h. */
int mend_survey(struct copy *copy, const struct tierkv_row *there, const struct tierkv_row *here);
/* Takes changes of the source: whole revisions, in their order. Some may stay in the backlog. */
int mend_changes(struct copy *copy, const struct tierkv_row *rows, size_t n);
/* Writes the backlog. */
int mend_backlog(struct copy *copy);

#endif
