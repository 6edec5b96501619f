{{- /* All voters share one pod template, so each reads its priority from a file with its name. */}}
{{- with .Values.leaderPriorities }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $.Release.Name }}-priorities
  {{- include "tierkv.metadata" (list $ dict dict) | nindent 2 }}
data:
  {{- range $pod, $priority := concat . (list 0 0 0 0 0 0) | chunk 7 | first }}
  {{ $.Release.Name }}-{{ $pod }}.yaml: "leader-priority: {{ $priority }}"
  {{- end }}
{{- end }}
