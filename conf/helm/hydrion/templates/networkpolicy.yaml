{{- if .Values.networkPolicy.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "hydrion.fullname" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "hydrion.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "hydrion.serverLabels" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - from: # the nodes and the jobs of this release may use all ports
        - podSelector:
            matchLabels: {{- include "hydrion.releaseLabels" . | nindent 14 }}
    - from:
        - podSelector:
            matchLabels: {{- printf "%s-client: \"true\"" (include "hydrion.fullname" .) | nindent 14 }}
        {{- with .Values.networkPolicy.extraFrom }}{{ toYaml . | nindent 8 }}{{ end }}
      ports:
        {{- range include "hydrion.ports" . | fromYaml }}
        - port: {{ . }}
        {{- end }}
{{- end }}
