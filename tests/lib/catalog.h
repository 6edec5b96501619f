/* Services in the cluster of lib/consul.h. Bodies are written with ' in place of ". */
#ifndef TIERKV_TESTS_CATALOG_H
#define TIERKV_TESTS_CATALOG_H

#include "lib/consul.h"

/* The address from which the requests below come. NULL: 127.0.0.1. */
extern const char *catalog_client;

/* A PUT must be answered with this status, and a body that contains the text. */
void catalog_put_gets(const char *path, const char *body, long status, const char *text);
void catalog_put(const char *path, const char *body);
void catalog_register(const char *body);
/* Picks values from the answer of a GET by a path such as "Checks.Status". It goes through all elements of
 * lists, and "*" through all members of objects. Returns them with blanks between them, or the text of an
 * error. Valid until the next call. */
const char *catalog_pick(const char *path, const char *members);
#define EXPECT_PICK(path, members, text) assert_string_equal(catalog_pick(path, members), text)
uint64_t catalog_index_of(const char *path);

#endif
