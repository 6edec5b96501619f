/* A key as it was at an earlier revision. Runs on the loop's thread. */
#ifndef TIERKV_API_NATIVE_PAST_H
#define TIERKV_API_NATIVE_PAST_H

#include "front/request.h"

struct past {
    uint64_t revision;
    /* Takes over the reference to the record; if created and version are not known, its meta has 0. 0,
     * or TIERS_NOT_FOUND: there was no such key. Every other result is answered. */
    void (*found)(struct request *request, int status, const struct tiers_record *record);

    /* The rest is for past.c */
    void (*again)(struct request *request);
    bool confirmed; /* This node has applied all that the leader had */
};

/* Finds how request->key was at past->revision. `past` must stay as long as the request's pool;
 * request->own is its place. */
void past_read(struct request *request, struct past *past);
/* For a revision that this node has not applied: perhaps the leader has it. Answers the request, or
 * asks the leader and then calls `again`. request->own is a struct past. */
void past_is_ahead(struct request *request, uint64_t applied,
                   void (*again)(struct request *request));

#endif
