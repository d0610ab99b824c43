# Alerts for Prometheus. They expect a scrape job with the name `phi`.
groups:
  - name: phi
    rules:
      - alert: PhiMemberDown
        # Only agents that see a majority are asked. A host that is cut off cannot judge others.
        # Only a sample from an agent's last scrape counts. If Prometheus was off when a series
        # ended, it would go on using the last sample of that series for five minutes.
        expr: >-
          max by (job, cluster, member, addr)
          (phi_member_down and on (job, cluster, instance) phi_majority_held == 1 and
          timestamp(phi_member_down) >= on (job, cluster, instance) group_left ()
          timestamp(phi_majority_held)) == 1
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.member }} is down"
          description: >-
            For the reason and what to do, run `phi status {{ $labels.member }}` on another host.
            If the host is gone permanently, run `phi forget {{ $labels.member }}`.

      - alert: PhiNoMajority
        # With two hosts, each planned restart takes the majority away. It is no reason for an alarm,
        # as long as no member is down.
        expr: >-
          phi_majority_held == 0 unless on (job, cluster, instance)
          (phi_members{state="away"} > 0 unless on (job, cluster, instance)
          phi_members{state="down"} > 0)
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} sees no majority"
          description: >-
            This host reaches at most half of all members. Run `phi status` there.

      - alert: PhiServiceDown
        # What silences PhiNoMajority must not silence this alert too. As in PhiMemberDown, only a
        # sample from the last scrape counts.
        expr: >-
          max by (job, cluster, member, name)
          (phi_service_down and on (job, cluster, instance) (phi_majority_held == 1 or
          (phi_members{state="away"} > 0 unless on (job, cluster, instance)
          phi_members{state="down"} > 0)) and
          timestamp(phi_service_down) >= on (job, cluster, instance) group_left ()
          timestamp(phi_majority_held)) == 1
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.member }}/{{ $labels.name }} is down"
          description: "For the reason, run `phi status {{ $labels.member }}/{{ $labels.name }}`."

      - alert: PhiFinding
        # Many hosts give the same finding. The range bridges scrapes that fail, as they do on a
        # lossy network, and agents that restart.
        expr: max by (job, cluster, kind, subject) (max_over_time(phi_finding[5m])) == 1
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.subject }}: {{ $labels.kind }}"
          description: For the evidence and what to do, run `phi` on any host.

      - alert: PhiNotConnected
        expr: phi_connected == 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} is cut off"
          description: >-
            This host does not hear the others, or they do not hear it. Check its network and
            firewall for UDP port 16180.

      - alert: PhiAgentMissing
        # An embedded member has no metrics, and neither has an agent that announced its absence.
        # Only the other agents know of that. They name its address and its name, and one of these
        # is the host in `instance`.
        expr: >-
          up{job="phi", phi_embedded=""} == 0 unless on (job, cluster, instance) (
          label_replace(up{job="phi"}, "phi_host", "$1", "instance", "(.*?)(:[0-9]+)?")
          and on (job, cluster, phi_host) (
          label_replace(phi_member_absent, "phi_host", "$1", "addr", "(.*):[0-9]+")
          or label_replace(phi_member_absent, "phi_host", "$1", "member", "(.*)")))
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The agent on {{ $labels.instance }} gives no metrics"
          description: "Run `systemctl status phi` there."

  # For the controller on Kubernetes, with the job `phi-kube`.
  - name: phi-kube
    rules:
      - alert: PhiKubeCannotAct
        # A rollout stops the controller's agent, and its image pull may be slow.
        expr: phi_kube_blocked == 1
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "phi-kube on {{ $labels.instance }} cannot act: {{ $labels.reason }}"
          description: Dead Nodes may be left to Kubernetes. The controller's log says why.

      - alert: PhiKubeWritesDenied
        expr: increase(phi_kube_denied_writes_total[10m]) > 0
        labels:
          severity: warning
        annotations:
          summary: "The API server denies writes of phi-kube on {{ $labels.instance }}"
          description: The controller's log names the role, policy or webhook.

      - alert: PhiKubeMissing
        # If the controller is enabled, the chart adds `or absent(…)` for the case that no pod exists.
        # That alert has a namespace, but no instance.
        expr: up{job="phi-kube"} == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: >-
            phi-kube {{ if $labels.instance }}on {{ $labels.instance }} gives no metrics{{ else }}has
            no running pod in the namespace {{ $labels.namespace }}{{ end }}
          description: Check its Deployment and its pods with `kubectl describe`.
