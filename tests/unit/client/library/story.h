/* What tests of libtierkv share: a server that answers from a list, and clients of it. */
#ifndef TIERKV_TESTS_CLIENT_STORY_H
#define TIERKV_TESTS_CLIENT_STORY_H

#include "base/clock.h"
#include "lib/test.h"
#include "tierkv/client.h"
#include "unit/client/library/stub.h"

#include <stdio.h>
#include <string.h>
#include <time.h>

/* Time-outs of calls. Few tests wait for the end of one: */
#define ENOUGH_MS 60000   /* No machine is so slow that a call which succeeds takes longer */
#define FAIL_MS   2000    /* It runs out; there is time for some tries before */
#define NEVER_MS  3600000 /* Who waits for its end is ended by the test's own limit */

static inline struct tierkv_client *open_client(const char *endpoints, uint32_t timeout_ms)
{
    struct tierkv_client *client = NULL;
    struct tierkv_client_options options = {.endpoints = endpoints, .timeout_ms = timeout_ms};
    assert_int_equal(tierkv_client_open(&options, &client), 0);
    return client;
}

/* The script of most tests: answers from a list, the last one again and again, and keeps the last
 * request. */
struct story {
    struct stub_answer answers[8];
    size_t n_answers;
    struct stub_request last;
    char body[4096];
};

static inline void tell(void *context, const struct stub_request *request,
                        struct stub_answer *answer)
{
    struct story *story = context;
    size_t i = request->number - 1;
    *answer = story->answers[i < story->n_answers ? i : story->n_answers - 1];
    story->last = *request;
    assert_true(request->body_len < sizeof(story->body));
    memcpy(story->body, request->body, request->body_len + 1);
    story->last.body = story->body;
}

static const struct stub_answer busy = {
    .status = 503,
    .body = "{\"error\":{\"code\":\"no_leader\",\"message\":\"no leader is known\"}}"};
static const struct stub_answer unknown = {
    .status = 503,
    .body = "{\"error\":{\"code\":\"timeout\",\"message\":\"late\",\"outcome\":\"unknown\"}}"};
static const struct stub_answer done = {.status = 200, .body = "{\"revision\":42}"};

static inline struct stub_answer redirect_to(const struct stub *stub)
{
    struct stub_answer answer = {.status = 307, .header = "location"};
    snprintf(answer.header_value, sizeof(answer.header_value), "http://%s/elsewhere?x=../y",
             stub_endpoint(stub));
    return answer;
}

#endif
