#!/usr/bin/env bash
# etcd's own client for Go: see main_test.go. STORY_ONLY is a pattern for the names of the tests to run.
set -euo pipefail
cd "$(dirname -- "$0")"
exec go test -gcflags="$STORY_GCFLAGS" -gcflags=std= -vet=off -count=1 -v -timeout=20m -run="${STORY_ONLY:-}"
