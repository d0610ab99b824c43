# `.ci/kubernetes alerts` renders the chart for the namespace `ops`, and runs these tests.
rule_files:
  - controller-true.yml
tests:
  - name: A controller that never had a pod is reported after five minutes
    interval: 1m
    alert_rule_test:
      - { eval_time: 4m, alertname: PhiKubeMissing }
      - eval_time: 5m
        alertname: PhiKubeMissing
        exp_alerts: &no-pod
          - exp_labels: { severity: warning, job: phi-kube, namespace: ops }
            exp_annotations:
              summary: phi-kube has no running pod in the namespace ops
              description: Check its Deployment and its pods with `kubectl describe`.

  - name: A controller that loses its last pod is reported, although another namespace has one
    interval: 1m
    input_series:
      - { series: 'up{job="phi-kube",namespace="ops",instance="a"}', values: 1x1 stale }
      - { series: 'up{job="phi-kube",namespace="ops",instance="b"}', values: 1x9 stale _x9 1x5 }
      - { series: 'up{job="phi-kube",namespace="other",instance="c"}', values: 1x30 }
    alert_rule_test:
      - { eval_time: 9m, alertname: PhiKubeMissing } # one pod is left
      - { eval_time: 14m, alertname: PhiKubeMissing } # a rollout may take so long
      - { eval_time: 15m, alertname: PhiKubeMissing, exp_alerts: *no-pod }
      - { eval_time: 20m, alertname: PhiKubeMissing } # a pod is back

  - name: A pod without metrics is reported once, with its address
    interval: 1m
    input_series:
      - { series: 'up{job="phi-kube",namespace="ops",instance="a"}', values: 0x10 }
    alert_rule_test:
      - eval_time: 6m
        alertname: PhiKubeMissing
        exp_alerts:
          - exp_labels: { severity: warning, job: phi-kube, namespace: ops, instance: a }
            exp_annotations:
              summary: phi-kube on a gives no metrics
              description: Check its Deployment and its pods with `kubectl describe`.
