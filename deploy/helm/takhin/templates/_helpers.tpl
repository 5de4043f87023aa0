{{/* The limit leaves room for the suffixes of pod names and revision labels. */}}
{{- define "takhin.name" -}}
{{- $chart := .Values.nameOverride | default "takhin" -}}
{{- $name := .Values.fullnameOverride | default (ternary .Release.Name (printf "%s-%s" .Release.Name $chart) (contains $chart .Release.Name)) -}}
{{- if gt (len $name) 52 }}{{ fail (printf "the name %s is longer than 52 characters; use a shorter release name or fullnameOverride" $name) }}{{ end -}}
{{- $name -}}
{{- end }}

{{/* Helm reads the numbers of a values file as floats, which are exact only below 2^53. */}}
{{- define "takhin.isRounded" -}}
{{- if and (kindIs "float64" .) (or (ge . 9007199254740992.0) (le . -9007199254740992.0)) }}true{{ end -}}
{{- end }}

{{- define "takhin.imageTag" -}}
{{- $tag := .Values.image.tag -}}
{{- if or (kindIs "string" $tag) (kindIs "invalid" $tag) -}}
{{- $tag | default .Chart.AppVersion -}}
{{- else if or (include "takhin.isRounded" $tag) (contains "." (toJson $tag)) -}}
{{- fail (printf "image.tag was read as the number %s, which may have lost digits (1.10 becomes 1.1); quote it" (toJson $tag)) -}}
{{- else -}}
{{- toJson $tag -}}
{{- end -}}
{{- end }}

{{- define "takhin.selector" -}}
app.kubernetes.io/name: takhin
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "takhin.labels" -}}
{{ include "takhin.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" }}
{{- end }}

{{/* A pod's DNS name is its name followed by this domain. */}}
{{- define "takhin.podDomain" -}}
{{ include "takhin.name" . }}-pods.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{/* A string for a container's command or variable, in which Kubernetes would otherwise expand $(NAME) and $$. */}}
{{- define "takhin.verbatim" -}}
{{ replace "$" "$$" . | toJson }}
{{- end }}

{{- define "takhin.protocol" -}}
{{- if .Values.auth.existingSecret }}SASL_{{ end }}{{ if .Values.tls.existingSecret }}SSL{{ else }}PLAINTEXT{{ end -}}
{{- end }}

{{- define "takhin.hasTrustBundle" -}}
{{- with .Values.tls.trustBundle }}{{ if or .configMap .secret }}true{{ end }}{{ end -}}
{{- end }}

{{- define "takhin.truststore" -}}
/etc/takhin/{{ if include "takhin.hasTrustBundle" . }}trust{{ else }}tls{{ end }}/ca.crt
{{- end }}

{{- define "takhin.validate" -}}
{{- if lt (int .Values.replicas) (int .Values.controllers) -}}
{{- fail (printf "replicas (%d) is less than controllers (%d); for a single node, set both to 1" (int .Values.replicas) (int .Values.controllers)) -}}
{{- end -}}
{{- if include "takhin.hasTrustBundle" . -}}
{{- if not .Values.tls.existingSecret }}{{ fail "tls.trustBundle requires tls.existingSecret" }}{{ end -}}
{{- if and .Values.tls.trustBundle.configMap .Values.tls.trustBundle.secret }}{{ fail "tls.trustBundle: set either configMap or secret" }}{{ end -}}
{{- end -}}
{{- /* A rolling update cannot turn on TLS, so an existing release only gets the warning in NOTES.txt. */ -}}
{{- if and .Release.IsInstall .Values.auth.existingSecret (not .Values.tls.existingSecret) (not .Values.auth.allowPlaintext) -}}
{{- fail "auth without tls sends the password of the nodes' super user unencrypted; set tls.existingSecret, or auth.allowPlaintext=true if the pod network is encrypted" -}}
{{- end -}}
{{- if .Release.IsUpgrade }}{{ include "takhin.validateUpgrade" . }}{{ else }}{{ include "takhin.validateInstall" . }}{{ end -}}
{{- end }}

{{/* Not empty if the chart gives Kafka Connect port 8083. `config` can set another address, or use that port for another service. */}}
{{- define "takhin.hasConnectPort" -}}
{{- $isFree := not (hasKey .Values.config "takhin.connect.address") -}}
{{- range $key, $value := .Values.config -}}
{{- if and (hasSuffix ".address" $key) (hasSuffix ":8083" (toString $value)) }}{{ $isFree = false }}{{ end -}}
{{- end -}}
{{- if $isFree }}true{{ end -}}
{{- end }}
