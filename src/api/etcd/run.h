/* Carries out a call for a request over HTTP: its steps, then the answer. Runs on the loop's thread. */
#ifndef TIERKV_API_ETCD_RUN_H
#define TIERKV_API_ETCD_RUN_H

#include "api/etcd/call.h"
#include "api/etcd/json_write.h"

#include <jansson.h>

struct json_reader;

/* An endpoint. */
struct run_type {
    /* Reads the body, an object, and begins the call. */
    void (*begin)(struct kv_call *call, struct json_reader *reader, const json_t *body);
    /* Adds the members that follow the header and the keys of a range. NULL: there are none */
    void (*write)(struct text *text, const struct kv_call *call);
    /* The body may have several objects, and the answer has one for each. */
    bool stream;
};

/* Answers the request, now or later. */
void run_request(h2o_req_t *req, struct loop *loop, const struct run_type *type);

/* Without an identity the status is 401, whatever the code. */
void run_answer_refusal(h2o_req_t *req, struct loop *loop, enum etcd_error error, bool stream);
void run_answer_error(h2o_req_t *req, struct loop *loop, int code, const char *message,
                      bool stream);

#endif
