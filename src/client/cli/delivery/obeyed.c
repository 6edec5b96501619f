/* See obeyed.h. The patterns are those of fnmatch() with FNM_EXTMATCH. They are narrow on purpose: NODE_ENV,
 * GIT_COMMIT and PYTHONUNBUFFERED are ordinary settings. */
#include "client/cli/delivery/obeyed.h"

#include <fnmatch.h>
#include <stddef.h>
#include <string.h>

/* clang-format off */
static const char *const patterns[] = {
    /* Shells */
    "PATH", "BASH_ENV", "BASHOPTS", "SHELLOPTS", "BASH_FUNC_*", "BASH_LOADABLES_PATH",
    "BASH_XTRACEFD", "BASH_COMPLETION_*", "PS[0-4]", "PROMPT_COMMAND", "IFS", "CDPATH",
    "GLOBIGNORE", "EXECIGNORE", "MAILPATH", "FPATH", "ZDOTDIR", "NULLCMD", "READNULLCMD", "FCEDIT",
    "INPUTRC", "SHELL", "PSMODULEPATH",
    /* Where programs find their start-up files */
    "HOME", "XDG_@(CONFIG|DATA)_@(HOME|DIRS)",
    /* Loaders and libc */
    "LD_*", "DYLD_*", "GCONV_PATH", "GETCONF_DIR", "GLIBC_TUNABLES", "LOCPATH", "NLSPATH",
    "MALLOC_TRACE", "HOSTALIASES", "RESOLV_HOST_CONF",
    /* Libraries with plug-ins */
    "OPENSSL_@(CONF|CONF_INCLUDE|ENGINES|MODULES)", "KRB5_@(CONFIG|KDC_PROFILE)", "GSS_MECH_CONFIG",
    "SASL_@(PATH|CONF_PATH)", "ODBC?(SYS|INST)INI", "@(LIBMYSQL|MARIADB)_PLUGIN@(S|_DIR)",
    "GTK?(3)_@(MODULES|PATH)", "GIO_@(EXTRA_MODULES|MODULE_DIR)", "QT_*PLUGIN_PATH",
    "GST_PLUGIN_*PATH*", "LIB@(GL|VA)_DRIVERS_PATH", "MAGICK_*_PATH",
    /* Python */
    "PYTHON@(PATH|HOME|STARTUP|INSPECT|BREAKPOINT|WARNINGS|USERBASE|EXECUTABLE|PLATLIBDIR|PYCACHEPREFIX|_PRESITE)",
    "__PYVENV_LAUNCHER__", "PYTEST_@(ADDOPTS|PLUGINS)", "GUNICORN_CMD_ARGS",
    "@(PIP|UV)_@(CONFIG_FILE|?(EXTRA_)INDEX_URL|FIND_LINKS)",
    /* JavaScript. npm reads its settings in either case */
    "NODE_@(OPTIONS|PATH|REPL_EXTERNAL_MODULE|COMPILE_CACHE)",
    "NPM_CONFIG_!(LOGLEVEL|PRODUCTION|COLOR|FUND|AUDIT|PROGRESS|UPDATE_NOTIFIER)",
    "YARN_@(RC_FILENAME|YARN_PATH|PLUGINS)", "BUN_OPTIONS", "ELECTRON_RUN_AS_NODE",
    /* Perl and Ruby */
    "PERL?(5)LIB", "PERL5@(OPT|DB|DB_THREADED|SHELL)", "PERLDB_OPTS", "PERLIO?(_DEBUG)",
    "PERL_USE_UNSAFE_INC", "RUBY@(OPT|LIB|PATH|SHELL|GEMS_GEMDEPS)", "GEM_@(HOME|PATH)", "GEMRC",
    "BUNDLE_@(GEMFILE|PATH|APP_CONFIG)", "BUNDLER_SETUP", "IRBRC",
    /* Java, and the scripts that start it */
    "CLASSPATH", "@(JAVA|JRE|JDK)_HOME", "JAVA?(_)CMD", "?(_|JDK_|IBM_|OPENJ9_)JAVA_OPTIONS",
    "JAVA_TOOL_OPTIONS", "@(JAVA|JVM|JRUBY|CATALINA|MAVEN|GRADLE|ANT|SBT)_OPTS", "*_JAVA_OPTS",
    "JAVA_OPTS_APPEND", "LOADER_@(PATH|MAIN)",
    /* PHP */
    "PHPRC", "PHP_INI_SCAN_DIR",
    /* .NET and Mono */
    "DOTNET_@(STARTUP_HOOKS|ADDITIONAL_DEPS|SHARED_STORE|ROOT*|HOST_PATH|GCNAME|GCPATH|*PROFILER*|ENABLE_PROFILING)",
    "COR?(ECLR)_@(PROFILER*|ENABLE_PROFILING)", "COMPLUS_*", "ASPNETCORE_HOSTINGSTARTUPASSEMBLIES",
    "MONO_@(PATH|ENV_OPTIONS|CONFIG|CFG_DIR|GAC_PREFIX)",
    /* Lua, Tcl, R, Erlang, Julia, Guile and awk */
    "LUA_@(INIT|PATH|CPATH)?(_[0-9]*)", "TCLLIBPATH", "TCL_LIBRARY",
    "R_@(PROFILE|ENVIRON|LIBS)?(_USER|_SITE)", "R_HOME", "ERL_@(?([AZ])FLAGS|LIBS)",
    "ELIXIR_ERL_OPTIONS", "JULIA_@(LOAD|DEPOT)_PATH", "GUILE_LOAD_*PATH", "AWK?(LIB)PATH",
    /* git and ssh */
    "GIT_@(SSH|SSH_COMMAND|PROXY_COMMAND|EXTERNAL_DIFF|EXEC_PATH|TEMPLATE_DIR|DIR|COMMON_DIR|ALLOW_PROTOCOL|PAGER|EDITOR|SEQUENCE_EDITOR)",
    "GIT_CONFIG?(_COUNT|_PARAMETERS|_GLOBAL|_SYSTEM|_KEY_*|_VALUE_*)", "*_ASKPASS",
    "SSH_SK_@(PROVIDER|HELPER)", "SSH_PKCS11_HELPER",
    /* Commands that other tools run */
    "EDITOR", "VISUAL", "PAGER", "@(MAN|SYSTEMD_|PSQL_|AWS_)PAGER",
    "@(SUDO|SYSTEMD|KUBE|PSQL)_EDITOR", "LESS@(OPEN|CLOSE)", "VIMINIT", "EXINIT", "PSQLRC",
    "TAR_OPTIONS", "RSYNC_@(RSH|CONNECT_PROG)", "CURL_HOME", "WGETRC", "KUBECONFIG",
    "AWS_CONFIG_FILE",
    /* Builds */
    "?(GNU)MAKEFLAGS", "MAKEFILES", "GOFLAGS", "GOROOT", "RUSTC?(_WRAPPER|_WORKSPACE_WRAPPER)",
    "RUSTFLAGS", "CARGO_TARGET_*_@(RUNNER|LINKER)", "GCC_EXEC_PREFIX", "COMPILER_PATH",
};
/* clang-format on */

/* These are ordinary names of settings, too, such as ENV=production. Only a path, an expansion or a command with
 * arguments makes them run code. Shells evaluate the last five as arithmetic. */
#define COMMON_WORDS "@(ENV|BROWSER|CC|CXX|RANDOM|SECONDS|OPTIND|LINENO|TMOUT)"
#define SHELL_SIGNS  "/$`\\;|&<>()[ \t\n"

bool obeyed_runs_code(const char *name, const char *value)
{
    for (size_t i = 0; i < sizeof(patterns) / sizeof(patterns[0]); i++) {
        if (fnmatch(patterns[i], name, FNM_EXTMATCH) == 0) {
            return true;
        }
    }
    return fnmatch(COMMON_WORDS, name, FNM_EXTMATCH) == 0 && strpbrk(value, SHELL_SIGNS) != NULL;
}
