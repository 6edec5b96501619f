/* Remembers which check has found damage in stored data, so that a log line can name that check.
 *
 * Many checks return the same error code. Each wraps its code in DAMAGE_FOUND, which notes the
 * place in the source. The function that reports the error takes the note. Each thread has one
 * note, and a later finding replaces an earlier one.
 */
#ifndef TIERKV_BASE_DAMAGE_SITE_H
#define TIERKV_BASE_DAMAGE_SITE_H

/* Notes this file and line, and evaluates to `code`. */
#define DAMAGE_FOUND(code) (damage_site_note(__FILE__, __LINE__), (code))

struct damage_site {
    char text[64];  /* The end of a message, such as " (found at warm/table.c:120)", or empty */
    char place[48]; /* The place alone, such as "warm/table.c:120", for a field of a log line */
};

/* Stores this thread's note; call it through DAMAGE_FOUND. `file` must be a literal. Leaves errno
 * unchanged. */
__attribute__((cold)) void damage_site_note(const char *file, int line);

/* Returns this thread's note, and forgets it. The text is empty if there is no note. */
struct damage_site damage_site_take(void);

/* Forgets this thread's note, so that a later error does not name a check that is not its cause. */
void damage_site_clear(void);

#endif
