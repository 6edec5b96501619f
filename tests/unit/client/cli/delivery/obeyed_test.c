/* Which variables make a value run as code. */
#include "client/cli/delivery/obeyed.h"

#include "lib/test.h"

#include <stdio.h>
#include <string.h>

/* `names` have blanks between them. */
static void expect(bool runs, const char *value, const char *names)
{
    for (const char *at = names; *at != '\0'; at += strspn(at, " ")) {
        char name[64];
        at += snprintf(name, sizeof(name), "%.*s", (int)strcspn(at, " "), at);
        if (obeyed_runs_code(name, value) != runs) {
            fail_msg("%s=%s is judged wrongly", name, value);
        }
    }
}

static void shells_loaders_and_runtimes_are_known(void **state)
{
    expect(
        true, "x",
        "PATH BASH_ENV PS4 SHELLOPTS BASH_FUNC_LS__ PROMPT_COMMAND IFS ZDOTDIR HOME "
        "XDG_CONFIG_HOME "
        "LD_PRELOAD DYLD_INSERT_LIBRARIES GCONV_PATH GLIBC_TUNABLES OPENSSL_CONF OPENSSL_MODULES "
        "PYTHONPATH PYTHONWARNINGS PYTHONSTARTUP NODE_OPTIONS NPM_CONFIG_SCRIPT_SHELL PERL5OPT "
        "PERLLIB PERL5LIB RUBYOPT GEM_PATH JAVA_TOOL_OPTIONS _JAVA_OPTIONS JDK_JAVA_OPTIONS "
        "JAVA_OPTS CLASSPATH PHPRC PHP_INI_SCAN_DIR DOTNET_STARTUP_HOOKS CORECLR_PROFILER_PATH "
        "LUA_INIT LUA_INIT_5_4 LUA_CPATH ERL_FLAGS ERL_AFLAGS R_PROFILE_USER GIT_SSH_COMMAND "
        "GIT_CONFIG_KEY_0 GIT_ASKPASS SSH_ASKPASS LESSOPEN PAGER TAR_OPTIONS");
}

static void ordinary_settings_pass(void **state)
{
    expect(false, "/a b$",
           "DB_HOST DATA_PATH PATHS LDAP_URL HOME_URL NODE_ENV NODE_ID GIT_COMMIT GIT_URL "
           "JAVA_VERSION "
           "PYTHONUNBUFFERED PYTHON_VERSION RAILS_ENV DOTNET_ENVIRONMENT ASPNETCORE_URLS "
           "PHP_MEMORY_LIMIT "
           "NPM_CONFIG_LOGLEVEL RUST_LOG GOMAXPROCS TZ LANG PORT USER HTTP_PROXY CORS_ORIGIN "
           "ENVIRONMENT");
}

static void common_words_pass_with_plain_values(void **state)
{
    expect(false, "production", "ENV BROWSER");
    expect(false, "ops@example.com", "CC");
    expect(true, "$(id)", "ENV BROWSER CC SECONDS");
    expect(true, "/tmp/x", "ENV BROWSER CC");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(shells_loaders_and_runtimes_are_known),
        cmocka_unit_test(ordinary_settings_pass),
        cmocka_unit_test(common_words_pass_with_plain_values),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
