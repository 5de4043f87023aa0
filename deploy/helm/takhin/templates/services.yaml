apiVersion: v1
kind: Service
metadata:
  name: {{ include "takhin.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "takhin.labels" . | nindent 4 }}
spec:
  selector:
    {{- include "takhin.selector" . | nindent 4 }}
  # A node keeps console sessions, searches and REST proxy consumers in its memory.
  sessionAffinity: ClientIP
  ports:
    # Kafka clients should use the other Service. After a restart of all pods, none may be ready while a partition is offline.
    - { name: kafka, port: 9092, targetPort: kafka }
    - { name: http, port: 8080, targetPort: http }
    {{- if include "takhin.hasConnectPort" . }}
    - { name: connect, port: 8083, targetPort: connect }
    {{- end }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ include "takhin.name" . }}-pods
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "takhin.labels" . | nindent 4 }}
spec:
  clusterIP: None
  # Nodes must find each other to become ready, and to hand over their partitions when they stop.
  publishNotReadyAddresses: true
  selector:
    {{- include "takhin.selector" . | nindent 4 }}
  ports:
    - { name: kafka, port: 9092, targetPort: kafka }
    - { name: controller, port: 9093, targetPort: controller }
    - { name: internal, port: 9094, targetPort: internal }
    - { name: metrics, port: 9404, targetPort: metrics }
