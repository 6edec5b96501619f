# shellcheck shell=bash
# shellcheck disable=SC2034,SC2154 # The variables are shared with bench/server and lib.sh
# A cluster of ZooKeeper, for bench/server.

# zookeeper_ask PORT: what a server says of itself, in $result; 1: it does not answer
zookeeper_ask() { result=$(exec 2>/dev/null 3<>"/dev/tcp/127.0.0.1/$1" && echo srvr >&3 && timeout 5 cat <&3); }

# zookeeper_start NODES: sets zookeeper_leader and zookeeper_version. All settings that bear on
# durability keep their defaults: a server syncs its log before it acknowledges.
zookeeper_start() {
    local n=$1 i client=() peers="" deadline=$((SECONDS + 60))
    zookeeper_nodes=() zookeeper_leader=""
    for ((i = 1; i <= n; i++)); do
        free_port && client[i]=$port
        free_port && peers+="server.$i=127.0.0.1:$port"
        free_port && peers+=":$port"$'\n'
    done
    for ((i = 1; i <= n; i++)); do
        mkdir "$work/zookeeper$i"
        echo "$i" >"$work/zookeeper$i/myid"
        printf '%s\n' "dataDir=$work/zookeeper$i" "clientPort=${client[i]}" clientPortAddress=127.0.0.1 \
            tickTime=2000 initLimit=10 syncLimit=5 admin.enableServer=false "$peers" >"$work/zookeeper$i/zoo.cfg"
        start "zookeeper$i" java -Dorg.slf4j.simpleLogger.defaultLogLevel=warn \
            -cp "$zookeeper_jar:/usr/share/java/slf4j-simple.jar" org.apache.zookeeper.server.quorum.QuorumPeerMain \
            "$work/zookeeper$i/zoo.cfg"
        zookeeper_nodes+=("zookeeper$i")
    done
    while ((SECONDS < deadline)) && [[ -z $zookeeper_leader ]]; do
        for ((i = 1; i <= n; i++)); do
            if zookeeper_ask "${client[i]}" && [[ $result == *"Mode: leader"* ]]; then
                zookeeper_leader=127.0.0.1:${client[i]}
                zookeeper_version=$(sed -n 's/^Zookeeper version: \([0-9.]*\).*/\1/p' <<<"$result")
            fi
        done
        sleep 0.1
    done
    [[ -n $zookeeper_leader ]] || fail "ZooKeeper has no leader: $(tail -qn 5 "$work"/zookeeper?.log)"
}

zookeeper_stop() {
    stop "${zookeeper_nodes[@]}"
    rm -rf "$work"/zookeeper[0-9]
}
