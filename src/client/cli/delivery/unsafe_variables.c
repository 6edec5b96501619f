/* Recognizes environment variables that can make a program run foreign code. Names are matched by
 * fnmatch() with FNM_EXTMATCH. The patterns are narrow on purpose: NODE_ENV, GIT_COMMIT and
 * PYTHONUNBUFFERED are ordinary settings. */
#include "client/cli/delivery/unsafe_variables.h"

#include <fnmatch.h>
#include <regex.h>
#include <stddef.h>
#include <string.h>

#define JUDGED_BYTES_MAX 8192 /* Longer values count as unsafe, which bounds the matching time */

/* clang-format off */
/* Variables that are unsafe with any value, because they hold code or a search path for code. */
static const char *const patterns[] = {
    /* Shells */
    "PATH", "BASH_ENV", "BASHOPTS", "SHELLOPTS", "BASH_FUNC_*", "BASH_LOADABLES_PATH",
    "BASH_XTRACEFD", "BASH_COMPLETION_*", "PS4", "PROMPT_COMMAND", "IFS", "CDPATH",
    "GLOBIGNORE", "EXECIGNORE", "MAILPATH", "FPATH", "ZDOTDIR", "NULLCMD", "READNULLCMD",
    "INPUTRC", "PSMODULEPATH",
    /* Loaders and libc */
    "LD_*", "DYLD_*", "GCONV_PATH", "GETCONF_DIR", "LOCPATH", "NLSPATH",
    "MALLOC_TRACE", "HOSTALIASES", "RESOLV_HOST_CONF",
    /* Libraries with plug-ins */
    "OPENSSL_@(CONF_INCLUDE|ENGINES|MODULES)", "GSS_MECH_CONFIG",
    "SASL_@(PATH|CONF_PATH)", "@(LIBMYSQL|MARIADB)_PLUGIN@(S|_DIR)",
    "GTK?(3)_@(MODULES|PATH)", "GIO_@(EXTRA_MODULES|MODULE_DIR)", "QT_*PLUGIN_PATH",
    "GST_PLUGIN_*PATH*", "LIB@(GL|VA)_DRIVERS_PATH", "MAGICK_*_PATH",
    /* Python */
    "PYTHON@(PATH|HOME|STARTUP|INSPECT|USERBASE|EXECUTABLE|PLATLIBDIR|PYCACHEPREFIX|_PRESITE)",
    "__PYVENV_LAUNCHER__", "PYTEST_@(ADDOPTS|PLUGINS)",
    "@(PIP|UV)_@(?(EXTRA_)INDEX_URL|FIND_LINKS)",
    /* JavaScript */
    "NODE_@(PATH|REPL_EXTERNAL_MODULE|COMPILE_CACHE)",
    "YARN_@(RC_FILENAME|YARN_PATH|PLUGINS)", "ELECTRON_RUN_AS_NODE",
    /* Perl and Ruby */
    "PERL?(5)LIB", "PERL5@(DB|DB_THREADED|SHELL)", "PERLDB_OPTS", "PERLIO?(_DEBUG)",
    "PERL_USE_UNSAFE_INC", "RUBY@(LIB|PATH|SHELL|GEMS_GEMDEPS)", "GEM_@(HOME|PATH)", "GEMRC",
    "BUNDLE_PATH", "BUNDLER_SETUP", "IRBRC",
    /* Java, and the scripts that start it */
    "CLASSPATH", "LOADER_@(PATH|MAIN)",
    /* PHP */
    "PHP_INI_SCAN_DIR",
    /* .NET and Mono */
    "DOTNET_@(STARTUP_HOOKS|ADDITIONAL_DEPS|SHARED_STORE|HOST_PATH|GCNAME|GCPATH|*PROFILER*|ENABLE_PROFILING)",
    "COR?(ECLR)_@(PROFILER*|ENABLE_PROFILING)", "ASPNETCORE_HOSTINGSTARTUPASSEMBLIES",
    "MONO_@(PATH|ENV_OPTIONS|CONFIG|CFG_DIR|GAC_PREFIX)",
    /* Lua, Tcl, R, Erlang, Julia, Guile and awk */
    "LUA_@(INIT|PATH|CPATH)?(_[0-9]*)", "TCLLIBPATH", "TCL_LIBRARY",
    "R_@(PROFILE|ENVIRON|LIBS)?(_USER|_SITE)", "ERL_LIBS",
    "JULIA_@(LOAD|DEPOT)_PATH", "GUILE_LOAD_*PATH", "AWK?(LIB)PATH",
    /* git and ssh */
    "GIT_@(SSH|SSH_COMMAND|PROXY_COMMAND|EXTERNAL_DIFF|EXEC_PATH|TEMPLATE_DIR|DIR|COMMON_DIR|ALLOW_PROTOCOL|PAGER|EDITOR|SEQUENCE_EDITOR)",
    "GIT_CONFIG?(_COUNT|_PARAMETERS|_GLOBAL|_SYSTEM|_KEY_*|_VALUE_*)", "*_ASKPASS",
    "SSH_SK_@(PROVIDER|HELPER)", "SSH_PKCS11_HELPER",
    /* Commands that other tools run */
    "LESS@(OPEN|CLOSE)", "VIMINIT", "EXINIT", "TAR_OPTIONS", "RSYNC_@(RSH|CONNECT_PROG)",
    /* Build tools */
    "MAKEFILES", "RUSTC?(_WRAPPER|_WORKSPACE_WRAPPER)",
    "CARGO_TARGET_*_@(RUNNER|LINKER)", "GCC_EXEC_PREFIX", "COMPILER_PATH",
};

