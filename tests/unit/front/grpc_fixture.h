/* A server with a few methods of gRPC, which show what an endpoint can do. Its loop's thread writes the counters. */
#ifndef TIERKV_TESTS_HTTP_GRPC_FIXTURE_H
#define TIERKV_TESTS_HTTP_GRPC_FIXTURE_H

#include "server_fixture.h"

#include "front/grpc/call.h"
#include "lib/grpc.h"
#include "lib/wait.h"

#include <stdatomic.h>

static _Atomic size_t calls_open; /* That an endpoint has seen and not closed */
static _Atomic size_t bytes_made; /* By Fill */

/* ---- Methods ---- */

struct own {
    bool counted;
    size_t wanted; /* Fill: bytes that are still to come */
};

static void count(struct grpc_call *call)
{
    struct own *own = call->own;

    if (!own->counted) {
        own->counted = true;
        atomic_fetch_add(&calls_open, 1);
    }
}

static void closed(struct grpc_call *call)
{
    const struct own *own = call->own;

    if (own->counted) {
        atomic_fetch_sub(&calls_open, 1);
    }
}

static void echo(struct grpc_call *call, const void *bytes, size_t n)
{
    count(call);
    text_add(grpc_message_begin(call), bytes, n);
    grpc_message_end(call);
    if (call->method->unary) {
        grpc_end(call, 0, NULL);
    }
}

/* Echoes all but the first and the last byte from a blob. */
static void echo_by_blob(struct grpc_call *call, const void *bytes, size_t n)
{
    enum { PART_BYTES = 7001 };
    struct budget_account account = {.budget = call->loop->server->budget, .forces = true};
    struct blob *blob = blob_new(&account);
    const char *text = bytes;

    for (size_t at = 1; at < n - 1; at += PART_BYTES) {
        struct text part = {0};
        text_add(&part, text + at, n - 1 - at < PART_BYTES ? n - 1 - at : PART_BYTES);
        blob_add(blob, &part);
    }
    blob_complete(blob);
    budget_account_settle(&account);
    struct text *message = grpc_message_begin(call);
    text_add(message, text, 1);
    grpc_message_add_blob(call, blob);
    blob_release(blob);
    text_add(message, text + n - 1, 1);
    grpc_message_end(call);
    grpc_end(call, 0, NULL);
}

static void hold(struct grpc_call *call, const void *bytes, size_t n)
{
    count(call);
}

static void hold_finished(struct grpc_call *call)
{
}

static void refuse(struct grpc_call *call, const void *bytes, size_t n)
{
    count(call);
    grpc_end(call, GRPC_INVALID_ARGUMENT, "no: 100% wrong\n");
}

/* Begins an answer, as a range does that is written in parts. */
static void begin_only(struct grpc_call *call, const void *bytes, size_t n)
{
    count(call);
    struct text *text = grpc_message_begin(call);
    memset(text->bytes, 0, text->n); /* If it left, it would look like an empty message */
}

/* Sends messages of 10,000 bytes, as long as few bytes wait. */
static void fill_sent(struct grpc_call *call)
{
    static const char bytes[10000];
    struct own *own = call->own;

    while (own->wanted > 0 && grpc_has_room(call)) {
        text_add(grpc_message_begin(call), bytes, sizeof(bytes));
        grpc_message_end(call);
        own->wanted -= own->wanted < sizeof(bytes) ? own->wanted : sizeof(bytes);
        atomic_fetch_add(&bytes_made, sizeof(bytes));
    }
    if (own->wanted == 0) {
        grpc_end(call, 0, NULL);
    }
}

static void fill(struct grpc_call *call, const void *bytes, size_t n)
{
    struct own *own = call->own;
    char number[32];

    count(call);
    snprintf(number, sizeof(number), "%.*s", (int)n, (const char *)bytes);
    own->wanted = strtoul(number, NULL, 10);
    fill_sent(call);
}

static const struct grpc_method methods[] = {
    {"/test.Test/Echo", sizeof(struct own), true, echo, NULL, NULL, closed},
    {"/test.Test/EchoAll", sizeof(struct own), false, echo, NULL, NULL, closed},
    {"/test.Test/Blob", sizeof(struct own), true, echo_by_blob, NULL, NULL, closed},
    {"/test.Test/Hold", sizeof(struct own), true, hold, NULL, NULL, closed},
    {"/test.Test/HoldAll", sizeof(struct own), false, hold, hold_finished, NULL, closed},
    {"/test.Test/Refuse", sizeof(struct own), true, refuse, NULL, NULL, closed},
    {"/test.Test/Begin", sizeof(struct own), true, begin_only, NULL, NULL, closed},
    {"/test.Test/Fill", sizeof(struct own), false, fill, hold_finished, fill_sent, closed},
};

static const struct grpc_method *method_find(const char *path, size_t length)
{
    for (size_t i = 0; i < sizeof(methods) / sizeof(methods[0]); i++) {
        if (strlen(methods[i].path) == length && memcmp(methods[i].path, path, length) == 0) {
            return &methods[i];
        }
    }
    return NULL;
}

static const struct grpc_api methods_api = {.find = method_find};

/* ---- The server ---- */

static struct fixture *grpc_start(void **state)
{
    struct fixture *f = *state;

    f->options.etcd_listen = "127.0.0.1:0";
    f->options.grpc_api = &methods_api;
    start(state);
    snprintf(f->address, sizeof(f->address), "127.0.0.1:%u", f->server->etcd_port);
    return f;
}

#endif
