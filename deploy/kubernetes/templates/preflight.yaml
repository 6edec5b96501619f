# A wrong setting or image fails here, before it takes a voter down.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ .Release.Name }}-preflight
  {{- $hook := dict "helm.sh/hook" "pre-install,pre-upgrade" "helm.sh/hook-output-log-policy" "hook-failed"
    "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" }}
  {{- include "tierkv.metadata" (list . dict $hook) | nindent 2 }}
spec:
  backoffLimit: 0
  ttlSecondsAfterFinished: 3600 # `helm uninstall` leaves a failed hook
  template:
    metadata: {{- include "tierkv.podMetadata" (list . dict .Values.jobAnnotations) | nindent 6 }}
    spec:
      restartPolicy: Never
      {{- $values := .Values }}
      {{- if (.Values.serviceAccount).create }} {{- /* Helm creates the account only after this hook. */}}
        {{- $values = omit .Values "serviceAccount" "serviceAccountName" }}
      {{- end }}
      {{- include "tierkv.pod" (dict "Values" $values "Release" .Release) | nindent 6 }}
      containers:
        - name: preflight
          command: [/usr/bin/tierkvd, --print-config]
          {{- include "tierkv.container" . | nindent 10 }}
          {{- include "tierkv.settings" . | indent 10 }}
          resources: {{ toJson .Values.jobResources }}
      {{- /* Only the volume with the library of a placement policy: a running node may hold the others. */}}
      {{- $library := (.Values.settings).placement | default "" | toString | clean }}
      {{- $mounts := list }}
      {{- $names := list }}
      {{- range .Values.extraVolumeMounts }}
        {{- if hasPrefix (printf "%s/" (clean .mountPath)) (printf "%s/" $library) }}
          {{- $mounts = append $mounts . }}
          {{- $names = append $names .name }}
        {{- end }}
      {{- end }}
      {{- if $mounts }}
          volumeMounts: {{ toJson $mounts }}
      volumes:
        {{- range .Values.extraVolumes }}
          {{- if has .name $names }}
        - {{ toJson . }}
          {{- end }}
        {{- end }}
      {{- end }}
