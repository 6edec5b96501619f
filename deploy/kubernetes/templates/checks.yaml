{{- /* The rules that need more words than values.schema.json has. */}}
{{- if not (regexMatch "^[a-z][a-z0-9-]{0,39}$" .Release.Name) }}
  {{- fail "the release's name goes into host names: use a letter, then up to 39 letters, digits and hyphens" }}
{{- end }}
{{- if not (has (int .Values.replicas) (list 3 5 7)) }}
  {{- fail "replicas must be 3, 5 or 7: the first three pods never leave the quorum, and an even number tolerates no more failures" }}
{{- end }}
{{- if ne (empty .Values.tls.nodeSecret) (empty .Values.tls.adminSecret) }}
  {{- fail "set both tls.nodeSecret and tls.adminSecret, or neither: they need the same CA" }}
{{- end }}
{{- if and .Values.backup.schedule (not .Values.backup.volume) }}
  {{- fail "backup.schedule needs backup.volume, such as {persistentVolumeClaim: {claimName: backups}}" }}
{{- end }}
{{- if and .Values.restore.file (not (or .Values.restore.volume .Values.backup.volume)) }}
  {{- fail "restore.file needs restore.volume or backup.volume, where the file is" }}
{{- end }}
{{- with (.Values.recover).pod }}
  {{- if not (regexMatch (printf "^%s-[012]$" $.Release.Name) .) }}
    {{- fail (printf "recover.pod must be one of the first three pods, such as %s-0" $.Release.Name) }}
  {{- end }}
  {{- if $.Values.restore.file }}
    {{- fail "set only one of recover.pod and restore.file: the first needs claims with data, and the second empty ones" }}
  {{- end }}
{{- end }}
{{- $reserved := list "node-id" "data-dir" "cold-dir" "http-listen" "http-address" "raft-listen" "raft-address"
  "etcd-listen" "metrics-listen" "join" "initial-cluster" "observer" "restore" "force-new-cluster" }}
{{- range keys .Values.settings }}
  {{- if has (replace "_" "-" .) $reserved }}
    {{- fail (printf "settings.%s is not allowed: the chart decides how the pods form their cluster" .) }}
  {{- end }}
{{- end }}
{{- $chosen := keys (.Values.settings | default dict) | toJson | fromJsonArray }}
{{- range .Values.extraEnv }}
  {{- $chosen = append $chosen (trimPrefix "TIERKV_" .name | lower) }}
{{- end }}
{{- range $chosen }}
  {{- if eq (replace "_" "-" .) "leader-priority" }}
    {{- fail "leader-priority would be the same on all pods: set leaderPriorities instead" }}
  {{- else if and $.Values.leaderPriorities (eq . "config") }}
    {{- fail "leaderPriorities needs the pods' file of settings: move your settings from `config` to `settings`" }}
  {{- end }}
{{- end }}
{{- range .Values.extraEnv }}
  {{- if and (hasPrefix "TIERKV_" .name) (has (trimPrefix "TIERKV_" .name | lower | replace "_" "-") $reserved) }}
    {{- fail (printf "extraEnv: %s is not allowed: the chart decides how the pods form their cluster" .name) }}
  {{- end }}
{{- end }}
{{- range $label, $_ := merge (dict) (.Values.podLabels | default dict) (.Values.commonLabels | default dict) }}
  {{- if regexMatch "^app.kubernetes.io/(name|instance|component)$" $label }}
    {{- fail (printf "the label %s is not allowed: the chart selects its pods by it" $label) }}
  {{- end }}
{{- end }}
{{- range .Values.extraVolumes }}
  {{- if has .name (list "data" "cold" "node" "admin" "backups") }}
    {{- fail (printf "extraVolumes: the chart has its own volume named %s" .name) }}
  {{- end }}
{{- end }}
