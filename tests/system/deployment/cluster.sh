# shellcheck shell=bash
# Sets up a cluster by the commands of "Three machines" in docs/operating/cluster.md. The caller's argument is TIERKVD.
# Each machine is a network namespace and a root folder. ssh, scp, sudo, runuser, apt-get and systemctl are stand-ins.
# shellcheck disable=SC2317,SC2029 # The page calls them, and this side fills in the commands
set -Eeuo pipefail
if (($$ != 1)); then
    isolated=(unshare --mount --net --pid --mount-proc --kill-child)
    "${isolated[@]}" true || { echo "note: left out, it needs root" && exit 77; }
    exec env -i PATH=/run/opt:/usr/sbin:/usr/bin:/sbin:/bin "${isolated[@]}" "$0" "$(realpath "$1")" </dev/null
fi
tree=$(cd -P -- "$(dirname -- "$0")/../../.." && pwd)
fail() { tail -n 15 /run/10.*/log >&2 || true && echo "FAILED: $*" >&2 && exit 1; }
trap 'fail "$BASH_COMMAND"' ERR

# ---- Machines ----

# machine_make ADDRESS
machine_make() {
    local folder link=to${1##*.}
    mkdir -p "/run/$1"/{etc,root,opt}
    echo root:x:0:0::/root:/bin/bash >"/run/$1/etc/passwd"
    cp /etc/ld.so.cache "/run/$1/etc"
    for folder in /usr /bin /sbin /lib* /dev /proc; do
        mkdir "/run/$1$folder" && mount --bind -o ro "$folder" "/run/$1$folder"
    done
    mount --bind /run/opt "/run/$1/opt"
    ip netns add "$1"
    ip link add "$link" up master lan type veth peer eth0 netns "$1"
    printf '%s\n' "address add $1/24 dev eth0" 'link set eth0 up' 'link set lo up' | ip -n "$1" -batch -
}

ssh() {
    nsenter --net="/run/netns/${1#root@}" chroot "/run/${1#root@}" env -i -C /root PATH="/opt:$PATH" \
        bash -c "$(declare -f apt-get runuser systemctl service_{run,start,stop}); $2"
}

scp() { [[ ${!#} =~ ^root@(.*):$ ]] && cp "${@:1:$#-1}" "/run/${BASH_REMATCH[1]}/root"; }
sudo() { [[ $1 == apt-get && -f ${!#} ]]; }
runuser() { [[ $1$3 == -u-- ]] && setpriv --reuid "$2" --regid "$2" --clear-groups "${@:4}"; }
apt-get() { [[ $1 == update ]] || { [[ -f ${!#} ]] && systemd-sysusers --root=/ - </opt/tierkv.sysusers; }; }

# As the unit does it, with the patience that a busy machine needs.
service_run() {
    local user
    user=$(sed -n 's/^User=//p' /opt/tierkv.service)
    exec env -C / "$(sed -n 's/^Environment=//p' /opt/tierkv.service)" TIERKV_ELECTION_TIMEOUT=5s \
        setpriv --reuid "$user" --regid "$user" --clear-groups tierkvd
}

service_start() {
    flock -n /pid true || return 0
    : >/log
    { flock 9 && service_run; } &>>/log 9</pid &
    echo $! >/pid
    until grep -qs event=ready /log; do kill -0 $! && sleep 0.1 || return; done
}

# service_stop SIGNAL. The node holds a lock on /pid while it runs.
service_stop() { flock -n /pid true || { kill "-$1" "$(</pid)" && flock -w 180 /pid true; }; }

systemctl() {
    case $* in
    "enable --now tierkv" | "start tierkv") service_start ;;
    "stop tierkv") service_stop TERM ;;
    "restart tierkv") service_stop TERM && service_start ;;
    *) return 1 ;;
    esac
}

# ---- Checks ----

# prints PATTERN COMMAND…: does its whole output match?
prints() {
    output=$("${@:2}" 2>&1 && echo "exit 0" || echo "exit $?")
    # shellcheck disable=SC2053 # A pattern
    [[ $output == $1 ]]
}

expect() { prints "$@" || fail "${*:2}: expected $1, got: $output"; }

eventually() {
    local deadline=$((SECONDS + 180))
    until prints "$@"; do
        ((SECONDS < deadline)) || fail "${*:2}: waited for $1, got: $output"
        sleep 0.2
    done
}

# shellcheck disable=SC2016 # The marks of a block of code
commands() { sed -n "/^## $1/,/^## /p" "$tree/docs/operating/cluster.md" | sed -n '/^```sh$/,/^```$/{/^```/!p}'; }

umask 022
mount -t tmpfs -o mode=755 tmpfs /run
install -D -t /run/opt "$1" "${1%d}" "$tree"/deploy/systemd/tierkv.{service,sysusers}
ip link add lan up type bridge
ip address add 10.0.0.254/24 dev lan
for host in 10.0.0.{1..4}; do machine_make "$host"; done
mkdir /run/own && cd /run/own
touch tierkv_1_all.deb

echo "== the page leads to a healthy cluster"
page=$(commands "Three machines")
eval "${page%$'\n'*}"
eventually "${page##*# }*exit 0" eval "${page##*$'\n'}"
[[ $output != *RBAC* ]]
