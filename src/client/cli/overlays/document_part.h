/* Merges a few settings into a large Spring document, at a cost that follows only those few.
 *
 * A document's *part* for an overlay has each setting whose normalized name equals one of the
 * overlay, or lies above or below it. It also has the conditions and directives. So the part decides
 * like the whole document whether the overlay may be merged, and only the part changes then.
 *
 * The first copy of a part *opens* the document. Until it is closed, only these functions may use
 * its settings. Those that return a bool return false if out of memory. No I/O.
 */
#ifndef TIERKV_CLIENT_CLI_OVERLAYS_DOCUMENT_PART_H
#define TIERKV_CLIENT_CLI_OVERLAYS_DOCUMENT_PART_H

#include "client/cli/overlays/documents.h"
#include "client/cli/overlays/overlay.h"

/* Fills the empty list `part` with a sorted copy of the part for `upper`. Free it even after a
 * failure. */
bool document_part_copy(struct document *document, const struct settings *upper,
                        struct settings *part);
/* Replaces the part `before` with `after`, which overlay_add_to_part() has made from it. */
bool document_part_store(struct document *document, const struct settings *before,
                         const struct settings *after, enum overlay_kind kind);
/* Makes the settings a sorted list again. Does nothing unless the document is open. */
void document_part_close(struct document *document);

#endif
