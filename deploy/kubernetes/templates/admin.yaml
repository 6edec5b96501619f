{{- if .Values.tls.enabled }}
# The first administrator turns RBAC on. An upgrade repeats the job, since the installation may have failed.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ .Release.Name }}-admin
  {{- $hook := dict "helm.sh/hook" "post-install,post-upgrade" "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" }}
  {{- include "tierkv.metadata" (list . dict $hook) | nindent 2 }}
spec:
  template:
    metadata: {{- include "tierkv.podMetadata" (list . dict .Values.jobAnnotations) | nindent 6 }}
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
