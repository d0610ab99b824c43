{{- $labels := include "phi.labels" (list . "agent") }}
{{- $ip := ternary "[$(NODE_IP)]" "$(NODE_IP)" .Values.ipv6 }}
{{- $agent := .Values.agent }}
# The seed: one name with the addresses of all agents.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}
  namespace: {{ .Release.Namespace }}
  labels: {{ $labels }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{ $labels }}
  ports:
    - { name: gossip, port: {{ $agent.port }}, protocol: UDP }
---
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: {{ .Release.Name }}
  namespace: {{ .Release.Namespace }}
  labels: {{ $labels }}
spec:
  selector:
    matchLabels: {{ $labels }}
  # A new agent meets the others before the next one stops.
  minReadySeconds: 5
  updateStrategy:
    rollingUpdate:
      maxUnavailable: {{ $agent.maxUnavailable }}
  template:
    metadata:
      labels: {{ $labels }}
    spec:
      {{- include "phi.pod" . | nindent 6 }}
      automountServiceAccountToken: false
      dnsPolicy: ClusterFirstWithHostNet
      priorityClassName: {{ quote $agent.priorityClassName }}
      tolerations: [{ operator: Exists }]
      affinity:
        {{- include "phi.nodeAffinity" . | nindent 8 }}
      initContainers:
        # The kubelet creates host folders for root, and fsGroup does not apply to them.
        - name: folders
          image: {{ include "phi.image" . }}
          command: [chown, "16180:16180", /run/phi, /var/lib/phi]
          resources: {{ toJson $agent.resources }}
          securityContext:
            runAsNonRoot: false
            runAsUser: 0
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL], add: [CHOWN] }
          volumeMounts:
            - { name: socket, mountPath: /run/phi }
            - { name: state, mountPath: /var/lib/phi }
      containers:
        - name: agent
          {{- include "phi.container" . | nindent 10 }}
          command: [phi, run]
          args:
            - --name=$(NODE_NAME)
            - --bind={{ $ip }}:{{ $agent.port }}
            - --metrics={{ $ip }}:{{ $agent.metricsPort }}
            - --seed={{ .Release.Name }}.{{ .Release.Namespace }}.svc:{{ $agent.port }}
            - --away-on-stop={{ $agent.awayOnStop }}
            {{- range $agent.extraArgs }}
            - {{ quote . }}
            {{- end }}
          ports:
            - { name: gossip, containerPort: {{ $agent.port }}, protocol: UDP }
            - { name: metrics, containerPort: {{ $agent.metricsPort }} }
          livenessProbe:
            httpGet: { path: /healthz, port: metrics }
            # A minute, so that the kubelet does not kill an agent that is only slow.
            periodSeconds: 10
            failureThreshold: 6
            timeoutSeconds: 5
          readinessProbe:
            httpGet: { path: /readyz, port: metrics }
            periodSeconds: 5
            timeoutSeconds: 5
          resources: {{ toJson $agent.resources }}
          volumeMounts:
            - { name: keys, mountPath: /etc/phi/keys.d, readOnly: true }
            - { name: socket, mountPath: /run/phi }
            - { name: state, mountPath: /var/lib/phi }
      volumes:
        - name: keys
          secret:
            secretName: {{ .Values.existingSecret | default (printf "%s-keys" .Release.Name) }}
        - name: socket
          hostPath: { path: /run/phi-kube/{{ include "phi.global" . }}, type: DirectoryOrCreate }
        # With its identity and its last members, an agent returns even while the DNS is down.
        - name: state
          hostPath: { path: /var/lib/phi-kube/{{ include "phi.global" . }}, type: DirectoryOrCreate }
