/* Reports: pages in which a node tells of itself. With node=NAME, any node passes the request on to that member.
 *
 * So the function that writes a report (route.report) has no h2o_req_t. It ends the report with one of the
 * functions below, which may free it. The asked member gets the caller's identity, but no credentials. It checks
 * the rights itself. Runs on the loop's thread. */
#ifndef TIERKV_FRONT_HTTP_REPORT_H
#define TIERKV_FRONT_HTTP_REPORT_H

#include "front/http/parameters.h"
#include "front/http/route.h"
#include "front/loop/runner.h"

#include <jansson.h>

struct report {
    struct loop *loop;
    const struct caller *caller;
    h2o_iovec_t query;    /* After the question mark, without `node` */
    h2o_mem_pool_t *pool; /* Lasts as long as the report */

    /* For report.c */
    h2o_req_t *req;          /* NULL: another member asks */
    struct request *request; /* NULL: it does not wait */
};

/* Sends 200 with a JSON text, and frees that. */
void report_text(struct report *report, struct text *text);
/* As respond_object(), respond_error() and caller_refuse(). */
void report_object(struct report *report, json_t *object, size_t flags);
void report_error(struct report *report, int status, const char *code, const char *message);
void report_refuse(struct report *report, enum verdict verdict, unsigned rights);

/* As parameters_parse_texts(). False: the report has ended. */
bool report_query_read(struct report *report, const struct parameter_list *list, void *ret_struct,
                       size_t struct_bytes, uint64_t *ret_given);
/* As runner_new(), for a report that ends later. NULL: it has ended. */
void *report_runner_new(struct report *report, size_t bytes, runner_done *done);

/* Takes a request whose caller has the right of the route. */
void report_begin(h2o_req_t *req, struct loop *loop, const struct route *route);
/* Runs the report of this path on all other members, in the name of the request's caller. Awaits no answers. */
void report_spread(h2o_req_t *req, struct loop *loop, const char *path, h2o_iovec_t query);
/* Answers the questions of other members: see replica_questions(). Only one loop may. */
void report_questions_take(struct loop *loop);

#endif
