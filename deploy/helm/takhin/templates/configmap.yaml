{{- include "takhin.validate" . -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "takhin.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "takhin.labels" . | nindent 4 }}
data:
  {{- include "takhin.fixedValues" . | nindent 2 }}
  server.yaml: |
    {{- include "takhin.config" . | trim | nindent 4 }}
  client.properties: |
    {{- include "takhin.clientConfig" . | nindent 4 }}
  {{- (.Files.Glob "files/*.sh").AsConfig | nindent 2 }}
