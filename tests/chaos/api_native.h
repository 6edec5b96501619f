/* What only the native API can do. */
#ifndef TIERKV_TESTS_DISTURBANCE_API_NATIVE_H
#define TIERKV_TESTS_DISTURBANCE_API_NATIVE_H

#include "chaos/store.h"

/* Tells the chronicle the newest versions of the key. */
void api_native_versions(struct client *client, const char *key, bool is_stale);

/* Reads the keys by one transaction. Returns whether there was an answer. */
bool api_native_get_all(struct client *client, const char *const keys[], size_t n,
                        struct reading *ret_reading);
/* Reads what the client's node itself has, at the level stale. Returns whether it has the key. */
bool api_native_glance(struct client *client, const char *key, struct entry *ret_entry);

#endif
