# Three servers behind one address. Clients keep working when one server fails.
# Load the image first: docker load -i dist/goddard_VERSION_linux_amd64.image.tar
name: goddard-cluster

x-server: &server
  image: goddard:${GODDARD_VERSION:-1.6.0}
  environment:
    GODDARD_AUTH: "off" # every container of this file, and every program on this machine, has all rights
    GODDARD_JOIN: mq1,mq2,mq3
    GODDARD_REPLICAS: "3"
    # Other containers of this file use goddard:9876, and clients on this machine use 127.0.0.1:9876.
    GODDARD_LISTENER: containers=:9880,goddard:9876;host=:9881,127.0.0.1:9876
    GODDARD_DRAIN_TIME_SECONDS: "3" # the load balancer needs two checks of 1 s to notice a stop
  read_only: true
  cap_drop: [ALL]
  # Without a limit, each server would plan with the memory of the whole machine.
  mem_limit: ${GODDARD_MEM_LIMIT:-1g}
  # This check also succeeds with a full disk, which only consumers and commands can empty.
  healthcheck:
    test: [CMD, /goddard, health, --check, serving]
    interval: 5s
    timeout: 5s
    retries: 3
    start_period: 5m # the recovery after a crash may take long
  stop_grace_period: 90s
  restart: unless-stopped

services:
  mq1:
    <<: *server
    command: [server, --advertise, mq1]
    volumes: [mq1:/data]
  mq2:
    <<: *server
    command: [server, --advertise, mq2]
    volumes: [mq2:/data]
  mq3:
    <<: *server
    command: [server, --advertise, mq3]
    volumes: [mq3:/data]

  # The load balancer. It starts when the servers accept clients, so other services only need depends_on: [goddard].
  goddard:
    image: haproxy:3.2
    depends_on:
      mq1: {condition: service_healthy}
      mq2: {condition: service_healthy}
      mq3: {condition: service_healthy}
    volumes:
      - ./haproxy/haproxy.cfg:/usr/local/etc/haproxy/haproxy.cfg:ro
    # Access control is off, so the ports are open to this machine only.
    ports:
      - 127.0.0.1:9876:9881
      - 127.0.0.1:8080:8080
    read_only: true
    cap_drop: [ALL]
    stop_signal: SIGTERM # the default signal waits for clients, which never disconnect
    restart: unless-stopped

volumes:
  mq1:
  mq2:
  mq3:
