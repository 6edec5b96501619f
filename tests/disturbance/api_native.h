/* What only the native API can do. */
#ifndef TIERKV_TESTS_DISTURBANCE_API_NATIVE_H
#define TIERKV_TESTS_DISTURBANCE_API_NATIVE_H

#include "disturbance/store.h"

/* Tells the chronicle the newest versions of the key. */
void api_native_versions(struct client *client, const char *key, bool is_stale);

#endif
