{{- if not .Values.auth.existingSecret }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "hydrion.fullname" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "hydrion.labels" . | nindent 4 }}
data: {{- include "hydrion.credentials" . | nindent 2 }}
{{- end }}
