{{- if .Values.metrics.serviceMonitor.enabled }}
{{- $name := include "hydrion.fullname" . }}
# A ServiceMonitor takes even the user's name from a Secret.
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}-metrics
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "hydrion.labels" . | nindent 4 }}
data:
  username: {{ b64enc "metrics" }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- merge (dict) .Values.metrics.serviceMonitor.labels (include "hydrion.labels" . | fromYaml) | toYaml | nindent 4 }}
spec:
  jobLabel: app.kubernetes.io/name # the alerts expect the job hydrion
  selector:
    matchLabels:
      {{- include "hydrion.releaseLabels" . | nindent 6 }}
      app.kubernetes.io/component: headless
  endpoints:
    - port: http
      path: /metrics
      basicAuth:
        username: {name: {{ $name }}-metrics, key: username}
        password: {name: {{ include "hydrion.secretName" . | quote }}, key: metrics-password}
      {{- if .Values.tls.enabled }}
      {{- $secret := quote .Values.tls.existingSecret }}
      scheme: https
      tlsConfig:
        serverName: {{ $name }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
        ca: {secret: {name: {{ $secret }}, key: ca.crt}}
        {{- if .Values.tls.authClients }}
        cert: {secret: {name: {{ $secret }}, key: tls.crt}}
        keySecret: {name: {{ $secret }}, key: tls.key}
        {{- end }}
      {{- end }}
{{- end }}
