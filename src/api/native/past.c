/* See past.h. Most keys have not changed since: then the engine has the version. Otherwise the history
 * has it, unless it was written before the history begins. Then the answer is 410. */
#include "api/native/past.h"

#include "api/native/value_answer.h"
#include "front/forward.h"
#include "http/respond.h"
#include "watch/ranges.h"

#include <inttypes.h>
#include <stdio.h>

#define VALUES_BYTES_MAX (16u << 20)

/* The history has no version up to that revision. There was no such key if the next change made it, or
 * if nothing has changed since. */
static bool was_absent(const struct past *past, const struct history_changes *changes)
{
    if (changes->oldest <= 1) {
        return true; /* It begins with the store, or there is no later change */
    }
    return changes->oldest <= past->revision + 1 &&
           (changes->n == 0 || changes->changes[0].version == 1);
}

static void next_replied(struct request *request, const struct replica_operation *operation)
{
    struct past *past = request->own;
    const struct history_changes *changes = operation->changes;

    if (operation->status != 0) {
        respond_replica_error(request, operation->status, false);
    } else if (was_absent(past, changes)) {
        past->found(request, TIERS_NOT_FOUND, NULL);
    } else {
        struct loop *loop = request->loop;
        value_answer_compacted(request_take(request), loop, changes->oldest,
                               "the history no longer has this version: it begins with revision "
                               "%" PRIu64,
                               changes->oldest);
    }
}

/* Asks for the first change after that revision. */
static void next_ask(struct request *request)
{
    const struct past *past = request->own;
    unsigned char end[TIERS_KEY_BYTES_MAX + 1];
    size_t end_len = range_key_end(request->key, request->key_len, TIERS_KEY_BYTES_MAX, end);

    request_submit(
        request,
        replica_changes_new(request->key, request->key_len, end, end_len, past->revision, 1),
        next_replied);
}

static void older_replied(struct request *request, const struct replica_operation *operation)
{
    struct past *past = request->own;
    const struct history_versions *versions = &operation->history->versions;
    const struct history_version *version = versions->versions;

    if (operation->status != 0) {
        respond_replica_error(request, operation->status, false);
        return;
    }
    if (versions->n == 0) {
        next_ask(request);
        return;
    }
    if (version->deleted) {
        past->found(request, TIERS_NOT_FOUND, NULL);
        return;
    }
    const struct tiers_meta meta = {.create_revision = version->created,
                                    .mod_revision = version->revision,
                                    .version = version->version,
                                    .flags = version->flags,
                                    .expires_ms = version->expires_ms};
    const struct tiers_record *record =
        tiers_record_make(request->key, request->key_len, version->value, version->value_len, &meta,
                          &version->claims);
    if (record == NULL) {
        respond_replica_error(request, REPLICA_NO_MEMORY, false);
    } else {
        past->found(request, 0, record);
    }
}

static void present_replied(struct request *request, int status, const struct tiers_record *record)
{
    struct past *past = request->own;

    if (status != 0 && status != TIERS_NOT_FOUND) {
        struct loop *loop = request->loop;
        value_answer_error(request_take(request), loop, status);
        return;
    }
    if (status == 0) {
        const struct tiers_meta *meta = tiers_record_meta(record);
        if (meta->mod_revision <= past->revision) {
            past->found(request, 0, record);
            return;
        }
        tiers_record_release(record);
    }
    request_submit(request,
                   replica_history_new(request->key, request->key_len, past->revision + 1, 1,
                                       VALUES_BYTES_MAX),
                   older_replied);
}

static void confirmed(struct request *request, const struct replica_operation *operation)
{
    struct past *past = request->own;

    if (operation->status != 0) {
        respond_replica_error(request, operation->status, false);
    } else {
        past->confirmed = true;
        past->again(request);
    }
}

void past_is_ahead(struct request *request, uint64_t applied,
                   void (*again)(struct request *request))
{
    struct past *past = request->own;
    struct loop *loop = request->loop;
    char message[96];

    if (past->confirmed || replica_is_leader(loop->server->options.replica)) {
        snprintf(message, sizeof(message), "the store is at revision %" PRIu64, applied);
        respond_error(request_take(request), loop, 400, "future_revision", message,
                      OUTCOME_NOT_APPLIED);
    } else if (forward_confirms(request->req, loop)) {
        past->again = again;
        request_submit_consistent(request, confirmed);
    } else {
        respond_redirect(request_take(request), loop);
    }
}

static void key_read(struct request *request)
{
    const struct past *past = request->own;
    struct tiers_position position;

    tiers_position_applied(request->loop->server->options.tiers, &position);
    if (past->revision > position.revision) {
        past_is_ahead(request, position.revision, key_read);
        return;
    }
    request->read_replied = present_replied;
    request_read(request);
}

void past_read(struct request *request, struct past *past)
{
    request->own = past;
    key_read(request);
}
