{{/* The labels of all objects. Selectors and claims have them too, so they must never change. */}}
{{- define "tierkv.labels" -}}
app.kubernetes.io/name: tierkv
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* The labels and annotations of an object. It takes a list: the context, further labels, further annotations. */}}
{{- define "tierkv.metadata" -}}
{{- $top := first . -}}
labels: {{ merge (dict) (index . 1 | default dict) (include "tierkv.labels" $top | fromYaml)
  ($top.Values.commonLabels | default dict) | toJson }}
annotations: {{ merge (dict) (index . 2 | default dict) ($top.Values.commonAnnotations | default dict) | toJson }}
{{- end }}

{{/* The same for a pod. A job's pod must lack tierkv.labels, by which the Services select. */}}
{{- define "tierkv.podMetadata" -}}
{{- $values := (first .).Values -}}
labels: {{ merge (dict) (index . 1) ($values.podLabels | default dict) ($values.commonLabels | default dict) | toJson }}
annotations: {{ merge (dict) (index . 2 | default dict) ($values.commonAnnotations | default dict) | toJson }}
{{- end }}

{{/* The pods' service account. If empty, the namespace's default. */}}
{{- define "tierkv.account" -}}
{{- $account := .Values.serviceAccount | default dict -}}
{{ or $account.name .Values.serviceAccountName (and $account.create .Release.Name) "" }}
{{- end }}

{{/* A pod's host is POD.DOMAIN. It resolves in all namespaces, so redirects work there. */}}
{{- define "tierkv.domain" -}}
{{ .Release.Name }}-nodes.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "tierkv.scheme" -}}
{{ ternary "https" "http" .Values.tls.enabled }}
{{- end }}

{{/* Not empty if each pod has a second volume. The values of an earlier release lack `enabled`. */}}
{{- define "tierkv.hasCold" -}}
{{ with .Values.storage.cold }}{{ if dig "enabled" true . }}true{{ end }}{{ end }}
{{- end }}

{{/* Not empty unless this check is turned off. It takes a list: the context, and the check's name in `preflight`. */}}
{{- define "tierkv.checks" -}}
{{ if dig (last .) true ((first .).Values.preflight | default dict) }}true{{ end }}
{{- end }}

{{/*
The installed voters, as YAML. It is empty if there are none, and with `helm template`, which cannot look.
`variables` has the plain variables of their container.
*/}}
{{- define "tierkv.installed" -}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name }}
replicas: {{ .spec.replicas }}
ready: {{ .status.readyReplicas | default 0 }}
volumes: {{ len .spec.volumeClaimTemplates }}
checksum: {{ dig "annotations" "checksum/pod" "" .metadata | quote }}
{{- $variables := dict }}
{{- range .spec.template.spec.containers }}
  {{- if eq .name "tierkv" }}
    {{- range .env }}
      {{- $_ := set $variables .name .value }}
    {{- end }}
  {{- end }}
{{- end }}
variables: {{ toJson $variables }}
{{- end }}
{{- end }}

{{/* The client addresses of the three pods that scaling never removes. */}}
{{- define "tierkv.founders" -}}
{{ range until 3 }}{{ if . }},{{ end }}{{ $.Release.Name }}-{{ . }}.{{ include "tierkv.domain" $ }}:8091{{ end }}
{{- end }}

{{/* What all pods share. It ends within the list of volumes. */}}
{{- define "tierkv.pod" -}}
automountServiceAccountToken: false
enableServiceLinks: false
securityContext: {{ toJson .Values.podSecurityContext }}
{{- range $field, $value := pick .Values "nodeSelector" "tolerations" "priorityClassName"
  | merge (dict "imagePullSecrets" .Values.image.pullSecrets "serviceAccountName" (include "tierkv.account" .)) }}
{{- if $value }}
{{ $field }}: {{ toJson $value }}
{{- end }}
{{- end }}
volumes:
  {{- if .Values.tls.enabled }}
  - name: admin
    secret:
      secretName: {{ .Values.tls.adminSecret | default (print .Release.Name "-admin") }}
      defaultMode: 0440
      {{- if .isHook }}
      optional: true # It may be created only after this hook
      {{- end }}
  {{- end }}
{{- end }}

{{/* What all containers share: in each, `tierkv` acts as root. It ends within the list of variables. */}}
{{- define "tierkv.container" -}}
image: {{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
env:
  - {name: TIERKV_ENDPOINTS, value: {{ include "tierkv.founders" . | quote }}}
  {{- if .Values.tls.enabled }}
  - {name: TIERKV_AUTHORITY, value: /tls/admin/ca.crt}
  - {name: TIERKV_CERTIFICATE, value: /tls/admin/tls.crt}
  - {name: TIERKV_KEY_FILE, value: /tls/admin/tls.key}
  {{- end }}
{{- end }}

{{/* The settings of all nodes. It starts within the list of variables. The context may have `raftDomain` and `hasPriority`. */}}
{{- define "tierkv.settings" }}
  - {name: TIERKV_NODE_ID, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
  {{- if .hasPriority }}
  - {name: TIERKV_CONFIG, value: "/priorities/$(TIERKV_NODE_ID).yaml"}
  {{- end }}
  - {name: TIERKV_DATA_DIR, value: /data}
  {{- if include "tierkv.hasCold" . }}
  - {name: TIERKV_COLD_DIR, value: /cold}
  {{- end }}
  - {name: TIERKV_HTTP_LISTEN, value: "0.0.0.0:8091"}
  - {name: TIERKV_RAFT_LISTEN, value: "0.0.0.0:8089"}
  - {name: TIERKV_ETCD_LISTEN, value: "0.0.0.0:2379"}
  - {name: TIERKV_METRICS_LISTEN, value: "0.0.0.0:8093"}
  - {name: TIERKV_HTTP_ADDRESS, value: "$(TIERKV_NODE_ID).{{ include "tierkv.domain" . }}:8091"}
  - {name: TIERKV_RAFT_ADDRESS, value: "$(TIERKV_NODE_ID).{{ .raftDomain | default (include "tierkv.domain" .) }}:8089"}
  - {name: TIERKV_INITIAL_CLUSTER, value: {{ include "tierkv.founders" . | quote }}}
  - {name: TIERKV_REJOIN, value: "true"}
  - {name: TIERKV_LEAVE_ON_STOP, value: "true"}
  - {name: TIERKV_FORWARD, value: "true"}
  {{- if .Values.tls.enabled }}
  - {name: TIERKV_TLS_AUTHORITY, value: /tls/node/ca.crt}
  - {name: TIERKV_TLS_CERTIFICATE, value: /tls/node/tls.crt}
  - {name: TIERKV_TLS_KEY, value: /tls/node/tls.key}
  {{- else }}
  - {name: TIERKV_INSECURE, value: "true"}
  {{- end }}
{{- with .Values.settings }}
args:
  {{- range $setting, $value := . }}
  {{- /* As in the server's own YAML file, each item is one prefix. */}}
  {{- if and (eq (replace "_" "-" $setting) "keep-warm") (kindIs "slice" $value) }}
    {{- $prefixes := list }}
    {{- range toStrings $value }}
      {{- $prefixes = append $prefixes (replace "," "%2C" . | replace " " "%20") }}
    {{- end }}
    {{- $value = $prefixes }}
  {{- end }}
  {{- /* Helm would print a million as 1e+06. */}}
  {{- $text := ternary (toJson $value) (join "," $value) (kindIs "float64" $value) }}
  - {{ printf "--%s=%s" (replace "_" "-" $setting) $text | quote }}
  {{- end }}
{{- end }}
{{- end }}
