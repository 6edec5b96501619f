# shellcheck shell=sh
# usage: sh reload-nginx.sh PID_FILE
# Reloads nginx, and succeeds once new workers have replaced all old ones. It needs pgrep, of the package procps.
# "systemctl reload nginx" only sends a signal, so it succeeds even if nginx keeps its old configuration.
# A stopped nginx has an exit code of its own, so that tierkv can tell whether a change has stopped it.

master=$(cat "$1")
workers() { pgrep -P "$master" -f '^nginx: worker process *$'; }
if [ -z "$master" ] || ! old=$(workers); then
    echo "nginx is not running" >&2
    exit 7
fi
kill -HUP "$master" || exit 1
for _ in $(seq 50); do
    sleep 0.2
    if new=$(workers) && ! echo "$new" | grep -qxF "$old"; then
        exit 0
    fi
done
echo "nginx has not loaded the file within 10 s: see its error log" >&2
exit 1
