{{/* The labels of all objects. Selectors and claims have them too, so they must never change. */}}
{{- define "tierkv.labels" -}}
app.kubernetes.io/name: tierkv
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* A pod's host is POD.DOMAIN. It resolves in all namespaces, so redirects work there. */}}
{{- define "tierkv.domain" -}}
{{ .Release.Name }}-nodes.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "tierkv.scheme" -}}
{{ ternary "https" "http" .Values.tls.enabled }}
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
  | merge (dict "imagePullSecrets" .Values.image.pullSecrets) }}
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
