/* Work that another thread does, and then puts into the inbox of its owner. Jobs of different kinds
 * can share that inbox, because each brings its callback. */
#ifndef TIERKV_RUNTIME_INBOX_JOB_H
#define TIERKV_RUNTIME_INBOX_JOB_H

#include "runtime/inbox.h"

struct inbox_job {
    struct inbox_item item;
    void (*done)(struct inbox_job *job); /* Called by the inbox's consumer. May free the job */
};

#endif
