{{/* A CronJob's name may have 52 characters, and that of the backups adds seven to this. */}}
{{- define "hydrion.fullname" -}}
{{- $name := contains "hydrion" .Release.Name | ternary .Release.Name (print .Release.Name "-hydrion") -}}
{{- .Values.fullnameOverride | default $name | trunc 45 | trimSuffix "-" -}}
{{- end }}

{{/* The name that stands for all pods. Each pod's host name ends with it. */}}
{{- define "hydrion.domain" -}}
{{ include "hydrion.fullname" . }}-headless.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "hydrion.replicas" -}}
{{ .Values.replicaCount | default (get (dict "replication" 3 "standalone" 1 "cluster" 6) .Values.architecture) }}
{{- end }}

{{- define "hydrion.releaseLabels" -}}
app.kubernetes.io/name: hydrion
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "hydrion.serverLabels" -}}
{{ include "hydrion.releaseLabels" . }}
app.kubernetes.io/component: server
{{- end }}

{{- define "hydrion.labels" -}}
{{ include "hydrion.releaseLabels" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ print .Chart.Name "-" .Chart.Version | replace "+" "_" }}
{{- end }}

{{/* The ports for clients, by their names. */}}
{{- define "hydrion.ports" -}}
resp: 6379
http: 9080
{{- if ne .Values.architecture "standalone" }}
proxy: 6380
{{- end }}
{{- if .Values.sentinel.enabled }}
sentinel: 26379
{{- end }}
{{- if .Values.postgres.enabled }}
postgres: 5432
{{- end }}
{{- end }}

{{- define "hydrion.secretName" -}}
{{ .Values.auth.existingSecret | default (include "hydrion.fullname" .) }}
{{- end }}

{{/*
The data of the Secret after this installation or upgrade, in Base64. Each key comes from the values, or else from the
Secret as it is now, or else is generated. The result is kept among the values, so that all templates get the same one.
*/}}
{{- define "hydrion.credentials" -}}
{{- if not (hasKey .Values "credentials") }}
  {{- $data := (lookup "v1" "Secret" .Release.Namespace (include "hydrion.secretName" .)).data | default dict }}
  {{- if not .Values.auth.existingSecret }}
    {{- range $key, $given := dict "password" .Values.auth.password "cluster-secret" .Values.auth.clusterSecret "metrics-password" "" }}
      {{- $_ := set $data $key ($given | default "" | b64enc | default (get $data $key) | default (randAlphaNum 32 | b64enc)) }}
    {{- end }}
  {{- end }}
  {{- $_ := set .Values "credentials" (pick $data "password" "cluster-secret" "metrics-password") }}
{{- end }}
{{- toYaml .Values.credentials }}
{{- end }}

{{- define "hydrion.clusterSecretChecksum" -}}
{{ get (include "hydrion.credentials" . | fromYaml) "cluster-secret" | sha256sum }}
{{- end }}

{{/* Takes the context, the name of a variable, and the key of the Secret from which it gets its value. */}}
{{- define "hydrion.secretVariable" -}}
- name: {{ index . 1 }}
  valueFrom:
    secretKeyRef: {name: {{ include "hydrion.secretName" (first .) | quote }}, key: {{ index . 2 }}}
{{- end }}

{{/* What the pods of the servers and of the jobs have in common. */}}
{{- define "hydrion.pod" -}}
automountServiceAccountToken: false
enableServiceLinks: false
securityContext: {{- toYaml .Values.podSecurityContext | nindent 2 }}
{{- range $key := list "imagePullSecrets" "nodeSelector" "tolerations" }}
{{- with get $.Values $key }}
{{ $key }}: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}
{{- end }}

{{- define "hydrion.container" -}}
image: {{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}

{{- define "hydrion.volumes" -}}
- {name: tmp, emptyDir: {}}
{{- if .Values.tls.enabled }}
- {name: tls, secret: {secretName: {{ .Values.tls.existingSecret | quote }}}}
{{- end }}
{{- end }}

{{- define "hydrion.volumeMounts" -}}
- {name: tmp, mountPath: /tmp}
{{- if .Values.tls.enabled }}
- {name: tls, mountPath: /tls, readOnly: true}
{{- end }}
{{- end }}

{{/* The options with which redis-cli and Hydrion's tools connect from a pod of this release. */}}
{{- define "hydrion.clientOptions" -}}
{{ if .Values.tls.enabled }}--tls --cacert /tls/ca.crt --cert /tls/tls.crt --key /tls/tls.key{{ end }}
{{- end }}

{{/* Refuses the combinations and changes that the schema cannot describe, or cannot explain. */}}
{{- define "hydrion.validate" -}}
{{- $running := lookup "apps/v1" "StatefulSet" .Release.Namespace (include "hydrion.fullname" .) }}
{{- $architecture := dig "metadata" "annotations" "hydrion/architecture" .Values.architecture $running }}
{{- if ne $architecture .Values.architecture }}
  {{- fail (printf "The architecture of this release is %s, and cannot change. Install another release, and restore a backup into it." $architecture) }}
{{- end }}
{{- if and .Values.auth.existingSecret (or .Values.auth.password .Values.auth.clusterSecret) }}
  {{- fail "With auth.existingSecret, leave auth.password and auth.clusterSecret empty." }}
{{- end }}
{{- if and .Values.postgres.enabled .Values.auth.enabled (not .Values.tls.enabled) (not .Values.postgres.allowCleartext) }}
  {{- fail "SQL tools send the password as it is, so postgres.enabled needs tls.enabled or postgres.allowCleartext." }}
{{- end }}
{{- $tls := dig "metadata" "annotations" "hydrion/tls" (toString .Values.tls.enabled) $running }}
{{- if and (ne $tls (toString .Values.tls.enabled)) (ne $architecture "standalone") }}
  {{- fail "Nodes with and without TLS cannot reach each other, so tls.enabled cannot change in an upgrade. Uninstall the release, which keeps the volumes, and install it again." }}
{{- end }}
{{- end }}
