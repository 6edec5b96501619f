# shellcheck shell=bash
# Stand-ins for ssh, scp, apt-get and systemctl, for sites_test.py. Each machine has a folder that is named after its
# address. The test sets `server` to the path of tierkvd, and `enter[ADDRESS]` to the words that enter a host.
# shellcheck disable=SC2154,SC2317 # The test sets them, and the page calls them

# Moves the node's paths into the machine's folder, and drops the account of the service.
localized() { sed -E "s#/(etc/tierkv|ssd|hdd)#$PWD/$1&#g; s# -[og] tierkv##g"; }

scp() {
    local folder=${!#}
    folder=${folder//[^0-9.]/}
    mkdir -p "$folder/etc" && cp "${@:1:$#-1}" "$folder"
}

ssh() {
    local address=${1#root@} script
    script="$(declare -f apt-get systemctl); $(localized "$address" <<<"$2")"
    localized "$address" | ${enter[$address]} env -i -C "$address" PATH="$PATH" server="$server" bash -c "$script"
}

apt-get() { :; }

# The node holds a lock on the file `pid` while it runs.
systemctl() {
    local log=../${PWD##*/}.log n_starts
    touch pid "$log"
    case $1 in
    kill) kill -KILL "$(<pid)" && flock pid true ;;
    restart) kill -TERM "$(<pid)" && flock pid true && systemctl start ;;
    *)
        n_starts=$(grep -c event=ready "$log")
        { flock 9 && exec "$server" --config etc/tierkv.yaml; } &>>"$log" 9<pid &
        echo $! >pid
        while [[ $(grep -c event=ready "$log") == "$n_starts" ]]; do kill -0 $! && sleep 0.1 || return; done
        ;;
    esac
}
