{{- if .Values.serviceMonitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ .Release.Name }}
  {{- include "tierkv.metadata" (list . .Values.serviceMonitor.labels dict) | nindent 2 }}
spec:
  jobLabel: app.kubernetes.io/name # The rules and the dashboard select job="tierkv"
  selector:
    matchLabels: {{- include "tierkv.labels" . | nindent 6 }}
  endpoints:
    - port: metrics # Only the headless Service has it, so each pod is scraped once, ready or not
      interval: 15s
      relabelings: # A pod's name outlasts its address
        - {action: replace, sourceLabels: [__meta_kubernetes_pod_name], targetLabel: instance}
{{- end }}
