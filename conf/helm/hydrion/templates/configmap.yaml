apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "hydrion.fullname" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "hydrion.labels" . | nindent 4 }}
data:
  # This number is not in the pods' template, so scaling restarts no pod.
  replicas: {{ include "hydrion.replicas" . | quote }}
  hydrion.conf: |
    appendonly yes
    {{- if eq .Values.architecture "cluster" }}
    cluster-acks in-sync
    cluster-leave-on-stop auto
    {{- end }}
    {{- .Values.configuration | nindent 4 }}
