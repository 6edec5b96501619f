/* POST /defragment: this node gives unused disk space back, and answers when that is done. */
#ifndef TIERKV_API_OPS_DEFRAGMENT_H
#define TIERKV_API_OPS_DEFRAGMENT_H

#include "front/http/report.h"
#include "front/http/write.h"

void defragment_endpoint(const struct write_request *write);
/* With node=ID: that member begins the work, and answers at once with a ticket. With the ticket, it tells whether
 * the work is done. */
void defragment_report(struct report *report);

#endif
