{{- if .Values.tls.enabled }}
# The first administrator turns RBAC on. An upgrade repeats the job, since the installation may have failed.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ .Release.Name }}-admin
  labels: {{- include "tierkv.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: post-install,post-upgrade
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  template:
    spec:
      restartPolicy: OnFailure
      {{- include "tierkv.pod" . | nindent 6 }}
      containers:
        - name: admin
          command: [/usr/bin/tierkv, user, set, root, --role=root, --timeout=1m]
          {{- include "tierkv.container" . | nindent 10 }}
          resources: {{ toJson .Values.jobResources }}
          volumeMounts:
            - {name: admin, mountPath: /tls/admin}
{{- end }}
