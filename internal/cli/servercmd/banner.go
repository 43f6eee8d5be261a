// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package servercmd

import (
	"cmp"
	"fmt"
	"io"
	"log/slog"
	"net"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/cli/buildinfo"
	"github.com/goddard-mq/goddard/internal/node"
	"github.com/goddard-mq/goddard/internal/transport/tlsconfig"
)

// banner is the start message of a server: ports, data directory, and what an acknowledgement means.
type banner struct {
	build buildinfo.Build
	took  time.Duration
	lines []line
	boot  []string // see bootLines
}

// LoginLine is the name of the line with the first password of the console.
const LoginLine = "console login"

// line is one line of the banner. In log records, the spaces in its name become underscores.
type line struct{ name, value string }

func newBanner(s *settings, a node.Addresses, login string, b buildinfo.Build, took time.Duration) *banner {
	out := &banner{build: b, took: took}
	if s.bootLines {
		out.boot = bootLines(&s.node, a)
	}
	add := func(name, value string) {
		if value != "" {
			out.lines = append(out.lines, line{name, value})
		}
	}
	add("mode", s.dev.notice())
	add("name server", a.NameServer)
	add("controller", a.Controller)
	add("broker", a.Broker)
	add("fast port", a.Fast)
	add("further groups", strings.Join(a.Further, ", "))
	add("grpc", a.GRPC)
	add("kafka", a.Kafka)
	if a.KafkaAdvertised != a.Kafka {
		add("kafka advertises", a.KafkaAdvertised)
	}
	for _, l := range a.Listeners {
		add("listener "+l.Name, l.Bind)
		add("listener "+l.Name+" advertises", l.Advertised)
	}
	add("http", a.HTTP)
	if s.node.Console != nil && a.HTTP != "" {
		add("console", map[bool]string{false: "http://", true: "https://"}[a.HTTPS]+a.HTTP)
		add(LoginLine, login)
	}
	if s.extras.tls != (tlsconfig.Settings{}) {
		add("tls", a.TLS)
	}
	if a.NameServer != "" || a.Controller != "" || a.Broker != "" || a.GRPC != "" {
		add("open to", openTo(a, s.node.Access))
	}
	if c := s.node.Broker; c != nil {
		add("clients connect to", a.Advertised)
		if c.Identity.MappedHost != "" || c.Identity.MappedPort != 0 {
			add("address mapped", "by mappedHost or mappedPort; 'goddard config set mappedHost= mappedPort=0 -b "+c.Identity.Name+"' removes the mapping")
		}
		if s.findsAddress {
			add("address found", "on this machine; --advertise HOST names another")
		}
		add("registers with", cmp.Or(strings.Join(a.NameServers, ";"), "no name server: clients cannot find this broker, -n names some"))
	}
	add("data", s.data)
	if c := s.node.Broker; c != nil {
		if c.Replication.Controller {
			if a.Broker == "" {
				add("groups", cmp.Or(strings.Join(a.Groups, ", "), "none yet: 'goddard cluster rebalance' moves some to this server"))
			} else {
				add("group", c.Identity.Name+": the controllers "+strings.Join(c.Replication.Controllers, ", ")+" elect its master")
			}
			add("acknowledged", groupAcknowledgement(string(c.Store.Flush), c.Replication.AllAck, c.Replication.Replicas))
		} else if c.Identity.Role == "SLAVE" {
			add("role", fmt.Sprintf("slave %d of %s: copies the messages of its master", c.Identity.ID, c.Identity.Name))
		} else {
			add("acknowledged", acknowledgement(string(c.Store.Flush), string(c.Identity.Role), c.Replication.Replicas))
		}
	}
	return out
}

// openTo describes which machines can connect.
func openTo(a node.Addresses, access *node.AccessConfig) string {
	addrs := []string{a.NameServer, a.Controller, a.Broker, a.GRPC, a.Kafka}
	for _, l := range a.Listeners {
		addrs = append(addrs, l.Bind)
	}
	for _, addr := range addrs {
		if host, _, err := net.SplitHostPort(addr); err == nil && !isLocal(host) {
			if access != nil && !access.Guard.LogOnly {
				return "the network, with access control"
			}
			return "the network, without access control (--auth turns it on): whoever reaches these ports can read and delete everything"
		}
	}
	help := "this machine only; --listen 0.0.0.0 --auth opens it to the network"
	if a.Broker != "" {
		help += ", --advertise HOST names the address for clients"
	}
	return help
}

// acknowledgement describes what SEND_OK guarantees with these settings.
func acknowledgement(flush, role string, replicas int32) string {
	if role == "SYNC_MASTER" && replicas > 1 {
		return fmt.Sprintf("on %d brokers, this one included (brokerRole=SYNC_MASTER, inSyncReplicas=%d, flushDiskType=%s)", replicas, replicas, flush)
	}
	if flush == "ASYNC_FLUSH" {
		return "in the page cache of this node: survives a crash of the process, not a power cut (flushDiskType=ASYNC_FLUSH)"
	}
	return "on the disk of this node, which has the only copy (flushDiskType=SYNC_FLUSH)"
}

// groupAcknowledgement is acknowledgement for a group with a controller.
func groupAcknowledgement(flush string, allAck bool, replicas int32) string {
	if !allAck {
		return fmt.Sprintf("on %d brokers of the group: a failover can lose it unless these are a majority "+
			"(allAckInSyncStateSet=false, inSyncReplicas=%[1]d, flushDiskType=%s)", max(replicas, 1), flush)
	}
	if flush == "ASYNC_FLUSH" {
		return "in the page cache of each broker in the in-sync set: lost if all of them lose power at once (flushDiskType=ASYNC_FLUSH)"
	}
	return "on the disk of each broker in the in-sync set (flushDiskType=SYNC_FLUSH)"
}

// print writes one line for each entry, with names and values in columns.
func (b *banner) print(w io.Writer) {
	width := 0
	for _, l := range b.lines {
		width = max(width, len(l.name))
	}
	var text strings.Builder
	fmt.Fprintf(&text, "goddard %s started in %d ms\n", b.build, b.took.Milliseconds())
	for _, l := range b.lines {
		fmt.Fprintf(&text, "  %-*s  %s\n", width, l.name, l.value)
	}
	for _, line := range b.boot {
		text.WriteString(line + "\n")
	}
	_, _ = io.WriteString(w, text.String())
}

// log writes the banner as one log record, for servers that log JSON.
func (b *banner) log(logger *slog.Logger) {
	attrs := []any{"version", b.build.Version, "revision", b.build.Revision, "took", b.took}
	for _, l := range b.lines {
		attrs = append(attrs, strings.ReplaceAll(l.name, " ", "_"), l.value)
	}
	if len(b.boot) > 0 {
		attrs = append(attrs, "rocketmq", strings.Join(b.boot, "; "))
	}
	logger.Info("started", attrs...)
}
