# What the measurements share; they source this file. It builds the programs into the scratch directory T, and ends all servers at the exit.
# The servers use fixed ports on loopback. Needs Linux, a JDK, Maven, curl and Python 3.
set -u
cd "$(dirname "${BASH_SOURCE[0]}")/../.." || exit
oracle=test/oracle/oracle T=$(mktemp -d) pids=()
unset {http,https,all,grpc}_proxy {HTTP,HTTPS,ALL}_PROXY # gRPC would use them for loopback, too

stop_servers() {
  local pid
  for pid in "${pids[@]}"; do kill -9 "$pid" && wait "$pid"; done 2>/dev/null
  pids=()
  [ ! -d "$T/java" ] || "$oracle" kill "$T/java" >/dev/null
  rm -rf "$T/java" "$T/data"
}
trap 'stop_servers; rm -rf "$T"' EXIT
fail() { echo "$*" >&2; exit 1; }
field() { tr ' ' '\n' | sed -n "s/^$1=//p" | head -1; }
admin() { "$T/goddard" "$@" -n "$NS" --timeout 30s >"$T/out" 2>&1 || fail "goddard $1 $2: $(tail -1 "$T/out")"; }

CGO_ENABLED=0 go build -trimpath -o "$T/goddard" ./cmd/goddard || exit # as in the packages
go build -C tools/rmqload -o "$T/rmqload" && go build -C tools/grpcload -o "$T/grpcload" && "$oracle" install 5 >/dev/null || exit

# start_goddard KEY=VALUE and start_java KEY=VALUE start a server with a setting, and set NS, BROKER, GRPC and SERVER_PIDS.
start_goddard() {
  NS=127.0.0.1:17876 BROKER=127.0.0.1:17911 GRPC=127.0.0.1:18081
  "$T/goddard" server --data "$T/data" --nameserver-listen "$NS" --broker-listen "$BROKER" --grpc-listen "$GRPC" --http-listen 127.0.0.1:18080 \
    --set brokerName=broker-a --set "$1" >"$T/log" 2>&1 &
  pids+=($!) SERVER_PIDS=$!
  curl -sf --retry 30 --retry-delay 1 --retry-all-errors http://127.0.0.1:18080/readyz >/dev/null || fail "Goddard is not ready: $(tail -1 "$T/log")"
}
start_java() {
  NS=127.0.0.1:19876 BROKER=127.0.0.1:19886 GRPC=127.0.0.1:28081
  "$oracle" start 5 "$T/java" 19876 "$1" >/dev/null || fail "the Java server did not start"
  SERVER_PIDS=$(cat "$T/java/broker.pid")
}
