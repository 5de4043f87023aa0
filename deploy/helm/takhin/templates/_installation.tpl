{{/*
What Helm knows about an earlier revision or installation of this release. `lookup` finds nothing under `helm template`,
so its output depends only on the values.
*/}}

{{/* The recorded values as JSON. Chart 0.3.0 and earlier recorded them in the ConfigMap of the pods. */}}
{{- define "takhin.installed" -}}
{{- $name := include "takhin.name" . -}}
{{- $record := (lookup "v1" "ConfigMap" .Release.Namespace (printf "%s-installation" $name)).data | default dict -}}
{{- $older := (lookup "v1" "ConfigMap" .Release.Namespace $name).data | default dict -}}
{{- merge (pick $older "controllers" "clusterId" "securityProtocol") $record | toJson -}}
{{- end }}

{{/* Not empty if an earlier installation has left a volume. */}}
{{- define "takhin.hasVolumes" -}}
{{- range (lookup "v1" "PersistentVolumeClaim" .Release.Namespace "").items -}}
{{- if regexMatch (printf "^data-%s-[0-9]+$" (include "takhin.name" $ | regexQuoteMeta)) .metadata.name }}true{{ end -}}
{{- end -}}
{{- end }}

{{/* Not empty if Helm is connected to a cluster. The second lookup is for --create-namespace, which acts after rendering. */}}
{{- define "takhin.isConnected" -}}
{{- if or (lookup "v1" "ServiceAccount" .Release.Namespace "default") (lookup "v1" "Namespace" "" "default") }}true{{ end -}}
{{- end }}

{{/* A final "A" makes an ID the canonical base64 encoding of 16 bytes. */}}
{{- define "takhin.defaultClusterId" -}}
{{- $derived := printf "%s/%s" .Release.Namespace .Release.Name | sha256sum | trunc 21 | printf "%sA" -}}
{{- if or .Release.IsUpgrade (include "takhin.hasVolumes" .) -}}
{{- (include "takhin.installed" . | fromJson).clusterId | default $derived -}}
{{- else if include "takhin.isConnected" . -}}
{{- randAlphaNum 21 }}A
{{- else -}}
{{- $derived -}}
{{- end -}}
{{- end }}

{{/* The default is stored in the values, so that all templates get the same random ID. */}}
{{- define "takhin.clusterId" -}}
{{- if not .Values.clusterId }}{{ $_ := set .Values "clusterId" (include "takhin.defaultClusterId" .) }}{{ end -}}
{{- .Values.clusterId -}}
{{- end }}

{{- define "takhin.fixedValues" -}}
controllers: {{ int .Values.controllers | quote }}
clusterId: {{ include "takhin.clusterId" . | quote }}
securityProtocol: {{ include "takhin.protocol" . | quote }}
{{- end }}

{{/* Rejects values with which the volumes of an earlier installation would not work, and which would replace their record. */}}
{{- define "takhin.validateInstall" -}}
{{- $installed := include "takhin.installed" . | fromJson -}}
{{- range $name, $value := omit (include "takhin.fixedValues" . | fromYaml) "securityProtocol" -}}
{{- if and (hasKey $installed $name) (ne (get $installed $name) $value) (include "takhin.hasVolumes" $) -}}
{{- fail (printf "the existing volumes need %s=%s; set that, or delete their claims. If they are from another installation, delete the ConfigMap %s-installation" $name (get $installed $name) (include "takhin.name" $)) -}}
{{- end -}}
{{- end -}}
{{- end }}

{{/* Rejects values that would break the running cluster, or that Kubernetes would reject without the fix. */}}
{{- define "takhin.validateUpgrade" -}}
{{- $installed := include "takhin.installed" . | fromJson -}}
{{- range $name, $value := include "takhin.fixedValues" . | fromYaml -}}
{{- if and (hasKey $installed $name) (ne (get $installed $name) $value) -}}
{{- fail (printf "a rolling update cannot change %s from %s to %s; see \"Change a cluster\" in docs/operate/kubernetes.md" $name (get $installed $name) $value) -}}
{{- end -}}
{{- end -}}
{{- range (lookup "apps/v1" "StatefulSet" .Release.Namespace "").items -}}
{{- if deepEqual .spec.selector.matchLabels (include "takhin.selector" $ | fromYaml) -}}
{{- if ne .metadata.name (include "takhin.name" $) -}}
{{- fail (printf "an upgrade cannot change the name, because the nodes would get empty volumes; set fullnameOverride=%s" .metadata.name) -}}
{{- end -}}
{{- /* Kubernetes rewrites a size such as 1024Gi, so the recorded spelling counts too. */ -}}
{{- $size := (first .spec.volumeClaimTemplates).spec.resources.requests.storage -}}
{{- if and $installed.storageSize (not (has $.Values.storage.size (list $size $installed.storageSize))) -}}
{{- fail (printf "an upgrade cannot change storage.size from %s to %s; see \"Enlarge the volumes\" in docs/operate/kubernetes.md" $size $.Values.storage.size) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end }}
