# shellcheck shell=sh
# compile.sh COMPILER [ARGUMENT]...: runs the compiler, through ccache if that is installed.
# CMake does not make this choice: the commands would change when ccache arrives, and everything would compile again.
command -v ccache >/dev/null || exec "$@"

# ccache hashes the locale, which tests/run sets. Without a fixed one, it would share nothing with a build by hand.
unset LC_ALL LC_CTYPE LC_MESSAGES
LANG=C.UTF-8 CCACHE_BASEDIR=${0%/cmake/compile.sh} CCACHE_DEPEND=1 exec ccache "$@"
