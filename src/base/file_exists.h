/* Tells a file that is absent from one that cannot be reached. Any thread. */
#ifndef TIERKV_BASE_FILE_EXISTS_H
#define TIERKV_BASE_FILE_EXISTS_H

#include <stddef.h>

/* 1, 0, or -1 if that is not known: error_text then names path and cause. */
int file_exists(const char *path, char *error_text, size_t error_text_size);

/* Writes "cannot ACTION PATH: CAUSE" from errno, with the process's user if rights are lacking. Returns -1. */
int file_explain(const char *action, const char *path, char *error_text, size_t error_text_size);

#endif
