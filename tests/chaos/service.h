/* What a whole and healthy cluster does. Main thread only. */
#ifndef TIERKV_TESTS_DISTURBANCE_SERVICE_H
#define TIERKV_TESTS_DISTURBANCE_SERVICE_H

#include "chaos/client.h"

/* Every node takes a write in every API, and its watches tell of it. Its redirects lead to the leader. */
void service_expect(struct client *client);

#endif
