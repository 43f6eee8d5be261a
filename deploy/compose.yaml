# One server with its data in a volume, and Prometheus with Goddard's alert rules.
# Load the image first: docker load -i dist/goddard_VERSION_linux_amd64.image.tar
name: goddard

services:
  goddard:
    image: goddard:${GODDARD_VERSION:-1.6.0}
    hostname: goddard
    environment:
      GODDARD_AUTH: "off" # every container of this file, and every program on this machine, has all rights
      # Other containers of this file use goddard:9876.
      GODDARD_ADVERTISE: ${GODDARD_ADVERTISE:-goddard}
      # Clients on this machine use 127.0.0.1:9876, which leads to this listener.
      GODDARD_LISTENER: host=:9880,127.0.0.1:9876
      GODDARD_DRAIN_TIME_SECONDS: "0" # no load balancer has to notice a stop
    volumes:
      - data:/data
    # Access control is off, so the ports are open to this machine only.
    ports:
      - 127.0.0.1:9876:9880
      - 127.0.0.1:10911:10911
      - 127.0.0.1:8080:8080
      - 127.0.0.1:8081:8081
    # Other services can wait for this check: depends_on: {goddard: {condition: service_healthy}}
    # It also succeeds with a full disk, so that the consumers start and can empty it.
    healthcheck:
      test: [CMD, /goddard, health, --check, serving]
      interval: 5s
      timeout: 5s
      retries: 3
      start_period: 5m # the recovery after a crash may take long
    stop_grace_period: 90s
    restart: unless-stopped

  prometheus:
    image: prom/prometheus:v3.5.0
    configs:
      - source: prometheus
        target: /etc/prometheus/prometheus.yml
    volumes:
      - ./prometheus/alerts.yml:/etc/prometheus/alerts.yml:ro
    ports:
      - 127.0.0.1:9090:9090
    profiles: [monitoring]

configs:
  prometheus:
    content: |
      rule_files: [alerts.yml]
      scrape_configs:
        - job_name: goddard
          static_configs:
            - targets: [goddard:8080]

volumes:
  data:
