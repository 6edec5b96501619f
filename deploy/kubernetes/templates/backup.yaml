{{- if .Values.backup.schedule }}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ .Release.Name }}-backup
  {{- include "tierkv.metadata" (list . dict dict) | nindent 2 }}
spec:
  schedule: {{ quote .Values.backup.schedule }}
  concurrencyPolicy: Forbid
  jobTemplate:
    metadata: {{- include "tierkv.metadata" (list . dict dict) | nindent 6 }}
    spec:
      template:
        metadata: {{- include "tierkv.podMetadata" (list . dict .Values.jobAnnotations) | nindent 10 }}
        spec:
          restartPolicy: Never # A failed pod stays, with its log
          {{- include "tierkv.pod" . | nindent 10 }}
            - name: backups
              {{- toYaml .Values.backup.volume | nindent 14 }}
          containers:
            - name: backup
              command: [/usr/bin/tierkv, backup, /backups/, --keep={{ int .Values.backup.keep }}, --timeout=1m
                {{- if not .Values.backup.history }}, --no-history{{ end }}]
              {{- include "tierkv.container" . | nindent 14 }}
              resources: {{ toJson .Values.jobResources }}
              volumeMounts:
                - {name: backups, mountPath: /backups}
                {{- if .Values.tls.enabled }}
                - {name: admin, mountPath: /tls/admin}
                {{- end }}
{{- end }}
