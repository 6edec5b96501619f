# Imported keys have their type and order in their flags. Each layout that a release has written is read.

# The layout of 0.3.0, with the mark 0x544b.
$ printf 'annotations:\n  example.org/team: shop\nbuild: "2.50"\nenabled: "false"\nmissing: ~\nreplicas: 3\n' > types.yaml && \
    stored() { curl -sf -o /dev/null -X PUT "$node/key/types/$1?flags=$(($3 ? 0x544b << 32 | $3 : 0))" -d "$2"; }; \
    stored annotations/example.org/team shop 4 && stored build 2.50 1 && stored enabled false 1 && stored missing '~' 2 && stored replicas 3 0 && \
    tierkv diff types.yaml --into types/ && tierkv export types/ --format json | jq -c .
exit 0
output {"annotations":{"example.org/team":"shop"},"build":"2.50","enabled":"false","missing":null,"replicas":3}

# The layout of 0.4.0, with the mark 0x6b.
$ stored() { curl -sf -o /dev/null -X PUT "$node/key/stored/$1?flags=$(((0x6b << 22 | $3) << 24 | $4))" -d "$2"; }; \
    stored z 1.10 1000 1 && stored a 2 2000 0 && tierkv export stored/ --format yaml | tee stored.yaml && tierkv diff stored.yaml --into stored/
exit 0
output z: "1.10"
output a: 2

# From 0.5.0 to 0.8.0, an import has mixed both marks.
$ printf 'server:\n  port: 80\n  name: "1.10"\nhosts: [a, {name: b}]\nlabels:\n  kubernetes.io/name: web\n' > mixed.yaml && \
    stored() { curl -sf -o /dev/null -X PUT "$node/key/mixed/$1?flags=$3" -d "$2"; }; \
    stored hosts '["a",{"name":"b"}]' 7538286079770624 && stored labels/kubernetes.io/name web 92683314266116 && \
    stored server/name 1.10 92683314003969 && stored server/port 80 7538251720032256 && \
    tierkv diff mixed.yaml --into mixed/ && tierkv export mixed/ --format json | jq -c .
exit 0
output {"server":{"port":80,"name":"1.10"},"hosts":["a",{"name":"b"}],"labels":{"kubernetes.io/name":"web"}}
