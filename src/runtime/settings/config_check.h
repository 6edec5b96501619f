/* Checks the relations between settings, and the form of addresses. Used by config.c only. */
#ifndef TIERKV_RUNTIME_SETTINGS_CONFIG_CHECK_H
#define TIERKV_RUNTIME_SETTINGS_CONFIG_CHECK_H

#include "runtime/settings/config.h"

struct config_objection {
    enum config_setting setting; /* The setting that the user must change */
    char reason[512];            /* The error message, as one line */
};

/* Checks all settings. Returns 0, or -1 with the first fault in *objection. */
int config_check(const struct config *config, struct config_objection *objection);

#endif
