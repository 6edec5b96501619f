{{- /* A StatefulSet and a disruption budget for the voters, and the same for the observers. */}}
{{- range $role, $count := dict "voter" .Values.replicas "observer" .Values.observers }}
{{- with and $count $ }}
{{- $votes := eq $role "voter" }}
{{- $name := print .Release.Name (ternary "" "-observer" $votes) }}
{{- $labels := print (include "tierkv.labels" .) "\napp.kubernetes.io/component: " $role | fromYaml }}
{{- $scheme := include "tierkv.scheme" . | upper }}
{{- $restores := and $votes .Values.restore.file }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  {{- include "tierkv.metadata" (list . $labels dict) | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{ toJson $labels }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  {{- include "tierkv.metadata" (list . $labels dict) | nindent 2 }}
spec:
  replicas: {{ $count }}
  serviceName: {{ .Release.Name }}-nodes
  podManagementPolicy: Parallel # No pod is ready without a quorum
  selector:
    matchLabels: {{ toJson $labels }}
  template:
    metadata: {{- include "tierkv.podMetadata" (list . $labels .Values.podAnnotations) | nindent 6 }}
    spec:
      terminationGracePeriodSeconds: 80 # preStop, drain-timeout, 10 s to leave, and a minute to flush
      affinity:
        {{- with .Values.affinity }}
        {{- toYaml . | nindent 8 }}
        {{- else }}
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            {{- range list "kubernetes.io/hostname" "topology.kubernetes.io/zone" }}
            - weight: 100
              podAffinityTerm:
                topologyKey: {{ . }}
                labelSelector:
                  matchLabels: {{ toJson $labels }}
            {{- end }}
        {{- end }}
      {{- include "tierkv.pod" . | nindent 6 }}
        {{- if .Values.tls.enabled }}
        - name: node
          secret:
            secretName: {{ .Values.tls.nodeSecret | default (print .Release.Name "-node") }}
            defaultMode: 0440
        {{- end }}
        {{- if $restores }}
        - name: backups
          {{- .Values.restore.volume | default .Values.backup.volume | toYaml | nindent 10 }}
        {{- end }}
        {{- range .Values.extraVolumes }}
        - {{ toJson . }}
        {{- end }}
      containers:
        - name: tierkv
          {{- include "tierkv.container" . | nindent 10 }}
            - {name: TIERKV_JOIN, valueFrom: {configMapKeyRef: {name: {{ .Release.Name }}-join, key: join}}}
            - {name: TIERKV_OBSERVER, value: {{ not $votes | quote }}}
            {{- if $restores }}
            - {name: TIERKV_RESTORE, value: {{ print "/backups/" .Values.restore.file | quote }}}
            {{- end }}
          {{- include "tierkv.settings" . | indent 10 }}
          ports:
            - {name: client, containerPort: 8091}
            - {name: etcd, containerPort: 2379}
            - {name: raft, containerPort: 8089}
            - {name: metrics, containerPort: 8093}
          readinessProbe: # Equal disks fill together. Clients must still be able to read, and to delete
            httpGet: {path: "/readyz?exclude=no_space", port: client, scheme: {{ $scheme }}}
            periodSeconds: 2
            timeoutSeconds: 2
          {{- if not $restores }} {{- /* A node closes its ports while it restores, however long that takes. */}}
          startupProbe:
            httpGet: {path: /livez, port: client, scheme: {{ $scheme }}}
            periodSeconds: 2
            failureThreshold: 900
          livenessProbe:
            httpGet: {path: /livez, port: client, scheme: {{ $scheme }}}
            timeoutSeconds: 5
            failureThreshold: 9
          {{- end }}
          lifecycle:
            preStop:
              sleep: {seconds: 3} # Until the Service sends no new connections
          resources: {{ toJson .Values.resources }}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: cold, mountPath: /cold}
            {{- if .Values.tls.enabled }}
            - {name: node, mountPath: /tls/node}
            - {name: admin, mountPath: /tls/admin}
            {{- end }}
            {{- if $restores }}
            - {name: backups, mountPath: /backups, readOnly: true}
            {{- end }}
            {{- range .Values.extraVolumeMounts }}
            - {{ toJson . }}
            {{- end }}
  volumeClaimTemplates:
    {{- range $volume, $claim := .Values.storage }}
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: {{ $volume }}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with $claim.class }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ $claim.size }}}
    {{- end }}
{{- end }}
{{- end }}
