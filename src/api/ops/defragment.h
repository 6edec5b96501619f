/* POST /defragment: this node gives unused disk space back, and answers when that is done. */
#ifndef TIERKV_API_OPS_DEFRAGMENT_H
#define TIERKV_API_OPS_DEFRAGMENT_H

#include "front/http/report.h"
#include "front/http/write.h"

void defragment_endpoint(const struct write_request *write);
/* Serves POST /defragment?node=ID. That member starts to defragment, and responds at once with a
 * ticket number. A later request with &ticket=N tells whether the work is done. */
void defragment_report(struct report *report);

#endif