/* Parts of extended regular expressions. */
#define PLAIN      "[[:alnum:]_@%+=:,./-]"
#define SIGNS      "$`\\;|&<>()[\t\n" /* Special characters of a shell */
#define WORD       "[^/ " SIGNS "]*"
#define WORDS(one) "^ *((" one ")( +|$))*$"
#define INSTALLED  "((/usr|/usr/local)?/bin/)?"
/* Matches harmless values of a variable that names a command: a program without arguments, or a
 * common pager or editor. Also matches values that are no program: e-mail addresses, a phone
 * number, a person's name. */
#define COMMAND    "^(" INSTALLED "(" WORD "|less( -[A-Z]+)+|" WORD " (-w|--wait))|[[:alnum:]._+-]+@[^/" SIGNS "]*|" \
                   "[0-9 ()+-]+|[A-Z][a-z]+( [A-Z][a-z.]+)+)$"
/* Matches paths where any user can create a file, or where the environment itself can be read as a
 * file. */
#define EXPOSED    "(^|[/:])(tmp|proc|shm|mqueue|fd|stdin|\\.\\.?)([/:]|$)"

/* Variables that are safe only with certain values. */
static const struct {
    const char *names;
    /* A safe value matches the regular expression `ordinary`, and does not match `unless`, which
     * may be NULL. */
    const char *ordinary, *unless;
} judged[] = {
    /* Runtime options: sizes and switches are safe, but modules, agents and debuggers are not. */
    {"@(?(_|JDK_|IBM_|OPENJ9_)JAVA_OPTIONS|JAVA_TOOL_OPTIONS|*_JAVA_OPTS|JAVA_OPTS_APPEND|"
     "@(JAVA|JVM|JRUBY|CATALINA|MAVEN|GRADLE|ANT|SBT)_OPTS)",
     WORDS("-X(mx|ms|mn|ss)[0-9]+[[:alpha:]]?|-XX:([+-][[:alnum:]]+|[[:alnum:]]+=[0-9.]+[[:alpha:]]?)|"
           "-XX:(HeapDumpPath|ErrorFile|NativeMemoryTracking)=" PLAIN "+|-X(log|loggc|share):(" PLAIN "|\\*)+|"
           "-(server|client|ea|da|Xrs|Xint|-enable-preview|verbose:[a-z]+)|"
           "--add-(opens|exports|modules)[= ][[:alpha:]]" PLAIN "*|-D" PLAIN "+"),
     "-D[^= ]*(class\\.?path|class\\.loader|loader\\.|library|\\.dirs|java\\.home|jdk\\.module|plugin|naming|"
     "jndi|codebase|sun\\.management|security\\.(properties|policy|auth)|onfig[^= ]*=[^ ]*(://|/tmp/|/proc/))"},
    {"@(NODE|BUN)_OPTIONS",
     WORDS("--[a-z0-9_.-]+([= ][0-9]+)?|--(unhandled-rejections|dns-result-order|disable-warning)=[[:alnum:]-]+"),
     "require|import|load|inspect|debug|env[-_]file|config|blob|reporter|setup"},
    {"@(RUBY|PERL5)OPT", WORDS("-w|-W[a-z0-9:-]*|--(enable|disable|y?jit)[a-z0-9=,-]*"), NULL},
    {"@(ERL_?([AZ])FLAGS|ELIXIR_ERL_OPTIONS)",
     WORDS("\\+[[:alnum:]]+( [a-z0-9:]+)?|-kernel (shell_history|inet_dist_listen_m..) [a-z0-9]+|-proto_dist inet6?_t[a-z]+"), NULL},
    {"GUNICORN_CMD_ARGS",
     WORDS("(-[bwt] ?|--(bind|workers|threads|(graceful-)?timeout|keep-alive|log-level|max-requests(-jitter)?)[= ])"
           PLAIN "+|--(access|error)-logfile[= ]-|--preload"), NULL},
    {"@(?(GNU)MAKE|GO|RUST)FLAGS",
     WORDS("-[jl] ?[0-9]*|-[ks]|-(mod|tags|buildvcs)=[a-z0-9_,]+|-trimpath|-D ?warnings|-C ?(opt-level|target-cpu)=[a-z0-9-]+"), NULL},
    {"PYTHONWARNINGS", "^((ignore|default|error|always|module|once)(:[[:alnum:] :]*)?(,|$))*$", NULL},
    {"GLIBC_TUNABLES", "^(glibc\\.[a-z_.]+=[[:xdigit:]x]+(:|$))*$", NULL},
    /* Only numbers and booleans are safe. npm reads its variables in upper case too. */
    {"@(PYTHONBREAKPOINT|COMPLUS_*|NPM_CONFIG_!(LOGLEVEL|PRODUCTION|COLOR|FUND|AUDIT|PROGRESS|UPDATE_NOTIFIER))",
     "^([0-9]*|0x[[:xdigit:]]+|true|false)$", NULL},
    /* Paths of files and folders are safe, unless other users could put their own files there. */
    {"@(HOME|XDG_@(CONFIG|DATA)_@(HOME|DIRS))", "^[^" SIGNS "]*$", EXPOSED},
    {"ENV", "^([^/" SIGNS "][^" SIGNS "]*)?$", "(^|/)(tmp|proc|shm|fd|\\.\\.?)/|^dev/stdin"},
    {"@(KUBECONFIG|@(AWS|PIP|UV)_CONFIG_FILE|OPENSSL_CONF|KRB5_@(CONFIG|KDC_PROFILE)|ODBC?(SYS|INST)INI|"
     "CURL_HOME|@(WGET|PSQL|PHP)RC|BUNDLE_@(GEMFILE|APP_CONFIG))", "^(/" PLAIN "*)?$", EXPOSED},
    {"@(@(JAVA|JRE|JDK|R)_HOME|JAVA?(_)CMD|GOROOT|DOTNET_ROOT*)", "^(/(usr|opt)/" PLAIN "*)?$", EXPOSED},
    /* Commands. An interpreter is unsafe as an editor or pager, because it would execute the text.
     */
    {"@(?(SUDO_|SYSTEMD_|KUBE_|PSQL_)EDITOR|VISUAL|FCEDIT|?(MAN|SYSTEMD_|PSQL_|AWS_)PAGER)", COMMAND,
     "(^|/)([a-z]{0,3}sh|python[0-9.]*|perl|ruby|node|php|lua|make)( |$)|['\"{*?]"},
    {"@(SHELL|BROWSER|CC|CXX)", COMMAND, NULL},
    /* Shells expand these variables, or evaluate them as arithmetic. */
    {"@(PS[0-3]|RANDOM|SECONDS|OPTIND|LINENO|TMOUT)", "^[^" SIGNS "]*$", NULL},
};
/* clang-format on */

/* Whether `value` matches the regular expression. Returns `otherwise` after an internal error. */
static bool matches(const char *expression, const char *value, bool otherwise)
{
    regex_t compiled;
    if (regcomp(&compiled, expression, REG_EXTENDED | REG_NOSUB) != 0) {
        return otherwise;
    }
    const int status = regexec(&compiled, value, 0, NULL, 0);
    regfree(&compiled);
    return status == 0 || (status != REG_NOMATCH && otherwise);
}

bool unsafe_variable_runs_code(const char *name, const char *value)
{
    for (size_t i = 0; i < sizeof(judged) / sizeof(judged[0]); i++) {
        if (fnmatch(judged[i].names, name, FNM_EXTMATCH) == 0) {
            return strlen(value) > JUDGED_BYTES_MAX || !matches(judged[i].ordinary, value, false) ||
                   (judged[i].unless != NULL && matches(judged[i].unless, value, true));
        }
    }
    for (size_t i = 0; i < sizeof(patterns) / sizeof(patterns[0]); i++) {
        if (fnmatch(patterns[i], name, FNM_EXTMATCH) == 0) {
            return true;
        }
    }
    return false;
}
