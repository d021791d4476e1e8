{{- if .Values.metrics.prometheusRule.enabled }}
{{- $own := printf `job="hydrion", namespace="%s", service="%s-headless"` .Release.Namespace (include "hydrion.fullname" .) }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "hydrion.fullname" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- merge (dict) .Values.metrics.prometheusRule.labels (include "hydrion.labels" . | fromYaml) | toYaml | nindent 4 }}
spec: {{- .Files.Get "files/prometheus-alerts.yml" | replace `job="hydrion"` $own | nindent 2 }}
{{- end }}
