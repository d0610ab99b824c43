# Run with: promtool test rules phi.rules.test.yml
rule_files:
  - phi.rules.yml
evaluation_interval: 15s
tests:
  - name: a service is down only if an agent with a majority says so
    interval: 15s
    input_series:
      - { series: 'phi_service_down{job="phi",instance="a",member="db1",name="pg"}', values: 1x8 }
      - { series: 'phi_majority_held{job="phi",instance="a"}', values: 0x3 1x4 }
    alert_rule_test:
      - { eval_time: 30s, alertname: PhiServiceDown }
      - eval_time: 2m
        alertname: PhiServiceDown
        exp_alerts:
          - exp_labels: { severity: critical, job: phi, member: db1, name: pg }
            exp_annotations:
              summary: db1/pg is down
              description: For the reason, run `phi status db1/pg`.

  - name: a service is down also while half of the hosts are away, but not for a lost minority
    interval: 15s
    input_series:
      - { series: 'phi_service_down{job="phi",instance="a",member="db1",name="pg"}', values: _x3 1x12 }
      - { series: 'phi_majority_held{job="phi",instance="a"}', values: 0x16 }
      - { series: 'phi_members{job="phi",instance="a",state="away"}', values: 2x16 }
      - { series: 'phi_members{job="phi",instance="a",state="down"}', values: 0x7 1x8 }
    promql_expr_test:
      - { eval_time: 30s, expr: ALERTS }
      - eval_time: 90s
        expr: count by (alertname) (ALERTS)
        exp_samples: [{ labels: '{alertname="PhiServiceDown"}', value: 1 }]
      - eval_time: 4m
        expr: count by (alertname) (ALERTS)
        exp_samples: [{ labels: '{alertname="PhiNoMajority"}', value: 1 }]

  - name: an expired host neither turns maintenance into an alert, nor silences a service
    interval: 15s
    input_series:
      - { series: 'phi_service_down{job="phi",instance="a",member="db1",name="pg"}', values: 1x16 }
      - { series: 'phi_majority_held{job="phi",instance="a"}', values: 0x16 }
      - { series: 'phi_members{job="phi",instance="a",state="away"}', values: 2x16 }
      - { series: 'phi_members{job="phi",instance="a",state="down"}', values: 0x16 }
      - { series: 'phi_members{job="phi",instance="a",state="expired"}', values: 1x16 }
    promql_expr_test:
      - eval_time: 4m
        expr: count by (alertname) (ALERTS)
        exp_samples: [{ labels: '{alertname="PhiServiceDown"}', value: 1 }]

  - name: an alert ends with its outage, also if Prometheus was off then and has no stale marker
    interval: 15s
    input_series:
      - { series: 'phi_service_down{job="phi",instance="a",member="db1",name="pg"}', values: 1x3 }
      - { series: 'phi_member_down{job="phi",instance="a",member="db2",addr="b"}', values: 1x3 }
      - { series: 'phi_majority_held{job="phi",instance="a"}', values: 1x3 _x4 1x8 }
    promql_expr_test:
      - eval_time: 90s
        expr: count(ALERTS)
        exp_samples: [{ labels: "{}", value: 2 }]
      - { eval_time: 2m, expr: ALERTS }

  - name: a finding of several hosts is one alert
    interval: 15s
    input_series:
      - { series: 'phi_finding{job="phi",instance="a",kind="lossy",subject="db7"}', values: _ 1x4 }
      - { series: 'phi_finding{job="phi",instance="b",kind="lossy",subject="db7"}', values: _ 1x4 }
    alert_rule_test:
      - { eval_time: 0s, alertname: PhiFinding }
      - eval_time: 30s
        alertname: PhiFinding
        exp_alerts:
          - exp_labels: { severity: warning, job: phi, kind: lossy, subject: db7 }
            exp_annotations:
              summary: "db7: lossy"
              description: For the evidence and what to do, run `phi` on any host.

  - name: A finding stays one alert while scrapes fail, and ends five minutes after the last one
    interval: 15s
    input_series:
      - series: 'phi_finding{job="phi",instance="a",kind="lossy",subject="db7"}'
        values: 1 1 stale _x8 1 stale
    alert_rule_test:
      - eval_time: 2m
        alertname: PhiFinding
        exp_alerts:
          - exp_labels: { severity: warning, job: phi, kind: lossy, subject: db7 }
            exp_annotations:
              summary: "db7: lossy"
              description: For the evidence and what to do, run `phi` on any host.
      - { eval_time: 9m, alertname: PhiFinding }

  - name: A member that is down is reported once, and until it is back
    interval: 15s
    input_series:
      - series: 'phi_member_down{job="phi", instance="db1", member="db3", addr="10.0.0.3:16180"}'
        values: _ 1x20 stale
      - series: 'phi_member_down{job="phi", instance="db2", member="db3", addr="10.0.0.3:16180"}'
        values: _ 1x20 stale
      - series: 'phi_majority_held{job="phi", instance="db1"}'
        values: 1x30
      - series: 'phi_majority_held{job="phi", instance="db2"}'
        values: 1x30
    alert_rule_test:
      - eval_time: 0s
        alertname: PhiMemberDown
      - eval_time: 15s
        alertname: PhiMemberDown
        exp_alerts: &db3
          - exp_labels: { severity: critical, job: phi, member: db3, addr: "10.0.0.3:16180" }
            exp_annotations:
              summary: db3 is down
              description: >-
                For the reason and what to do, run `phi status db3` on another host. If the host is
                gone permanently, run `phi forget db3`.
      - eval_time: 5m
        alertname: PhiMemberDown
        exp_alerts: *db3
      - eval_time: 6m
        alertname: PhiMemberDown

  - name: Clusters with the same host names stay apart
    interval: 15s
    input_series:
      - series: 'phi_member_down{job="phi", cluster="a", instance="db1", member="db3"}'
        values: 1x4
      - series: 'phi_member_down{job="phi", cluster="b", instance="db1", member="db3"}'
        values: 1x4
      - series: 'phi_majority_held{job="phi", cluster="a", instance="db1"}'
        values: 1x4
    promql_expr_test:
      - eval_time: 30s
        expr: count by (job, cluster) (ALERTS{alertname="PhiMemberDown"})
        exp_samples:
          - { labels: '{job="phi", cluster="a"}', value: 1 }

  - name: A host that is cut off raises an alert about itself only
    interval: 15s
    input_series:
      - series: 'phi_member_down{job="phi", instance="db1", member="db3", addr="10.0.0.3:16180"}'
        values: 1x20
      - series: 'phi_majority_held{job="phi", instance="db1"}'
        values: 0x20
      - series: 'phi_connected{job="phi", instance="db1"}'
        values: 0x20
    alert_rule_test:
      - eval_time: 2m
        alertname: PhiMemberDown
      - eval_time: 2m
        alertname: PhiNoMajority
        exp_alerts:
          - exp_labels: { severity: critical, job: phi, instance: db1 }
            exp_annotations:
              summary: db1 sees no majority
              description: This host reaches at most half of all members. Run `phi status` there.
      - eval_time: 2m
        alertname: PhiNotConnected
        exp_alerts:
          - exp_labels: { severity: warning, job: phi, instance: db1 }
            exp_annotations:
              summary: db1 is cut off
              description: >-
                This host does not hear the others, or they do not hear it. Check its network and
                firewall for UDP port 16180.

  - name: A planned restart in a cluster of two raises an alert only if the host does not return
    interval: 15s
    input_series:
      - series: 'phi_majority_held{job="phi", instance="db1"}'
        values: 0x40
      - series: 'phi_members{job="phi", instance="db1", state="away"}'
        values: 1x20 0x20
      - series: 'phi_members{job="phi", instance="db1", state="down"}'
        values: 0x20 1x20
    alert_rule_test:
      - eval_time: 5m
        alertname: PhiNoMajority
      - eval_time: 7m
        alertname: PhiNoMajority
        exp_alerts:
          - exp_labels: { severity: critical, job: phi, instance: db1 }
            exp_annotations:
              summary: db1 sees no majority
              description: This host reaches at most half of all members. Run `phi status` there.

  - name: An agent without metrics is reported after five minutes
    interval: 15s
    input_series:
      - series: 'up{job="phi", instance="db1"}'
        values: 0x40
    alert_rule_test:
      - eval_time: 4m
        alertname: PhiAgentMissing
      - eval_time: 6m
        alertname: PhiAgentMissing
        exp_alerts:
          - exp_labels: { severity: warning, job: phi, instance: db1 }
            exp_annotations:
              summary: The agent on db1 gives no metrics
              description: Run `systemctl status phi` there.

  - name: An announced absence raises no alert until the host is overdue, and an embedded member never
    interval: 1m
    input_series:
      - { series: 'up{job="phi", instance="10.0.0.1:16181"}', values: 1x140 }
      - { series: 'up{job="phi", instance="10.0.0.2:16181"}', values: 0x140 }
      - { series: 'up{job="phi", instance="[fd00::3]:16181"}', values: 0x140 }
      - { series: 'up{job="phi", instance="db4:16181"}', values: 0x140 }
      - { series: 'up{job="phi", instance="10.0.0.5:16181", phi_embedded="true"}', values: 0x140 }
      - series: 'phi_member_absent{job="phi", instance="10.0.0.1:16181", member="db2", addr="10.0.0.2:16180", state="away"}'
        values: 1x120 stale
      - series: 'phi_member_absent{job="phi", instance="10.0.0.1:16181", member="db3", addr="[fd00::3]:16180", state="left"}'
        values: 1x140
      - series: 'phi_member_absent{job="phi", instance="10.0.0.1:16181", member="db4", addr="10.0.0.4:16180", state="away"}'
        values: 1x140
    alert_rule_test:
      - { eval_time: 120m, alertname: PhiAgentMissing }
      - eval_time: 127m
        alertname: PhiAgentMissing
        exp_alerts:
          - exp_labels: { severity: warning, job: phi, instance: "10.0.0.2:16181" }
            exp_annotations:
              summary: The agent on 10.0.0.2:16181 gives no metrics
              description: Run `systemctl status phi` there.

  - name: An absence excuses no host of another cluster
    interval: 1m
    input_series:
      - { series: 'up{job="phi", cluster="a", instance="db1:16181"}', values: 0x10 }
      - series: 'phi_member_absent{job="phi", cluster="b", instance="db2:16181", member="db1", addr="10.0.0.1:16180", state="away"}'
        values: 1x10
    alert_rule_test:
      - eval_time: 6m
        alertname: PhiAgentMissing
        exp_alerts:
          - exp_labels: { severity: warning, job: phi, cluster: a, instance: "db1:16181" }
            exp_annotations:
              summary: The agent on db1:16181 gives no metrics
              description: Run `systemctl status phi` there.

  - name: A controller that cannot act is reported, but not during a rollout
    interval: 15s
    input_series:
      - { series: 'phi_kube_blocked{job="phi-kube",instance="a",reason="cap"}', values: 1x60 }
      - { series: 'phi_kube_blocked{job="phi-kube",instance="a",reason="error"}', values: 1x6 0x50 }
      - { series: 'phi_kube_denied_writes_total{job="phi-kube",instance="a"}', values: 0x7 1x60 }
      - { series: 'up{job="phi-kube",instance="b"}', values: 0x60 }
    alert_rule_test:
      - { eval_time: 90s, alertname: PhiKubeCannotAct }
      - eval_time: 2m
        alertname: PhiKubeCannotAct
        exp_alerts:
          - exp_labels: { severity: warning, job: phi-kube, instance: a, reason: cap }
            exp_annotations:
              summary: "phi-kube on a cannot act: cap"
              description: Dead Nodes may be left to Kubernetes. The controller's log says why.
      - { eval_time: 90s, alertname: PhiKubeWritesDenied }
      - eval_time: 2m
        alertname: PhiKubeWritesDenied
        exp_alerts:
          - exp_labels: { severity: warning, job: phi-kube, instance: a }
            exp_annotations:
              summary: The API server denies writes of phi-kube on a
              description: The controller's log names the role, policy or webhook.
      - { eval_time: 13m, alertname: PhiKubeWritesDenied }
      - { eval_time: 6m, alertname: PhiAgentMissing }
      - eval_time: 6m
        alertname: PhiKubeMissing
        exp_alerts:
          - exp_labels: { severity: warning, job: phi-kube, instance: b }
            exp_annotations:
              summary: phi-kube on b gives no metrics
              description: Check its Deployment and its pods with `kubectl describe`.
