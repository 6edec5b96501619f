/* Recognizes overlays that were written as patches for kustomize. It merges lists by the names of
 * their items and obeys $patch, whereas an overlay replaces a list as a whole. Both agree on a
 * list with the *marker*, the item {$patch: replace}. No I/O. */
#ifndef TIERKV_CLIENT_CLI_OVERLAYS_KUSTOMIZE_H
#define TIERKV_CLIENT_CLI_OVERLAYS_KUSTOMIZE_H

#include "document/flat/settings.h"

/* Fills the empty list `plain` with the settings of `upper`, without their markers. Fails if
 * kustomize would apply `upper` to `lower` differently: if `upper` has another $patch, or an unmarked
 * list that drops something which kustomize would keep. `lower` must be sorted. Free `plain` even
 * after a failure. */
bool kustomize_overlay_read(const struct settings *lower, const struct settings *upper,
                            struct settings *plain, struct settings_format_error *ret_error);

#endif
