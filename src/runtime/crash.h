/* Reports a crash in one log line: signal, version, thread and backtrace. The process then ends by
 * that signal, with a core dump where the system makes them. If the signal cannot end it, it exits
 * with 128 plus the signal's number.
 *
 * A frame is FILE+OFFSET, which addr2line takes. If the report cannot be written, the process still
 * ends. */
#ifndef TIERKV_RUNTIME_CRASH_H
#define TIERKV_RUNTIME_CRASH_H

/* Installs the handlers for fatal signals. Call it before any other thread exists. `version` is not
 * copied, and must stay valid forever. */
void crash_open(const char *version);

/* Makes the crash handler durably write a line to the file `note` if a crash suggests that `file`
 * is damaged. There are two such cases:
 *
 * - A fault within the memory map of `file`: the disk could not read a page, or the file is
 *   truncated or damaged.
 * - A crash within LMDB, which does not validate its pages.
 *
 * Both paths are copied. A NULL `file` turns this off. Main thread only.
 */
void crash_watch(const char *file, const char *note);

#endif
