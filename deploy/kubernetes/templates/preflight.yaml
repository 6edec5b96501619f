# A wrong setting or image fails here, before it takes a voter down.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ .Release.Name }}-preflight
  labels: {{- include "tierkv.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-install,pre-upgrade
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 0
  ttlSecondsAfterFinished: 3600 # `helm uninstall` leaves a failed hook
  template:
    spec:
      restartPolicy: Never
      {{- include "tierkv.pod" . | nindent 6 }}
      containers:
        - name: preflight
          command: [/usr/bin/tierkvd, --print-config]
          {{- include "tierkv.container" . | nindent 10 }}
          {{- include "tierkv.settings" . | indent 10 }}
          resources: {{ toJson .Values.jobResources }}
