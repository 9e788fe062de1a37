{{/* The template of the pods. A change of this text restarts every pod. */}}
{{- define "zajil.pod" -}}
{{- $sleepSeconds := 5 -}}
metadata:
  labels: {{- merge (include "zajil.selector" . | fromYaml) .Values.podLabels | toYaml | nindent 4 }}
  {{- with .Values.podAnnotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  automountServiceAccountToken: false
  enableServiceLinks: false
  securityContext: {{- toYaml .Values.podSecurityContext | nindent 4 }}
  # The hook, the drain, and 35 s for a store that closes slowly.
  terminationGracePeriodSeconds: {{ .Values.maintenance | ternary 1 (add $sleepSeconds .Values.drainSeconds 35) }}
  {{- range $field, $value := pick .Values "imagePullSecrets" "nodeSelector" "tolerations" "affinity" "priorityClassName" "serviceAccountName" }}
  {{- with $value }}
  {{ $field }}: {{ toJson . }}
  {{- end }}
  {{- end }}
  topologySpreadConstraints: {{- include "zajil.spread" . | trim | nindent 4 }}
  containers:
    - name: zajil
      image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
      imagePullPolicy: {{ .Values.image.pullPolicy }}
      {{- if .Values.maintenance }}
      command: [sleep, infinity]
      {{- else }}
      command: [zajil, serve]
      {{- include "zajil.probes" . | trim | nindent 6 }}
      # Load balancers need a moment to notice that the pod ends.
      lifecycle:
        preStop:
          sleep: { seconds: {{ $sleepSeconds }} }
      {{- end }}
      env: {{- include "zajil.environment" . | nindent 8 }}
      ports:
        - { name: api, containerPort: 8080 }
        - { name: operations, containerPort: 8081 }
        - { name: gossip, containerPort: 7946, protocol: UDP }
        - { name: link, containerPort: 7947 }
      resources: {{- toYaml .Values.resources | nindent 8 }}
      terminationMessagePolicy: FallbackToLogsOnError
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities: { drop: [ALL] }
      volumeMounts:
        - { name: data, mountPath: /var/lib/zajil }
        - { name: keys, mountPath: /etc/zajil/keys, readOnly: true }
        {{- range $index, $name := .Values.mountedSecrets }}
        - { name: secret-{{ $index }}, mountPath: /etc/zajil/secrets/{{ $name }}, readOnly: true }
        {{- end }}
  volumes:
    - name: keys
      secret: { secretName: {{ quote .Values.keysSecret }}, defaultMode: 0440 }
    {{- range $index, $name := .Values.mountedSecrets }}
    - name: secret-{{ $index }}
      secret: { secretName: {{ quote $name }}, defaultMode: 0440 }
    {{- end }}
{{- end }}

{{/* The constraints of the values, and the chart's own for hosts unless the values have one. */}}
{{- define "zajil.spread" -}}
{{- $constraints := .Values.topologySpreadConstraints | default list }}
{{- $hosts := dict "topologyKey" "kubernetes.io/hostname" "whenUnsatisfiable" .Values.spreadOverHosts }}
{{- $keys := list }}
{{- range $constraints }}{{ $keys = append $keys .topologyKey }}{{ end }}
{{- if not (has $hosts.topologyKey $keys) }}{{ $constraints = prepend $constraints $hosts }}{{ end }}
{{- range $constraint := $constraints }}
  {{- $all := dict "maxSkew" 1 "whenUnsatisfiable" "ScheduleAnyway" "nodeTaintsPolicy" "Honor"
    "labelSelector" (dict "matchLabels" (include "zajil.selector" $ | fromYaml)) }}
  {{- range $field, $value := $constraint }}{{ $_ := set $all $field $value }}{{ end }}
- {{ toJson $all }}
{{- end }}
{{- end }}

{{- define "zajil.probes" -}}
{{- $period := (.Values.startupProbe).periodSeconds | default 2 }}
{{- /* A single node answers /livez while it converts old data, so the limit does not cut that short. */}}
{{- $startPath := "/livez" }}
{{- $startAttempts := div .Values.startSeconds $period }}
{{- if .Values.database.contactPoints }}
  {{- /* A pod is not ready before its startup probe has passed, so a rollout waits for /readyz. */}}
  {{- $startPath = "/readyz" }}
  {{- /* A node may wait for older nodes for any time. This is the most that Kubernetes accepts. */}}
  {{- $startAttempts = 2147483647 }}
{{- end }}
{{- /* A pod that has lost the database or has a full disk stays ready, so that STOPs reach it. */}}
{{- $probes := dict
  "startupProbe" (dict "httpGet" (dict "path" $startPath) "periodSeconds" $period "failureThreshold" $startAttempts)
  "livenessProbe" (dict "httpGet" (dict "path" "/livez") "timeoutSeconds" 5 "failureThreshold" 6)
  "readinessProbe" (dict "httpGet" (dict "path" "/callbackz") "periodSeconds" 3 "timeoutSeconds" 3)
}}
{{- range $name, $probe := $probes }}
  {{- $_ := set $probe.httpGet "port" "operations" }}
  {{- $changes := get $.Values $name | default dict }}
  {{- /* Kubernetes refuses a probe with two kinds of check. */}}
  {{- if pick $changes "exec" "tcpSocket" "grpc" }}{{ $_ := unset $probe "httpGet" }}{{ end }}
{{ $name }}: {{ mergeOverwrite $probe $changes | toJson }}
{{- end }}
{{- end }}
