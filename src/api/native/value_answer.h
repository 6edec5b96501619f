/* Sends the response to a GET or HEAD of one key, once the key has been read. Also declares helpers
 * for the headers and errors of such responses. */
#ifndef TIERKV_API_NATIVE_VALUE_ANSWER_H
#define TIERKV_API_NATIVE_VALUE_ANSWER_H

#include "api/native/row.h"
#include "front/http/uri.h"
#include "front/loop/loop.h"

struct reservation;

/* Adds the headers of a stale read, which is served from this node's state without asking the
 * leader. `index` is the log index that this node had applied, and `age_ms` the age of that state.
 * Take these two numbers before reading the key, so that the result is at least as new as the
 * headers say. */
void value_answer_add_state(h2o_req_t *req, uint64_t index, uint64_t age_ms);

/* The parsed GET or HEAD request for one key. */
struct value_asked {
    struct uri_query query;
    bool head;
    const char *key; /* Allocated in the request's memory pool */
    size_t key_len;
    struct reservation *reservation; /* Memory budget already reserved for the response, or NULL */
};

/* Whether the response may have no value in it, depending on the key's revision. */
bool value_answer_is_conditional(const h2o_req_t *req);
/* Whether the response contains the value, if the key has this revision. */
bool value_answer_needs_value(const h2o_req_t *req, uint64_t revision);

/* Sends the result of a read, at once or at the end of the event loop's iteration. `status` is 0 or
 * a TIERS_ error. Takes over the reference to the record. Unless value_answer_needs_value(), the
 * record may be a description (tiers/description.h). */
void value_answer(h2o_req_t *req, struct loop *loop, const struct value_asked *asked, int status,
                  const struct tiers_record *record);

/* Adds an ETag header with this revision to the response. */
void value_answer_add_etag(h2o_req_t *req, uint64_t revision);
/* Sends 410 "compacted": the requested data is no longer in the history, which begins with revision
 * `oldest`. The formatted message says which data is missing. */
void value_answer_compacted(h2o_req_t *req, struct loop *loop, uint64_t oldest, const char *format,
                            ...) __attribute__((format(printf, 4, 5)));
/* Sends the error response for a read that failed with this TIERS_ code. */
void value_answer_error(h2o_req_t *req, struct loop *loop, int status);
/* Returns the approximate size of the value in the response: raw, or encoded for JSON, as the query
 * asks. */
size_t value_answer_bytes(const struct uri_query *query, const struct tiers_record *record);

#endif
