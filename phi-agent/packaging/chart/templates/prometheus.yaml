{{- if .Values.prometheus.enabled }}
{{- $rules := .Files.Get "phi.rules.yml" | fromYaml }}
{{- range (first $rules.groups).rules }}
{{- if eq .alert "PhiMemberDown" }}{{ $_ := set . "for" $.Values.prometheus.downFor }}{{ end }}
{{- end }}
{{- /* Without a pod there is no target, so `up` is absent instead of 0. Only the chart knows whether
a controller should exist. The namespace keeps the controller of another release from hiding this. */}}
{{- if .Values.controller.enabled }}
{{- $absent := printf `absent(up{job="phi-kube", namespace=%q})` .Release.Namespace }}
{{- range (last $rules.groups).rules }}
{{- if eq .alert "PhiKubeMissing" }}{{ $_ := set . "expr" (printf "%s or %s" .expr $absent) }}{{ end }}
{{- end }}
{{- end }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ .Release.Name }}
  namespace: {{ .Release.Namespace }}
  labels: {{ toJson .Values.prometheus.labels }}
spec:
  jobLabel: app.kubernetes.io/name # the rules expect the job `phi`
  selector:
    matchLabels: {{ include "phi.labels" (list . "agent") }}
  podMetricsEndpoints: [{ port: metrics }]
{{- if .Values.controller.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ .Release.Name }}-kube
  namespace: {{ .Release.Namespace }}
  labels: {{ toJson .Values.prometheus.labels }}
spec:
  selector:
    matchLabels: {{ include "phi.labels" (list . "controller") }}
  podMetricsEndpoints:
    - port: metrics
      relabelings: [{ action: replace, targetLabel: job, replacement: phi-kube }]
{{- end }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ .Release.Name }}
  namespace: {{ .Release.Namespace }}
  labels: {{ toJson .Values.prometheus.labels }}
spec: {{- toYaml $rules | nindent 2 }}
{{- end }}
