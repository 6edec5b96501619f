/* Where the commands of Redis have their keys, values and times to live. */
#ifndef TIERKV_BENCH_TIERBENCH_TRACE_FORMATS_REDIS_COMMANDS_H
#define TIERKV_BENCH_TIERBENCH_TRACE_FORMATS_REDIS_COMMANDS_H

#include "tierbench/trace/formats/format.h"

/* The argument layout of a group of commands. A letter gives the role of each argument:
 *
 *   r w d  a key that is read, written, deleted
 *   u      a key that is written and keeps its time to live
 *   x      a key that is read and then deleted
 *   b      like u, but ignored if it is the last argument (a timeout)
 *   v      a value, which adds to the size of the key before it
 *   s m    the preceding key's time to live, in seconds or milliseconds
 *   S M    the preceding key's expiry as Unix time, in seconds or milliseconds
 *   o      an option: KEEPTTL, or EX, PX, EXAT or PXAT, which make the next role s, m, S or M
 *   n      how many keys follow; arguments after these keys are ignored
 *   t      an option, or a key that is read if it stands between STREAMS and the first ID
 *   -      anything else
 */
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
