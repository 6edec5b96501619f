/* Shows how far a pass over many keys has come, its rate, and the time that it still needs. The
 * line appears only on a terminal: see base/progress.h. */
#ifndef TIERKV_CLIENT_CLI_FILES_PACE_H
#define TIERKV_CLIENT_CLI_FILES_PACE_H

#include <stddef.h>
#include <stdint.h>

struct pace {
    const char *name;
    uint64_t began_ms;
    size_t n_all, n_shown;
};

/* If `n_all`, the number of keys, is 0, the line appears only once the pass has lasted a moment. */
struct pace pace_begin(const char *name, size_t n_all);
/* The pass has taken `n_keys`, and `done` of `total` in any unit. It may be called for each key.
 * progress_clear() removes the line. */
void pace_show(struct pace *pace, size_t n_keys, uint64_t done, uint64_t total);

#endif
