{{- if (.Values.serviceAccount).create }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "tierkv.account" . | quote }}
  {{- include "tierkv.metadata" (list . dict .Values.serviceAccount.annotations) | nindent 2 }}
{{- end }}
