{{- if .Values.podDisruptionBudget.enabled }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "takhin.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "takhin.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- include "takhin.selector" . | nindent 6 }}
{{- end }}
