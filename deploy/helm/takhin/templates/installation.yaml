{{- include "takhin.validate" . -}}
# No pod reads this record. It outlives the release, as the volumes do, so that a reinstallation finds their cluster ID.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "takhin.name" . }}-installation
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "takhin.labels" . | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep
data:
  {{- include "takhin.fixedValues" . | nindent 2 }}
  storageSize: {{ .Values.storage.size | quote }}
{{- $name := include "takhin.name" . }}
{{- $set := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- $shared := lookup "v1" "ConfigMap" .Release.Namespace $name }}
{{- $isUpdating := ne (dig "status" "currentRevision" "" $set) (dig "status" "updateRevision" "" $set) }}
{{- if and .Release.IsUpgrade (dig "data" "start.sh" "" $shared) (or $isUpdating (dig "spec" "template" "metadata" "annotations" "checksum/config" "" $set)) }}
---
# The pods of chart 0.3.0 and earlier start from this ConfigMap, so it stays unchanged until they have been replaced.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "takhin.labels" . | nindent 4 }}
data:
  {{- toYaml $shared.data | nindent 2 }}
{{- end }}
