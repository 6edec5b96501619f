/* Reports a crash in one log line: signal, version, thread and backtrace. The process then ends by that signal, with
 * a core dump where the system makes them. If the signal cannot end it, it exits with 128 plus the signal's number.
 *
 * A frame is FILE+OFFSET, which addr2line takes. If the report cannot be written, the process still ends. */
#ifndef TIERKV_RUNTIME_CRASH_H
#define TIERKV_RUNTIME_CRASH_H

/* Before any other thread exists. `version` is borrowed for ever. */
void crash_open(const char *version);

/* From now on a bad access within the memory map of `file` writes a line to the file `note`, durably: the disk could
 * not read a page, or the file is short or damaged. So does a crash within LMDB, which trusts its pages.
 * The paths are copied. NULL: no file is watched. Main thread. */
void crash_watch(const char *file, const char *note);

#endif
