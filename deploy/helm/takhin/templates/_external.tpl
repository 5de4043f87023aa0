{{/* `external` with its defaults, which `helm upgrade --reuse-values` omits for an older release. Empty if it is off. */}}
{{- define "takhin.external" -}}
{{- $values := .Values.external | default dict -}}
{{- if eq (toString $values.enabled) "true" -}}
{{- merge (deepCopy $values) (dict "type" "NodePort" "firstNodePort" 30010 "port" 9095 "trafficPolicy" "Cluster") | toJson -}}
{{- end -}}
{{- end }}

{{- define "takhin.externalHost" -}}
{{- if .external.hosts }}{{ index .external.hosts .id }}{{ else }}{{ .external.host | default "" | replace "{id}" (toString .id) }}{{ end -}}
{{- end }}

{{- define "takhin.externalPort" -}}
{{- if eq .external.type "NodePort" }}{{ add (int .external.firstNodePort) .id }}{{ else }}{{ int .external.port }}{{ end -}}
{{- end }}

{{/* For files/start.sh. It does not depend on `replicas`, so that scaling restarts no node. */}}
{{- define "takhin.externalEnv" -}}
{{- if .hosts -}}
- { name: POD_EXTERNAL_HOSTS, value: {{ join "," .hosts | quote }} }
{{- else if .host -}}
- { name: POD_EXTERNAL_HOST, value: {{ quote .host }} }
{{- else -}}
- { name: POD_EXTERNAL_HOST, valueFrom: { fieldRef: { fieldPath: status.hostIP } } }
{{- end }}
- { name: POD_EXTERNAL_PORT, value: {{ include "takhin.externalPort" (dict "external" . "id" 0) | quote }} }
- { name: POD_EXTERNAL_TYPE, value: {{ .type }} }
{{- end }}

{{/* Every broker needs an address that leads to it alone. */}}
{{- define "takhin.validateExternalAddresses" -}}
{{- $external := include "takhin.external" . | fromJson -}}
{{- $replicas := int .Values.replicas -}}
{{- if and $external.host $external.hosts -}}
{{- fail "external.host and external.hosts are both set; remove one" -}}
{{- end -}}
{{- if and $external.hosts (lt (len $external.hosts) $replicas) -}}
{{- fail (printf "external.hosts has %d entries for %d replicas; add one for each broker" (len $external.hosts) $replicas) -}}
{{- end -}}
{{- if eq $external.type "LoadBalancer" -}}
{{- $hosts := list -}}
{{- range $id := until $replicas }}{{ $hosts = append $hosts (include "takhin.externalHost" (dict "external" $external "id" $id) | lower) }}{{ end -}}
{{- if lt (compact $hosts | uniq | len) $replicas -}}
{{- fail "each load balancer needs its own address; set external.host to a name with {id}, such as kafka-{id}.example.org, or list different addresses in external.hosts" -}}
{{- end -}}
{{- else if or $external.loadBalancerSourceRanges $external.loadBalancerClass -}}
{{- fail "external.loadBalancerSourceRanges and external.loadBalancerClass have no effect on a NodePort; remove them, or set external.type=LoadBalancer" -}}
{{- else if and (eq $external.trafficPolicy "Local") $external.host (gt $replicas 1) (not (contains "{id}" $external.host)) -}}
{{- fail "with external.trafficPolicy=Local, one host cannot reach brokers on other Kubernetes nodes; remove external.host, or use Cluster" -}}
{{- end -}}
{{- range $key, $value := .Values.config -}}
{{- if and (hasSuffix ".address" $key) (regexMatch ":9095/?$" (toString $value)) -}}
{{- fail (printf "config: %s uses port 9095, which external access publishes; choose another port" $key) -}}
{{- end -}}
{{- end -}}
{{- end }}

{{/* Why the external listener may lack TLS or authentication. Empty if it has both. */}}
{{- define "takhin.externalRisks" -}}
{{- $risks := list -}}
{{- if not .Values.tls.existingSecret }}{{ $risks = append $risks "tls.existingSecret is not set" }}{{ end -}}
{{- if not .Values.auth.existingSecret }}{{ $risks = append $risks "auth.existingSecret is not set" }}{{ end -}}
{{- $settings := deepCopy (.Values.config | default dict) -}}
{{- range .Values.extraEnv -}}
{{- /* A variable overrides the chart's config file. */ -}}
{{- if regexMatch "(?i)^TAKHIN_(LISTENERS|LISTENER_SECURITY_PROTOCOL_MAP|INTER_BROKER_LISTENER_NAME|CONTROLLER_LISTENER_NAMES|AUTHORIZER_CLASS_NAME)$" .name -}}
{{- $risks = append $risks (printf "extraEnv sets %s" .name) -}}
{{- end -}}
{{- $_ := set $settings .name .value -}}
{{- end -}}
{{- range $key, $value := $settings -}}
{{- $isForOtherListener := regexMatch "(?i)listener.name.(client|internal|controller)[._]" $key -}}
{{- if and (not $isForOtherListener) (regexMatch "unsecured(Login|Validator)|UnsecuredValidator" (toString $value)) -}}
{{- $risks = append $risks (printf "%s accepts unsigned OAuth tokens" $key) -}}
{{- end -}}
{{- end -}}
{{- join " and " $risks -}}
{{- end }}
