/* What marks a value as a whole file, where neither a hint nor the schema says that its key is a setting. A broken file
 * has these marks, too. Private to this folder. */
#ifndef TIERKV_BASE_FORM_PLAIN_H
#define TIERKV_BASE_FORM_PLAIN_H

#include "base/form/form.h"
#include "base/form/marker.h"

/* The key has the syntax's file extension. Or the value is markup, begins like a member of a document, or has
 * several lines. An array of JSON and a PEM block are plain values. */
bool whole_is_document(enum form_syntax syntax, const struct form_key *key);
/* The key has a common file extension, or the value has a line end or is binary. */
bool whole_is_file(const struct form_key *key);

#endif
