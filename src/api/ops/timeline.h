/* The recent past of a node: GET /status/series and GET /status/events. */
#ifndef TIERKV_API_OPS_TIMELINE_H
#define TIERKV_API_OPS_TIMELINE_H

#include "front/http/report.h"

void status_series_report(struct report *report);
void status_events_report(struct report *report);

#endif
