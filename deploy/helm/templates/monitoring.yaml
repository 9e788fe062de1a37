{{- $name := include "zajil.name" . }}
{{- if .Values.serviceMonitor.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ $name }}
  {{- include "zajil.metadata" . | nindent 2 }}
  {{- with .Values.serviceMonitor.labels }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  selector:
    matchLabels: {{- include "zajil.selector" . | nindent 6 }}
      app.kubernetes.io/component: nodes
  endpoints:
    {{- $prometheus := .Files.Get "files/prometheus.yml" | fromYaml }}
    {{- range $prometheus.scrape_configs }}
    - port: operations
      path: {{ .metrics_path | default "/metrics" }}
      interval: {{ $prometheus.global.scrape_interval }}
      relabelings:
        - { action: replace, targetLabel: job, replacement: {{ .job_name }} }
        {{- /* Unlike its address, the name of a pod survives a restart. */}}
        - { action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name] }
    {{- end }}
{{- end }}

{{- if .Values.prometheusRule.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}
  {{- include "zajil.metadata" . | nindent 2 }}
  {{- with .Values.prometheusRule.labels }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  groups: {{- (.Files.Get "files/rules.yml" | fromYaml).groups | toYaml | nindent 4 }}
    # A pod without an address is no target, so the other rule of this name cannot see it.
    - name: zajil-kubernetes
      rules:
        - alert: ZajilNodeDown
          expr: (count(up{job="zajil"}) or vector(0)) < {{ .Values.replicas }}
          for: 5m
          labels: { severity: page, cause: missing }
          annotations:
            summary: A pod of {{ $name }} has been missing, or has had no IP address, for 5 minutes.
            description: At least one Zajil node is not running. Run `kubectl describe` on the StatefulSet and its pods to find out why.
            runbook_url: "{{ "{{ $externalLabels.docs_url }}" }}docs/ALERTS.md#zajilnodedown"
{{- end }}

{{- if .Values.dashboards.enabled }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-dashboards
  {{- include "zajil.metadata" . | nindent 2 }}
  {{- with .Values.dashboards.labels }}{{ toYaml . | nindent 4 }}{{ end }}
data:
  {{- /* The sidecar puts the files of all applications into one folder. */}}
  {{- range $path, $content := .Files.Glob "files/dashboards/*.json" }}
  zajil-{{ base $path }}: {{ toString $content | toJson }}
  {{- end }}
{{- end }}
