/* What one setting demands of others, and of texts that are addresses. Used by config.c only. */
#ifndef TIERKV_RUNTIME_SETTINGS_CONFIG_CHECK_H
#define TIERKV_RUNTIME_SETTINGS_CONFIG_CHECK_H

#include "runtime/settings/config.h"

struct config_objection {
    enum config_setting setting; /* The one to change */
    char reason[512];            /* One line */
};

/* 0, or -1 with what is wrong first. */
int config_check(const struct config *config, struct config_objection *ret_objection);

#endif
