/* GET /tiers/usage: in which tiers this node keeps the keys of a prefix. */
#ifndef TIERKV_API_NATIVE_LIST_USAGE_H
#define TIERKV_API_NATIVE_LIST_USAGE_H

#include "front/http/report.h"

void list_usage_report(struct report *report);

#endif
