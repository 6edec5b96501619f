/* Shows the progress of a long command in one line on standard error. The line appears only on a
 * terminal, and only while the program runs in the foreground. Only one thread may call at a time.
 */
#ifndef TIERKV_BASE_PROGRESS_H
#define TIERKV_BASE_PROGRESS_H

#include <stdint.h>

#define PROGRESS_MIB(bytes) ((double)(bytes) / (1 << 20))

/* Shows the text, the percentage unless `total` is 0, and the time since the first call. `total`
 * may be an estimate. Call it as often as you like: it draws five times a second at most. The text
 * is printable ASCII. */
__attribute__((format(printf, 3, 4))) void progress_show(uint64_t done, uint64_t total,
                                                         const char *format, ...);
/* Erases the progress line, if one is shown. Call this before other output, and at the end. */
void progress_clear(void);

#endif
