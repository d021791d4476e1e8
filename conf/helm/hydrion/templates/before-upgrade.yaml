{{- /* A rollback runs the hook as an earlier revision has rendered it, so every revision has it, and it asks the nodes what to do. */ -}}
{{- if ne .Values.architecture "standalone" }}
{{- $name := print (include "hydrion.fullname" .) "-before-upgrade" }}
{{- $checksum := include "hydrion.clusterSecretChecksum" . }}
{{- $running := lookup "apps/v1" "StatefulSet" .Release.Namespace (include "hydrion.fullname" .) }}
{{- if not .Values.auth.existingSecret }}
# While the hook runs, the release's Secret still has the old cluster secret.
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "hydrion.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-upgrade,pre-rollback
    helm.sh/hook-weight: "-1"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
data: {{- pick (include "hydrion.credentials" . | fromYaml) "cluster-secret" | toYaml | nindent 2 }}
---
{{- end }}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "hydrion.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-upgrade,pre-rollback
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 0
  activeDeadlineSeconds: 86400
  template:
    metadata:
      labels:
        {{- include "hydrion.releaseLabels" . | nindent 8 }}
        app.kubernetes.io/component: before-upgrade
    spec:
      {{- include "hydrion.pod" . | nindent 6 }}
      restartPolicy: Never
      containers:
        - name: before-upgrade
          {{- include "hydrion.container" . | nindent 10 }}
          command: [bash, -c, {{ .Files.Get "files/before-upgrade" | toJson }}, before-upgrade]
          args: {{ include "hydrion.clientOptions" . | splitList " " | compact | toJson }}
          env:
            - {name: NAME, value: {{ include "hydrion.fullname" . }}}
            - {name: DOMAIN, value: {{ include "hydrion.domain" . }}}
            - {name: REPLICAS, value: {{ include "hydrion.replicas" . | quote }}}
            - name: CLUSTER_SECRET
              valueFrom:
                secretKeyRef: {name: {{ .Values.auth.existingSecret | default $name | quote }}, key: cluster-secret}
            - name: SECRET_CHANGES
              value: {{ eq $checksum (dig "metadata" "annotations" "hydrion/cluster-secret-checksum" $checksum $running) | ternary "" "yes" | quote }}
            {{- if .Values.auth.enabled }}
            {{- include "hydrion.secretVariable" (list . "REDISCLI_AUTH" "password") | nindent 12 }}
            {{- end }}
          resources:
            requests: {cpu: 50m, memory: 64Mi}
            limits: {memory: 64Mi}
          volumeMounts: {{- include "hydrion.volumeMounts" . | nindent 12 }}
      volumes: {{- include "hydrion.volumes" . | nindent 8 }}
{{- end }}
