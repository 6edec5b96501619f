/* Finds the *partner* of an overlay's document: the earlier document into which it is merged. The
 * head of layers.c has the rules. No I/O. */
#ifndef TIERKV_CLIENT_CLI_OVERLAYS_PAIRING_H
#define TIERKV_CLIENT_CLI_OVERLAYS_PAIRING_H

#include "client/cli/overlays/merger.h"

/* ---- Spring's documents (pairing_profile.c) ---- */

/* Enters a document of the result into the indexes, or with `is_listed` false, removes it. `settings`
 * are all of its settings, or a part (document_part.h). Returns false if out of memory. */
bool pairing_profile_list(struct merger *merger, const struct document *document,
                          const struct settings *settings, bool is_listed);
/* A key like ---2/port that was written by hand, not imported, selects its document by number. */
bool pairing_is_by_number(const struct document *upper);
/* Finds the partner of a Spring document: the last earlier document with the same activation
 * conditions, unless it lies beyond the barrier. Returns false if out of memory. */
bool pairing_profile_find(const struct merger *merger, const struct document *upper,
                          struct document **ret_partner);

/* ---- Kubernetes objects (pairing_object.c) ---- */

bool pairing_is_object(const struct settings *settings);
/* Finds the partner of a Kubernetes object: the earlier object with the same kind, name and
 * namespace. If several objects match, or none, the document number decides. `is_alone` says that
 * `upper` is its layer's only document. Sets *ret_partner to NULL for a new object. */
bool pairing_object_find(struct merger *merger, const struct document *upper, bool is_alone,
                         struct document **ret_partner);

#endif
