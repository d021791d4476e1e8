{{- /* A budget for a single server would either block every drain, or protect nothing. */ -}}
{{- if ne .Values.architecture "standalone" }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "hydrion.fullname" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "hydrion.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "hydrion.serverLabels" . | nindent 6 }}
{{- end }}
