{{- /*
The CA, one certificate for all nodes, and one for root. Like the claims, they outlast `helm uninstall`.
A certificate is issued again if its Secret is missing, or if its names, lifetime or CA change.
*/}}
{{- if and .Values.tls.enabled (not .Values.tls.nodeSecret) }}
{{- $name := .Release.Name }}
{{- $namespace := .Release.Namespace }}

{{- $ca := dict }}
{{- with (lookup "v1" "Secret" $namespace (print $name "-ca")).data }}
  {{- $ca = buildCustomCert (get . "tls.crt") (get . "tls.key") }}
{{- else }}
  {{- $ca = genCA (printf "TierKV %s" $name) 3650 }}
{{- end }}

{{- /* All nodes that scaling may add are named from the start. */}}
{{- $hosts := concat (list "localhost" (print "*." (include "tierkv.domain" .))) .Values.tls.extraHosts }}
{{- range list $name (print $name "-observer") }}
  {{- $service := printf "%s.%s" . $namespace }}
  {{- $hosts = concat $hosts (list . $service (print $service ".svc") (print $service ".svc." $.Values.clusterDomain)) }}
{{- end }}
{{- range until 7 }}
  {{- $hosts = append $hosts (printf "%s-%d.node.tierkv" $name .) }}
{{- end }}
{{- range until 25 }}
  {{- $hosts = append $hosts (printf "%s-observer-%d.node.tierkv" $name .) }}
{{- end }}
apiVersion: v1
kind: Secret
type: kubernetes.io/tls
metadata:
  name: {{ $name }}-ca
  {{- include "tierkv.metadata" (list . dict (dict "helm.sh/resource-policy" "keep")) | nindent 2 }}
data:
  tls.crt: {{ b64enc $ca.Cert }}
  tls.key: {{ b64enc $ca.Key }}

{{- range list
  (dict "secret" (print $name "-node") "subject" "TierKV node" "hosts" $hosts "addresses" (list "127.0.0.1"))
  (dict "secret" (print $name "-admin") "subject" "root" "hosts" list "addresses" list) }}
{{- $request := list . $ca.Cert $.Values.tls.days | toJson | sha256sum }}
{{- $present := lookup "v1" "Secret" $namespace .secret }}
---
apiVersion: v1
kind: Secret
type: kubernetes.io/tls
metadata:
  name: {{ .secret }}
  {{- include "tierkv.metadata" (list $ dict (dict "helm.sh/resource-policy" "keep" "checksum/request" $request)) | nindent 2 }}
data:
  {{- if eq $request (dig "metadata" "annotations" "checksum/request" "" $present) }}
  {{- toYaml $present.data | nindent 2 }}
  {{- else }}
  {{- $issued := genSignedCert .subject .addresses .hosts (int $.Values.tls.days) $ca }}
  ca.crt: {{ b64enc $ca.Cert }}
  tls.crt: {{ b64enc $issued.Cert }}
  tls.key: {{ b64enc $issued.Key }}
  {{- end }}
{{- end }}
{{- end }}
