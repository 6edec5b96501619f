/* A report is a JSON response in which a node describes itself. With ?node=NAME, any node forwards
 * the request to that member. Runs on the event loop's thread.
 *
 * The function that writes a report (route.report) gets no h2o_req_t, because the request may come
 * from another member. It ends the report with one of the functions below, which may free the
 * report. The member that is asked gets the caller's identity, but no credentials, and checks the
 * rights itself.
 */
#ifndef TIERKV_FRONT_HTTP_REPORT_H
#define TIERKV_FRONT_HTTP_REPORT_H

#include "front/http/parameters.h"
#include "front/http/route.h"
#include "front/loop/runner.h"

#include <jansson.h>

struct report {
    struct loop *loop;
    const struct caller *caller;
    h2o_iovec_t query;    /* The query string, without the parameter `node` */
    h2o_mem_pool_t *pool; /* Memory that lasts as long as the report */

    /* The remaining fields are private to report.c. */
    h2o_req_t *req; /* NULL if another member asked for the report */
    /* State for waiting on an asynchronous result; NULL if the report has not needed to wait. */
    struct request *request;
};

/* A request for another member's report, and the answer. */
struct report_question {
    const char *member; /* NULL: nobody is asked */
    const char *path, *query;
    int status;           /* The HTTP status of the answer */
    json_t *body;         /* The report, which the round's owner releases; NULL after an error */
    char error_text[160]; /* Says why there is no report */
    const struct replica_operation *operation; /* Private to report.c */
};

/* Questions that are sent at once. */
struct report_round {
    struct loop *loop;
    struct report_question *questions;
    size_t n_questions;
    /* Called once, when each member has answered or has been silent for 2 s. `error` is a REPLICA_
     * code if this node could not ask, and otherwise 0. May free the round. */
    void (*done)(struct report_round *round, int error);
    size_t n_open; /* Private to report.c */
};

/* Ends the report with status 200 and the JSON in `text`. Frees the bytes of `text`. */
void report_text(struct report *report, struct text *text);
/* These functions end the report with a JSON object, an error, or a refusal of the caller. They
 * correspond to respond_object(), respond_error() and caller_refuse(). */
void report_object(struct report *report, json_t *object, size_t flags);
void report_error(struct report *report, int status, const char *code, const char *message);
void report_refuse(struct report *report, enum grants_verdict verdict, unsigned rights);

/* Parses the report's query, as parameters_parse_texts() does. If the query is invalid, ends the
 * report with 400 and returns false. */
bool report_query_read(struct report *report, const struct parameter_list *list, void *ret_struct,
                       size_t struct_bytes, uint64_t *ret_given);
/* Creates a runner (the state of an asynchronous key-value call) of `bytes` bytes, for a report
 * that must wait for the call's result. On failure, ends the report with an error and returns NULL.
 */
void *report_runner_new(struct report *report, size_t bytes, runner_done *done);

/* Starts the report for an HTTP request, on this node or on the member that ?node= names. The
 * caller's right for the route must already be checked. */
void report_begin(h2o_req_t *req, struct loop *loop, const struct route *route);
/* Runs the report of this path on all other members, on behalf of the request's caller. Does not
 * wait for their answers. */
void report_spread(h2o_req_t *req, struct loop *loop, const char *path, h2o_iovec_t query);
/* Sends the round's questions on behalf of the request's caller. The round goes on if that client
 * disconnects. `done` may be called before this function returns. */
void report_round_begin(struct report_round *round, h2o_req_t *req);
/* Serves the pending requests for reports from other members (see replica_questions()). Only one
 * event loop may call this. */
void report_questions_take(struct loop *loop);

#endif
