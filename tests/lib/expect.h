/* How a test sends a request and checks the answer. Any thread.
 *
 *     expect(NODE(cluster, 0), "PUT /key/%s?flags=1 {'a':1}", 200, "~revision", key);
 *
 * A request is a format as for printf(), with its arguments at the end of the call. It has one of the forms
 * "METHOD /path", "METHOD /path BODY", "METHOD /path\nHEADER" and "METHOD /path\nHEADER\n\nBODY".
 *
 * The wanted body has one of these forms:
 *     ""         any body
 *     "{'a':1}"  JSON with at least these members, at each depth; a list has exactly these elements
 *     "=text"    exactly this text
 *     "^text"    a body that begins with it
 *     "~text"    a body that contains it
 *
 * In both, ' stands for ", and ` for an apostrophe. The arguments of a format stay as they are.
 */
#ifndef TIERKV_TESTS_EXPECT_H
#define TIERKV_TESTS_EXPECT_H

#include "lib/cluster.h"
#include "lib/http.h"
#include "lib/wait.h"

/* Where a request goes, and how. Further members of struct http_request may follow, such as .follow = true. */
#define AT(...)                        ((struct http_request){.address = __VA_ARGS__})
#define NODE(...)                      NODE_WITH(__VA_ARGS__, )
#define NODE_WITH(cluster, index, ...) AT(cluster_address(cluster, index), __VA_ARGS__)

/* To this thread's last request. The next one frees it. */
extern thread_local struct http_answer answer;

/* Returns the status; 0: there was no answer. */
__attribute__((format(printf, 2, 3))) long ask(struct http_request node, const char *request, ...);

/* These take (node, request, status, wanted, ...). says() returns whether the answer is the wanted one.
 * expect() fails the test if it is not. eventually() asks again for up to WAIT_MS_MAX, and evaluates its
 * arguments each time. */
#define says(...)   expect_by(__FILE__, __LINE__, UINT64_MAX, __VA_ARGS__)
#define expect(...) ((void)expect_by(__FILE__, __LINE__, 0, __VA_ARGS__))
#define eventually(...)                                                                            \
    for (struct wait asking = wait_new();                                                          \
         !expect_by(__FILE__, __LINE__, asking.end_ms, __VA_ARGS__);)                              \
    wait_pause(&asking, 5)
__attribute__((format(printf, 5, 8))) bool expect_by(const char *file, int line, uint64_t end_ms,
                                                     struct http_request node, const char *request,
                                                     long status, const char *wanted, ...);

/* Whether the last answer has the wanted body. */
bool answered(const char *wanted);
/* A part of its JSON by a path such as "keys.0.value"; "": all of it. Valid until the next request. If
 * the part is absent, they return NULL, 0 and "". */
json_t *answered_json(const char *path);
uint64_t answered_number(const char *path);
const char *answered_text(const char *path);

/* Formats a wanted body or a header. Valid for three more calls on this thread. */
__attribute__((format(printf, 1, 2))) const char *textf(const char *format, ...);

#endif
