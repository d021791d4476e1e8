{{- $ports := include "hydrion.ports" . | fromYaml -}}
# The address for clients. It leads to any pod that is ready, and the proxy port forwards to the right node.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "hydrion.fullname" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "hydrion.labels" . | nindent 4 }}
spec:
  selector: {{- include "hydrion.serverLabels" . | nindent 4 }}
  ports:
    - {name: resp, port: 6379, targetPort: {{ hasKey $ports "proxy" | ternary "proxy" "resp" }}}
    {{- range $name, $port := omit $ports "resp" "proxy" }}
    - {name: {{ $name }}, port: {{ $port }}, targetPort: {{ $name }}}
    {{- end }}
---
# The addresses of all pods, by which the nodes find each other.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "hydrion.fullname" . }}-headless
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "hydrion.labels" . | nindent 4 }}
    app.kubernetes.io/component: headless
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "hydrion.serverLabels" . | nindent 4 }}
  ports:
    {{- range $name, $port := $ports }}
    - {name: {{ $name }}, port: {{ $port }}}
    {{- end }}
