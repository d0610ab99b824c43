{{- if .Values.controller.enabled }}
{{- $labels := include "phi.labels" (list . "controller") }}
{{- $controller := .Values.controller }}
{{- $selector := list }}
{{- range $key, $value := .Values.nodeSelector }}
{{- $selector = append $selector (printf "%s=%s" $key $value) }}
{{- end }}
# The chart creates the Lease, because the right to create one cannot be limited to a name.
apiVersion: coordination.k8s.io/v1
kind: Lease
metadata:
  name: {{ .Release.Name }}-kube
  namespace: {{ .Release.Namespace }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ .Release.Name }}-kube
  namespace: {{ .Release.Namespace }}
  labels: {{ $labels }}
spec:
  replicas: {{ $controller.replicas }}
  selector:
    matchLabels: {{ $labels }}
  minReadySeconds: 5
  strategy:
    rollingUpdate: { maxSurge: 0, maxUnavailable: 1 }
  template:
    metadata:
      labels: {{ $labels }}
    spec:
      {{- include "phi.pod" . | nindent 6 }}
      serviceAccountName: {{ .Release.Name }}-kube
      priorityClassName: {{ quote $controller.priorityClassName }}
      tolerations: {{ toJson $controller.tolerations }}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {{ $labels }}
      containers:
        - name: controller
          {{- include "phi.container" . | nindent 10 }}
          command: [phi-kube]
          args:
            - --node=$(NODE_NAME)
            - --lease={{ .Release.Name }}-kube
            - --node-selector={{ join "," $selector }}
            {{- if $controller.markPods }}
            - --mark-pods
            {{- end }}
            {{- if $controller.dryRun }}
            - --dry-run
            {{- end }}
          resources: {{ toJson $controller.resources }}
          volumeMounts:
            - { name: socket, mountPath: /run/phi, readOnly: true }
      volumes:
        - name: socket
          hostPath: { path: /run/phi-kube/{{ include "phi.global" . }}, type: DirectoryOrCreate }
{{- end }}
