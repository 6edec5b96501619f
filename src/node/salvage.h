/* The setting `salvage`: a node without other members gives up the damaged parts of its index (tiers/salvage.h), and
 * logs them. Main thread, before the engine opens. */
#ifndef TIERKV_NODE_SALVAGE_H
#define TIERKV_NODE_SALVAGE_H

#include <stdbool.h>
#include <stddef.h>

/* 0, also if nothing is damaged; or -1 with error_text. A preview changes nothing. */
int salvage_run(const char *warm_path, bool is_preview, char *error_text, size_t error_text_size);

#endif
