/* POST /defragment: this node gives unused disk space back, and answers when that is done. */
#ifndef TIERKV_API_OPS_DEFRAGMENT_H
#define TIERKV_API_OPS_DEFRAGMENT_H

#include "front/http/write.h"

void defragment_endpoint(const struct write_request *write);

#endif
