/* Calls of etcd's JSON gateway. In their bodies, 'x' stands for "x", <x> for "x" in base64, and @3 for the
 * revision that is 3 after `began`. */
#ifndef TIERKV_TESTS_GATEWAY_H
#define TIERKV_TESTS_GATEWAY_H

#include <jansson.h>
#include <stdint.h>

/* The caller frees it. */
char *gateway_body(const char *text, uint64_t began);
/* Drops what differs between clusters, and counts revisions from the beginning of the store. */
void gateway_normalize(json_t *value, uint64_t began);
/* The status, and the objects of the body or its text. */
json_t *gateway_answer(const char *address, const char *path, const char *body, uint64_t began);
/* The text of a member of an answer, by its names. The caller frees it. NULL: it is absent. */
char *gateway_text(const char *address, const char *path, const char *body, const char *name,
                   const char *under);
/* The present one. */
uint64_t gateway_revision(const char *address);
/* Whether the answer has that status. */
bool gateway_says(const char *address, const char *path, const char *body, long status);

#endif
