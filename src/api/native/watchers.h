/* GET /watchers: who watches a key or a prefix on this node, by any API, and what each has been sent. */
#ifndef TIERKV_API_NATIVE_WATCHERS_H
#define TIERKV_API_NATIVE_WATCHERS_H

#include "front/http/report.h"

void watchers_report(struct report *report);

#endif
