/* Loading a configuration from arguments and files, for the tests of config*.c. */
#ifndef TIERKV_TESTS_CONFIG_FIXTURE_H
#define TIERKV_TESTS_CONFIG_FIXTURE_H

#include "lib/whole_file.h"
#include "runtime/settings/config.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* What config_load made of some arguments. */
struct loaded {
    struct config config;
    enum config_action action;
    int result;
    char error_text[512];
};

/* The arguments end with NULL; --data-dir is added, since every run needs it. */
static inline struct loaded load(const char *const *arguments)
{
    static char program[] = "tierkvd", data_dir[] = "--data-dir=/d";
    char *argv[24] = {program, data_dir};
    int argc = 2;
    for (size_t i = 0; arguments[i] != NULL; i++) {
        argv[argc++] = (char *)(uintptr_t)arguments[i];
    }
    struct loaded loaded = {.action = CONFIG_RUN};
    loaded.result = config_load(&loaded.config, argc, argv, &loaded.action, loaded.error_text,
                                sizeof(loaded.error_text));
    return loaded;
}

#define LOAD(...) load((const char *const[]){__VA_ARGS__ __VA_OPT__(, ) NULL})

static inline void assert_loads(const struct loaded *loaded)
{
    if (loaded->result != 0) {
        fail_msg("%s", loaded->error_text);
    }
}

/* A refusal whose message has all of these parts. */
static inline void assert_refused(struct loaded loaded, const char *const *parts)
{
    config_close(&loaded.config);
    assert_int_equal(loaded.result, -1);
    assert_null(strchr(loaded.error_text, '\n'));
    for (; *parts != NULL; parts++) {
        if (strstr(loaded.error_text, *parts) == NULL) {
            fail_msg("\"%s\" is not in \"%s\"", *parts, loaded.error_text);
        }
    }
}

#define REFUSED(loaded, ...) assert_refused((loaded), (const char *const[]){__VA_ARGS__, NULL})

/* A configuration file with this text, in a path that the next call reuses. */
static char file_path[] = "/tmp/config_test.XXXXXX";

static inline int make_file_path(void **unused)
{
    int fd = mkstemp(file_path);
    return fd < 0 ? -1 : close(fd);
}

static inline int remove_file(void **unused)
{
    return unlink(file_path);
}

static inline const char *file_with(const char *text)
{
    whole_file_write_text(file_path, text);
    return file_path;
}

#endif
