/* Where the commands of Redis have their keys, values and times to live. */
#ifndef TIERKV_BENCH_TIERBENCH_TRACE_FORMATS_REDIS_COMMANDS_H
#define TIERKV_BENCH_TIERBENCH_TRACE_FORMATS_REDIS_COMMANDS_H

#include "tierbench/trace/formats/format.h"

/* A letter gives the role of each argument:
 *
 *   r w d  a key that is read, written, deleted
 *   u      a key that is written and keeps its time to live
 *   x      a key that is read and then deleted
 *   b      like u, unless it is the last argument
 *   v      a value, which adds to the size of the key before it
 *   s m    its time to live, in seconds or milliseconds
 *   S M    its time to die, likewise
 *   o      an option; EX, PX, EXAT and PXAT make the next argument one of these times; KEEPTTL
 *   n      how many keys follow; nothing behind them counts
 *   t      an option, or a key that is read if it stands between STREAMS and the first ID
 *   -      anything else */
struct redis_shape {
    const char *first;    /* Roles of the first arguments */
    const char *repeated; /* Roles of the remaining arguments, repeated in a cycle */
    const char *names;    /* Names of the commands, each followed by a blank */
};

/* All argument layouts. Entry 0 is for commands without keys. */
extern const struct redis_shape redis_shapes[];

/* Returns a command's index in redis_shapes, or 0 if it is unknown. This is a callback for
 * op_parse(). */
char redis_shape_of(struct text name);

#endif
