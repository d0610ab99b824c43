# Three agents, a web server that one of them checks, and the web UI: `docker compose up`.
# The tutorial has the steps: phi-agent/docs/start/docker.md. This is a demo, not a deployment.
name: phi

x-agent: &agent
  image: phi-demo
  pull_policy: never # the service `key` builds it
  environment:
    PHI_SEEDS: web1,web2,web3
    PHI_LOG: error # keeps the address of the web UI in sight
  volumes:
    - keys:/etc/phi/keys.d:ro
  depends_on:
    key:
      condition: service_completed_successfully

services:
  # Makes the key of the cluster, unless there is one.
  key:
    build: .
    image: phi-demo
    pull_policy: build
    entrypoint: [sh, -c, "ls /etc/phi/keys.d/*.key 2>/dev/null || phi key new"]
    volumes:
      - keys:/etc/phi/keys.d

  web1:
    <<: *agent
    hostname: web1
    volumes:
      - keys:/etc/phi/keys.d:ro
      - socket:/run/phi

  web2:
    <<: *agent
    hostname: web2

  web3:
    <<: *agent
    hostname: web3
    configs:
      - source: check
        target: /etc/phi/phi.toml

  # An agent checks only its own host, so the server shares the network of web3.
  site:
    image: docker.io/library/busybox:stable
    command: [sh, -c, "echo hello >/tmp/index.html && exec busybox httpd -f -p 8080 -h /tmp"]
    network_mode: service:web3
    stop_signal: SIGKILL # as process 1, this server ignores SIGTERM

  # Shows what web1 knows, and prints the address for your browser.
  ui:
    image: phi-demo
    pull_policy: never
    entrypoint:
      - sh
      - -c
      - until phi members >/dev/null 2>&1; do sleep 1; done; exec phi web --bind 0.0.0.0 --port 16182
    ports:
      - 127.0.0.1:16182:16182
    volumes:
      - socket:/run/phi
    depends_on:
      - web1

configs:
  check:
    content: |
      [services.site]
      port = 8080
      http = "/"

volumes:
  keys:
  socket:
