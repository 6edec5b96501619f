/* Answers GET and HEAD for a key. */
#ifndef TIERKV_API_NATIVE_VALUE_ANSWER_H
#define TIERKV_API_NATIVE_VALUE_ANSWER_H

#include "api/native/row.h"
#include "front/http/uri.h"
#include "front/loop/loop.h"

struct room;

/* Adds which log index this node had applied, and how old that state was. Both are from before a stale read, so
 * that its result is at least as new. */
void value_answer_add_state(h2o_req_t *req, uint64_t index, uint64_t age_ms);

/* What a request has asked for. */
struct value_asked {
    struct uri_query query;
    bool head;
    const char *key; /* In the request's pool */
    size_t key_len;
    struct room *room; /* It has waited for this; else NULL */
};

/* Answers with the result of a read, at once or at the end of the loop's turn. Takes over the
 * reference to the record. */
void value_answer(h2o_req_t *req, struct loop *loop, const struct value_asked *asked, int status,
                  const struct tiers_record *record);

/* Adds the ETag of that revision. */
void value_answer_add_etag(h2o_req_t *req, uint64_t revision);
/* Answers 410: the history, which begins with revision `oldest`, lacks what was asked for. The message
 * says what that is. */
void value_answer_compacted(h2o_req_t *req, struct loop *loop, uint64_t oldest, const char *format,
                            ...) __attribute__((format(printf, 4, 5)));
/* Answers a read that failed with this status of the engine. */
void value_answer_error(h2o_req_t *req, struct loop *loop, int status);
/* The size of the value in the form that the query asks for. */
size_t value_answer_bytes(const struct uri_query *query, const struct tiers_record *record);

#endif
