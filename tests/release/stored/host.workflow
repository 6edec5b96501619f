# A host goes on from what a release has stored for it. `gather` describes how each directory came about.

# It repeats only the reload that has failed, knows its own files in a folder, and starts from its cache.
$ unpack 0.6.0/events/host && tierkv put web/port 80 > /dev/null && for name in passed failed; do \
    tierkv render web/ --to host/$name.yaml --reload "echo $name >> reloads" > /dev/null || exit; done; cat reloads
exit 0
output failed
$ tierkv put tree/new 2 > /dev/null && tierkv sync tree/ host/live > /dev/null && show host/live && find host -name 'kept.*'
exit 0
output host/live/new (600):
output   2
$ "$client" -t 1s -e $nobody render web/ own/ --optional own/ --to cached.yaml --cache host/web.cache > /dev/null && cat cached.yaml
exit 0
output port: 80

# The stored file and the stored cache outlast the loss of an overlay. With --optional, the host takes the defaults.
$ rm -r host cached.yaml && unpack 0.7.0/events/overlay && mv overlay/host host && serve overlay --node-id n0 && tierkv -e $other del --prefix own/ > /dev/null && \
    ! tierkv -e $other render web/ own/ --to host/web.yaml && \
    for options in '--to cached.yaml --cache host/web.cache' '--to new.yaml --optional own/'; do tierkv -e $other render web/ own/ $options > /dev/null || exit; done; \
    grep port host/web.yaml cached.yaml new.yaml
exit 0
output host/web.yaml:port: 81
output cached.yaml:port: 81
output new.yaml:port: 80

# A held rollout goes on.
$ for release in 0.5.0 0.6.0 0.8.0 0.9.0; do (mkdir $release && cd $release && trap 'kill $(jobs -p)' EXIT && \
    unpack $release/stopped && serve stopped --node-id n0 && node=$other && export TIERKV_ENDPOINTS=$other && \
    TIERKV_PASSWORD=secret tierkv -u root user token root > stored.token && export TIERKV_TOKEN_FILE=stored.token && \
    host web1 other/staged-first/ && await has_candidate web1 other/staged-first/ && paste -sd , web1.yaml && \
    tierkv rollout promote other/staged-first/ && tierkv diff web1.yaml --into other/staged-first/) || exit; done
exit 0
output zone: b,version: "1.20",added: 2
output 3 keys, revision N
output zone: b,version: "1.20",added: 2
output 3 keys, revision N
output zone: b,version: "1.20",added: 2
output 3 keys, revision N
output zone: b,version: "1.20",added: 2
output 3 keys, revision N

# A file that was put back still owes its reload. The application is down, so the next change stays.
$ unpack 0.9.0/events/put_back && for port in 80 82; do tierkv put web/port $port > /dev/null && \
    tierkv render web/ --to put_back/web.yaml --reload false > /dev/null; echo $? && cat put_back/web.yaml; done
exit 0
output 6
output port: 80
output 6
output port: 82
