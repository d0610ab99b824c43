# `.ci/kubernetes alerts` renders the chart with `controller.enabled=false`, and runs this test.
rule_files:
  - controller-false.yml
tests:
  - name: A controller that is not enabled is not missed, but an agent is
    interval: 1m
    input_series:
      - { series: 'up{job="phi",namespace="ops",instance="a"}', values: 0x30 }
    alert_rule_test:
      - { eval_time: 30m, alertname: PhiKubeMissing }
      - eval_time: 30m
        alertname: PhiAgentMissing
        exp_alerts:
          - exp_labels: { severity: warning, job: phi, namespace: ops, instance: a }
            exp_annotations:
              summary: The agent on a gives no metrics
              description: Run `systemctl status phi` there.
