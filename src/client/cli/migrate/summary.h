/* The summary in the last line that an import or export prints. It has two lists, to which any
 * module may add: the things that were not copied, and other notes. Each list holds 24 entries, and
 * drops further ones. */
#ifndef TIERKV_CLIENT_CLI_MIGRATE_SUMMARY_H
#define TIERKV_CLIENT_CLI_MIGRATE_SUMMARY_H

/* Adds an entry such as "earlier versions" to the list after "not copied: ". Duplicates are
 * ignored. */
__attribute__((format(printf, 1, 2))) void summary_omit(const char *format, ...);
/* Adds a note such as "revisions are kept". Notes are printed at the end of the summary. */
__attribute__((format(printf, 1, 2))) void summary_note(const char *format, ...);
/* Appends the summary to the current line of standard output. With `as_json`, prints the fields
 * "not_copied" and "notes" of an open JSON object, each preceded by a comma. */
void summary_print(bool as_json);

#endif
