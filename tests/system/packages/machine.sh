# shellcheck shell=bash
# Boots a clean Debian with systemd-nspawn, and runs commands in it. The system shares the caller's network.
# The variable `init` has the process id of its systemd.

inside() { nsenter --all --target "$init" env -i PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin DEBIAN_FRONTEND=noninteractive "$@"; }
property() { inside systemctl show tierkv --value --property "$1"; }
journal() { inside journalctl --no-pager --lines 15 "$@"; }
running_version() { inside "/proc/$(property MainPID)/exe" --version; }

# package_install FOLDER_IN_OPT
package_install() { inside sh -c "apt-get -qq install --no-install-recommends /opt/$1/*.deb"; }

has_booted() {
    init=$(xargs <"/proc/$nspawn/task/$nspawn/children")
    [[ $init =~ ^[0-9]+$ && -S /proc/$init/root/run/systemd/private ]] &&
        prints '@(running|degraded)' inside systemctl is-system-running --wait
}

# boot ROOT: each system gets a cgroup of its own
boot() {
    local nspawn cgroup=/sys/fs/cgroup/${1##*/}
    mkdir "$cgroup"
    (
        echo "$BASHPID" >"$cgroup/cgroup.procs"
        exec systemd-nspawn --boot --directory "$1" --register=no --keep-unit --console=passive --link-journal=no \
            --system-call-filter='io_uring_setup io_uring_enter io_uring_register'
    ) &
    nspawn=$!
    eventually has_booted
    trap '(($? == 0)) || journal' EXIT
}
