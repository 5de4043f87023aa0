{{- with include "takhin.external" . }}
{{- $external := fromJson . }}
{{- $risks := include "takhin.externalRisks" $ }}
{{- if and $risks (ne (toString $external.allowInsecure) "true") }}
{{- fail (printf "external access requires TLS and authentication, but %s; correct that, or set external.allowInsecure=true if you trust everyone who can reach the brokers" $risks) }}
{{- end }}
{{- include "takhin.validateExternalAddresses" $ }}
{{- range $id := until (int $.Values.replicas) }}
{{- $pod := printf "%s-%d" (include "takhin.name" $) $id }}
{{- $broker := dict "external" $external "id" $id }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $pod }}-ext
  namespace: {{ $.Release.Namespace | quote }}
  labels:
    {{- include "takhin.labels" $ | nindent 4 }}
  {{- with $external.annotations }}
  annotations:
    {{- range $key, $value := . }}
    {{ quote $key }}: {{ toString $value | replace "{id}" (toString $id) | replace "{host}" (include "takhin.externalHost" $broker) | quote }}
    {{- end }}
  {{- end }}
spec:
  type: {{ $external.type }}
  externalTrafficPolicy: {{ $external.trafficPolicy }}
  {{- range $key := list "loadBalancerClass" "loadBalancerSourceRanges" }}
  {{- with get $external $key }}
  {{ $key }}: {{ toJson . }}
  {{- end }}
  {{- end }}
  # A broker can lead partitions before its pod is ready, and while it stops.
  publishNotReadyAddresses: true
  selector:
    {{- include "takhin.selector" $ | nindent 4 }}
    statefulset.kubernetes.io/pod-name: {{ $pod }}
  ports:
    - name: kafka
      port: {{ int $external.port }}
      targetPort: external
      {{- if eq $external.type "NodePort" }}
      nodePort: {{ include "takhin.externalPort" $broker }}
      {{- end }}
{{- end }}
{{- end }}
