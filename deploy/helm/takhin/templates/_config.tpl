{{/* The configs that the chart controls. files/start.sh adds those that differ between nodes. */}}
{{- define "takhin.managedConfig" -}}
{{- $protocol := include "takhin.protocol" . -}}
{{- $voters := list -}}
{{- range $id := until (int .Values.controllers) -}}
{{- $voters = append $voters (printf "%d@%s-%d.%s:9093" $id (include "takhin.name" $) $id (include "takhin.podDomain" $)) -}}
{{- end -}}
cluster.id: {{ include "takhin.clusterId" . | quote }}
controller.quorum.voters: {{ join "," $voters | quote }}
controller.listener.names: CONTROLLER
inter.broker.listener.name: INTERNAL
listener.security.protocol.map: CLIENT:{{ $protocol }},INTERNAL:{{ $protocol }},CONTROLLER:{{ $protocol }},EXTERNAL:{{ $protocol }}
takhin.http.address: {{ if .Values.tls.existingSecret }}https://{{ end }}0.0.0.0:8080
takhin.health.address: 0.0.0.0:9405
takhin.metrics.address: 0.0.0.0:9404
config.providers: env,dir
config.providers.env.class: org.apache.kafka.common.config.provider.EnvVarConfigProvider
config.providers.dir.class: org.apache.kafka.common.config.provider.DirectoryConfigProvider
{{- if .Values.tls.existingSecret }}
ssl.keystore.type: PEM
ssl.keystore.location: /etc/takhin/tls
ssl.truststore.type: PEM
ssl.truststore.location: {{ include "takhin.truststore" . }}
{{- end }}
{{- if .Values.auth.existingSecret }}
authorizer.class.name: org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users: User:node{{ range .Values.auth.superUsers }};User:{{ . }}{{ end }}
sasl.mechanism.inter.broker.protocol: PLAIN
sasl.mechanism.controller.protocol: PLAIN
{{- range list "internal" "controller" }}
listener.name.{{ . }}.sasl.enabled.mechanisms: PLAIN
listener.name.{{ . }}.plain.sasl.jaas.config: >-
  org.apache.kafka.common.security.plain.PlainLoginModule required username="node"
  password="${dir:/etc/takhin/users:node}" user_node="${dir:/etc/takhin/users:node}";
{{- end }}
{{- end }}
{{- end }}

{{/* The configs that `config` may override. They do not depend on `replicas` above 3, so that scaling restarts no node. */}}
{{- define "takhin.defaultConfig" -}}
{{- $name := include "takhin.name" . -}}
{{- $service := printf "%s.%s" $name .Release.Namespace -}}
default.replication.factor: {{ min 3 (int .Values.replicas) }}
min.insync.replicas: {{ if ge (int .Values.replicas) 3 }}2{{ else }}1{{ end }}
takhin.http.names: {{ $name }},{{ $service }},{{ $service }}.svc,{{ $service }}.svc.{{ .Values.clusterDomain }},{{ include "takhin.podDomain" . }}
{{- if include "takhin.hasConnectPort" . }}
takhin.connect.address: {{ if .Values.tls.existingSecret }}https://{{ end }}0.0.0.0:8083
{{- end }}
{{- if .Values.auth.existingSecret }}
sasl.enabled.mechanisms: SCRAM-SHA-512,SCRAM-SHA-256
{{- end }}
{{- end }}

{{/* Not empty if a config's value has a secret, instead of a reference such as ${env:NAME}. Certificates are public. */}}
{{- define "takhin.hasLiteralSecret" -}}
{{- $reference := `\$\{[\w.-]+:[^}]+\}` -}}
{{- $secrets := "" -}}
{{- if hasSuffix "sasl.jaas.config" .key -}}
{{- /* An entry that only names a module, a keytab or an endpoint has no secret. */ -}}
{{- $name := `(?i)(\suser_[^\s=]+|\s["']user_[^"']+|password|secret|passphrase|keystore\.key|client\.assertion|(access|refresh|bearer)\.token)["']?\s*=\s*` -}}
{{- range regexFindAll (print $name `("[^"]*"|'[^']*'|[^\s;]+)`) .value -1 -}}
{{- $secrets = print $secrets (regexReplaceAll (print "^" $name) . "" | trimAll `"'`) -}}
{{- end -}}
{{- else if eq .key "takhin.encryption.keys" -}}
{{- /* The ID of a key is public. */ -}}
{{- $secrets = regexReplaceAll (print `[\w.-]+\s*=\s*` $reference `|,`) .value "" -}}
{{- else if regexMatch `\.(password|passphrase|secret|(secret|master|keystore|secret\.access)\.key|mirror\.credentials)$|^takhin\.api\.key\.` .key -}}
{{- $secrets = .value -}}
{{- else -}}
{{- /* The password in a URL. */ -}}
{{- $secrets = regexFind `://[^/:@$]*:[^/@]+@` .value | trimSuffix "@" | trimPrefix (regexFind `://[^/:@$]*:` .value) -}}
{{- end -}}
{{- regexReplaceAll $reference $secrets "" | trim -}}
{{- end }}

{{- define "takhin.config" -}}
{{- $managed := include "takhin.managedConfig" . | fromYaml -}}
{{- $perNode := list "node.id" "broker.id" "process.roles" "listeners" "advertised.listeners" "log.dirs" "log.dir" "broker.rack" "initial.users" -}}
{{- $config := include "takhin.defaultConfig" . | fromYaml -}}
{{- range $key, $value := .Values.config -}}
{{- if or (hasKey $managed $key) (has $key $perNode) -}}
{{- fail (printf "config: the chart sets %s; remove it from your values" $key) -}}
{{- end -}}
{{- if include "takhin.hasLiteralSecret" (dict "key" $key "value" (toString $value)) -}}
{{- fail (printf "config: %s has a secret that would be readable in the pods' specs; put it in a Secret, add that to extraEnv with valueFrom, and write ${env:NAME} in its place" $key) -}}
{{- end -}}
{{- if include "takhin.isRounded" $value -}}
{{- fail (printf "config: %s is too large for Helm to read exactly as a number; quote it, or use --set-string" $key) -}}
{{- end -}}
{{- if eq $key "takhin.http.names" }}{{ $value = printf "%s,%s" (get $config $key) $value }}{{ end -}}
{{- $_ := set $config $key $value -}}
{{- end -}}
{{/* JSON, because Go would print a large number such as 604800000 with an exponent. */}}
{{- range $key, $value := merge $config $managed -}}
{{ toJson $key }}: {{ toJson $value }}
{{ end -}}
{{- end }}

{{/* For commands in a pod. They use the nodes' listener, whose user exists before the metadata does. */}}
{{- define "takhin.clientConfig" -}}
security.protocol={{ include "takhin.protocol" . }}
{{- if .Values.tls.existingSecret }}
ssl.keystore.type=PEM
ssl.keystore.location=/etc/takhin/tls
ssl.truststore.type=PEM
ssl.truststore.location={{ include "takhin.truststore" . }}
{{- end }}
{{- if .Values.auth.existingSecret }}
sasl.mechanism=PLAIN
{{- end }}
{{- end }}
