# Fill in the mail, Slack or the webhook, and delete the other two. Use the same file on all hosts.
receivers:
  - name: phi
    email_configs:
      - to: ops@example.org
        from: phi@example.org
        smarthost: mail.example.org:587
        auth_username: phi
        auth_password: secret
        require_tls: true
        send_resolved: true
        headers:
          Subject: >-
            [{{ .GroupLabels.cluster }}] {{ if eq .Status "resolved" }}Resolved: {{ end }}
            {{- or (and (eq .Status "resolved") .CommonAnnotations.recovery) .CommonAnnotations.summary
            (print "several problems on " (or .GroupLabels.member "the network")) }}
        html: ""
        text: |
          {{ range .Alerts.Firing }}{{ .Annotations.summary }}.

          {{ .Annotations.description }}

          {{ end }}{{ range .Alerts.Resolved }}{{ or .Annotations.recovery (print "phi no longer reports that " .Annotations.summary) }}.
          {{ end }}
    slack_configs:
      - api_url: https://hooks.example.org/slack  # the URL of an incoming webhook
        send_resolved: true
        # A check's output is no markup. So the text is not in this list, and &, < and > are escaped.
        mrkdwn_in: [pretext]
        title: &title >-
          {{ $about := or (and (eq .Status "resolved") .CommonAnnotations.recovery) .CommonAnnotations.summary
          (print "several problems on " (or .GroupLabels.member "the network")) -}}
          [{{ .GroupLabels.cluster }}] {{ if eq .Status "resolved" }}Resolved: {{ end }}
          {{- $about | reReplaceAll "&" "&amp;" | reReplaceAll "<" "&lt;" | reReplaceAll ">" "&gt;" }}
        fallback: *title
        text: |
          {{ range .Alerts -}}
          {{ $text := print .Annotations.summary ".\n" .Annotations.description -}}
          {{ if eq .Status "resolved" -}}
          {{ $text = print (or .Annotations.recovery (print "phi no longer reports that " .Annotations.summary)) "." -}}
          {{ end -}}
          {{ $text | reReplaceAll "&" "&amp;" | reReplaceAll "<" "&lt;" | reReplaceAll ">" "&gt;" }}
          {{ end }}
    webhook_configs:
      - url: https://hooks.example.org/phi
        send_resolved: true

route:
  receiver: phi
  group_by: [cluster, member, alertname]
  # The sender has already waited for the problem to last.
  group_wait: 5s
  # Keep this equal to the time between two posts of the sender.
  group_interval: 20s
  repeat_interval: 12h
