/* Clauses at the end of the last line of a copy. Any part may add some. The line has room for a few dozen, and
 * more are dropped. */
#ifndef TIERKV_CLIENT_CLI_IMPORT_SUMMARY_H
#define TIERKV_CLIENT_CLI_IMPORT_SUMMARY_H

#include <stdbool.h>

/* Adds to the list behind "not copied: ", such as "3 passwords". A text that is there already is not added. */
__attribute__((format(printf, 1, 2))) void summary_omit(const char *format, ...);
/* Adds a clause behind that list, such as "rights are not checked". */
__attribute__((format(printf, 1, 2))) void summary_note(const char *format, ...);
/* Goes on with a line of standard output. In JSON: the members "not_copied" and "notes", each after a comma. */
void summary_print(bool as_json);

#endif
