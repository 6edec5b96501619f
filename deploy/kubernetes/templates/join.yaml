{{- /*
The first pod founds a cluster only if all pods in `join` answer that they are empty. So the list has every pod that
may hold data, even if only its claim is left. It is outside the pod template, so that scaling restarts nothing.
*/}}
{{- $name := .Release.Name }}
{{- $pods := list }}
{{- range until (int .Values.replicas) }}
  {{- $pods = append $pods (printf "%s-%d" $name .) }}
{{- end }}
{{- range until (int .Values.observers) }}
  {{- $pods = append $pods (printf "%s-observer-%d" $name .) }}
{{- end }}
{{- range (lookup "v1" "PersistentVolumeClaim" .Release.Namespace "").items }}
  {{- if regexMatch (printf "^data-%s-(observer-)?[0-9]+$" $name) .metadata.name }}
    {{- $pods = append $pods (trimPrefix "data-" .metadata.name) }}
  {{- end }}
{{- end }}
{{- $addresses := list }}
{{- range without (uniq $pods) (print $name "-0") (print $name "-1") (print $name "-2") }} {{- /* initial-cluster has these */}}
  {{- $addresses = append $addresses (printf "%s.%s:8091" . (include "tierkv.domain" $)) }}
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-join
  {{- include "tierkv.metadata" (list . dict dict) | nindent 2 }}
data:
  join: {{ join "," $addresses | quote }}
