{{- $name := include "takhin.name" . -}}
{{- $update := .Values.rollingUpdate -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "takhin.labels" . | nindent 4 }}
spec:
  serviceName: {{ $name }}-pods
  replicas: {{ int .Values.replicas }}
  # No pod can become ready before the quorum has formed. Updates still replace one pod at a time.
  podManagementPolicy: Parallel
  updateStrategy:
    type: RollingUpdate
  selector:
    matchLabels:
      {{- include "takhin.selector" . | nindent 6 }}
  # It contains the scripts and the configuration, so that a pod always starts with those of its own revision.
  template:
    metadata:
      labels:
        {{- merge (include "takhin.selector" . | fromYaml) .Values.podLabels | toYaml | nindent 8 }}
      {{- with .Values.podAnnotations }}
      annotations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      serviceAccountName: {{ $name }}
      # Service links would add variables such as TAKHIN_PORT, which the node reads as configs.
      enableServiceLinks: false
      terminationGracePeriodSeconds: {{ add (int $update.preStopTimeoutSeconds) (int $update.shutdownTimeoutSeconds) }}
      {{- range $key := list "imagePullSecrets" "nodeSelector" "tolerations" "priorityClassName" }}
      {{- with get $.Values $key }}
      {{- dict $key . | toYaml | nindent 6 }}
      {{- end }}
      {{- end }}
      securityContext:
        {{- toYaml .Values.podSecurityContext | nindent 8 }}
      affinity:
        {{- with .Values.affinity }}
        {{- toYaml . | nindent 8 }}
        {{- else }}
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    {{- include "takhin.selector" . | nindent 20 }}
        {{- end }}
      {{- with .Values.rack.nodeLabel }}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: {{ quote . }}
          whenUnsatisfiable: DoNotSchedule
          labelSelector:
            matchLabels:
              {{- include "takhin.selector" $ | nindent 14 }}
      initContainers:
        - name: rack
          image: {{ $.Values.rack.image | quote }}
          command: [sh, -c, {{ $.Files.Get "files/rack.sh" | include "takhin.verbatim" }}]
          env:
            - { name: RACK_LABEL, value: {{ quote . }} }
            - { name: NODE_NAME, valueFrom: { fieldRef: { fieldPath: spec.nodeName } } }
          securityContext:
            {{- toYaml $.Values.securityContext | nindent 12 }}
          resources:
            {{- toYaml $.Values.resources | nindent 12 }}
          volumeMounts:
            - { name: kubernetes, mountPath: /etc/takhin/kubernetes, readOnly: true }
            - { name: run, mountPath: /run/takhin }
      {{- end }}
      containers:
        - name: takhin
          image: {{ printf "%s:%s" (required "image.repository is required: build deploy/Containerfile and push it to your registry" .Values.image.repository) (include "takhin.imageTag" .) | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command: [sh, -c, {{ .Files.Get "files/start.sh" | include "takhin.verbatim" }}]
          env:
            - { name: POD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: POD_DOMAIN, value: {{ include "takhin.podDomain" . | quote }} }
            - { name: CONTROLLERS, value: {{ int .Values.controllers | quote }} }
            - { name: POD_SERVER_CONFIG, value: {{ include "takhin.config" . | trim | include "takhin.verbatim" }} }
            - { name: POD_CLIENT_CONFIG, value: {{ include "takhin.clientConfig" . | include "takhin.verbatim" }} }
            # The operator creates this ConfigMap. It is outside the release, so that it changes no revision.
            - { name: HELD_PODS, valueFrom: { configMapKeyRef: { name: {{ $name }}-hold, key: pods, optional: true } } }
            - { name: XDG_CONFIG_HOME, value: /run }
            - { name: TAKHIN_PROFILE, value: pod }
            # The default location of the Kerberos replay cache, /var/tmp, is read-only.
            - { name: KRB5RCACHEDIR, value: /tmp }
            # The defaults and KAFKA_* variables of Kafka's images do not apply.
            - { name: TAKHIN_CONTAINER, value: "false" }
            # The root of a volume can contain lost+found.
            - { name: TAKHIN_LOG_DIRS, value: /var/lib/takhin/data/log }
            {{- with include "takhin.external" . }}
            {{- include "takhin.externalEnv" (fromJson .) | nindent 12 }}
            {{- end }}
            {{- with .Values.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            - { name: kafka, containerPort: 9092 }
            - { name: controller, containerPort: 9093 }
            - { name: internal, containerPort: 9094 }
            {{- if include "takhin.external" . }}
            - { name: external, containerPort: 9095 }
            {{- end }}
            - { name: http, containerPort: 8080 }
            {{- if include "takhin.hasConnectPort" . }}
            - { name: connect, containerPort: 8083 }
            {{- end }}
            - { name: health, containerPort: 9405 }
            - { name: metrics, containerPort: 9404 }
          # A pod is not ready before this passes, so updates and evictions wait for the ISR. As a
          # readiness probe, it would take every pod out of the Service when one partition is offline.
          startupProbe:
            httpGet: { path: /health/in-sync, port: health }
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: {{ div (int $update.inSyncTimeoutSeconds) 2 }}
          readinessProbe:
            httpGet: { path: /health/ready, port: health }
            periodSeconds: 5
            timeoutSeconds: 5
          livenessProbe:
            httpGet: { path: /health/live, port: health }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          {{- if gt (int $update.preStopTimeoutSeconds) 0 }}
          lifecycle:
            preStop:
              exec:
                # Kubernetes expands nothing in a hook's command.
                command: [sh, -c, {{ .Files.Get "files/pre-stop.sh" | toJson }}, pre-stop, {{ int $update.preStopTimeoutSeconds | quote }}]
          {{- end }}
          securityContext:
            {{- toYaml .Values.securityContext | nindent 12 }}
          resources:
            {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - { name: data, mountPath: /var/lib/takhin/data }
            - { name: run, mountPath: /run/takhin }
            - { name: tmp, mountPath: /tmp }
            {{- if .Values.tls.existingSecret }}
            - { name: tls, mountPath: /etc/takhin/tls, readOnly: true }
            {{- end }}
            {{- if include "takhin.hasTrustBundle" . }}
            - { name: trust-bundle, mountPath: /etc/takhin/trust, readOnly: true }
            {{- end }}
            {{- if .Values.auth.existingSecret }}
            - { name: users, mountPath: /etc/takhin/users, readOnly: true }
            {{- end }}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        # It is in memory because the generated client configuration contains a password.
        - { name: run, emptyDir: { medium: Memory, sizeLimit: 4Mi } }
        - { name: tmp, emptyDir: {} }
        {{- with .Values.tls.existingSecret }}
        - { name: tls, secret: { secretName: {{ quote . }}, defaultMode: 288 } } # 0440
        {{- end }}
        {{- if include "takhin.hasTrustBundle" . }}
        {{- with .Values.tls.trustBundle }}
        - name: trust-bundle
          projected:
            sources:
              - {{ if .secret }}secret{{ else }}configMap{{ end }}:
                  name: {{ .secret | default .configMap | quote }}
                  items: [{ key: {{ .key | default "ca.crt" | quote }}, path: ca.crt }]
        {{- end }}
        {{- end }}
        {{- with .Values.auth.existingSecret }}
        - { name: users, secret: { secretName: {{ quote . }}, defaultMode: 288 } } # 0440
        {{- end }}
        {{- if .Values.rack.nodeLabel }}
        # Only the init container gets credentials for the Kubernetes API.
        - name: kubernetes
          projected:
            sources:
              - serviceAccountToken: { path: token }
              - configMap: { name: kube-root-ca.crt }
        {{- end }}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.storage.size | quote }}
