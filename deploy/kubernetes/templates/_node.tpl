{{/* The labels by which the nodes of one role are selected. It takes a list: the context, and voter or observer. */}}
{{- define "tierkv.roleLabels" -}}
{{ include "tierkv.labels" (first .) }}
app.kubernetes.io/component: {{ last . }}
{{- end }}

{{/* The pod of a node. It takes the same list. Any change of this text restarts the pods. */}}
{{- define "tierkv.nodePod" -}}
{{- $votes := eq (last .) "voter" }}
{{- $labels := include "tierkv.roleLabels" . | fromYaml }}
{{- with first . }}
{{- $scheme := include "tierkv.scheme" . | upper }}
{{- $restores := and $votes .Values.restore.file }}
{{- $priorities := and $votes .Values.leaderPriorities }}
{{- $annotations := merge (dict) (.Values.podAnnotations | default dict) }}
{{- with $priorities }} {{- /* A node reads its priority only at a start. */}}
  {{- $_ := set $annotations "tierkv/leader-priorities" (join "," .) }}
{{- end -}}
metadata: {{- include "tierkv.podMetadata" (list . $labels $annotations) | nindent 2 }}
spec:
  terminationGracePeriodSeconds: 80 # preStop, drain-timeout, 10 s to leave, and a minute to flush
  affinity:
    {{- with .Values.affinity }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
    {{- if not (hasKey (.Values.affinity | default dict) "podAntiAffinity") }}
    podAntiAffinity:
      {{- if and $votes (not .Values.shareMachines) }}
      requiredDuringSchedulingIgnoredDuringExecution:
        - topologyKey: kubernetes.io/hostname
          labelSelector:
            matchLabels: {{ toJson $labels }}
      {{- end }}
      preferredDuringSchedulingIgnoredDuringExecution:
        {{- range list "kubernetes.io/hostname" "topology.kubernetes.io/zone" }}
        - weight: 100
          podAffinityTerm:
            topologyKey: {{ . }}
            labelSelector:
              matchLabels: {{ toJson $labels }}
        {{- end }}
    {{- end }}
  {{- with .Values.topologySpreadConstraints }}
  topologySpreadConstraints:
    {{- range . }}
    - {{ merge (dict) . (ternary dict (dict "labelSelector" (dict "matchLabels" $labels)) (hasKey . "labelSelector")) | toJson }}
    {{- end }}
  {{- end }}
  {{- with .Values.initContainers }}
  initContainers: {{ toJson . }}
  {{- end }}
  {{- include "tierkv.pod" . | nindent 2 }}
    {{- if .Values.tls.enabled }}
    - name: node
      secret:
        secretName: {{ .Values.tls.nodeSecret | default (print .Release.Name "-node") }}
        defaultMode: 0440
    {{- end }}
    {{- if $restores }}
    - name: backups
      {{- .Values.restore.volume | default .Values.backup.volume | toYaml | nindent 6 }}
    {{- end }}
    {{- if $priorities }}
    - {name: priorities, configMap: {name: {{ .Release.Name }}-priorities}}
    {{- end }}
    {{- range .Values.extraVolumes }}
    - {{ toJson . }}
    {{- end }}
  containers:
    - name: tierkv
      {{- include "tierkv.container" . | nindent 6 }}
        - {name: TIERKV_JOIN, valueFrom: {configMapKeyRef: {name: {{ .Release.Name }}-join, key: join}}}
        - {name: TIERKV_OBSERVER, value: {{ not $votes | quote }}}
        {{- if $restores }}
        - {name: TIERKV_RESTORE, value: {{ print "/backups/" .Values.restore.file | quote }}}
        {{- end }}
        {{- if (.Values.recover).pod }}
        - {name: TIERKV_FORCE_NEW_CLUSTER, value: "true"}
        {{- end }}
        {{- range .Values.extraEnv }}
        - {{ toJson . }}
        {{- end }}
      {{- /* Peers check no host name, so the certificates also suit the name of a pod's Service. */}}
      {{- $domain := and $votes .Values.podServices (print .Release.Namespace ".svc." .Values.clusterDomain) }}
      {{- include "tierkv.settings" (dict "Values" .Values "Release" .Release "raftDomain" $domain "hasPriority" $priorities) | indent 6 }}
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
        {{- if include "tierkv.hasCold" . }}
        - {name: cold, mountPath: /cold}
        {{- end }}
        {{- if .Values.tls.enabled }}
        - {name: node, mountPath: /tls/node}
        - {name: admin, mountPath: /tls/admin}
        {{- end }}
        {{- if $restores }}
        - {name: backups, mountPath: /backups, readOnly: true}
        {{- end }}
        {{- if $priorities }}
        - {name: priorities, mountPath: /priorities, readOnly: true}
        {{- end }}
        {{- range .Values.extraVolumeMounts }}
        - {{ toJson . }}
        {{- end }}
{{- end }}
{{- end }}
