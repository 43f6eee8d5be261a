// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package node

import (
	"cmp"
	"encoding/json"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"sync"

	"github.com/goddard-mq/goddard/internal/access/audit"
	"github.com/goddard-mq/goddard/internal/access/audit/auditroute"
	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/kafka"
	"github.com/goddard-mq/goddard/internal/proxy"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// openAudit creates the audit log. It is closed after all roles have stopped.
func (n *node) openAudit() {
	if n.cfg.AuditDir == "" {
		return
	}
	n.audit = audit.New(n.cfg.AuditDir, n.log)
	n.audit.Now = n.now
	n.registry.MustRegister(n.audit)
	n.stopFuncs = append(n.stopFuncs, n.audit.Close)
	n.cfg.TLS.Refused = func(addr string, reason error) {
		host, _, _ := net.SplitHostPort(addr)
		n.audit.Add(refusalEntry(audit.Entry{Address: host, Action: "connect", Via: audit.ViaTLS}, reason.Error(), false))
	}
}

// auditRoutes returns the route that reads the audit log, for one port.
func (n *node) auditRoutes() []router.Route {
	if n.audit == nil {
		return nil
	}
	gate := n.gate()
	gate.Key = n.key
	return []router.Route{auditroute.Route(n.audit, strconv.FormatUint(n.process, 36), gate)}
}

func refusalEntry(e audit.Entry, reason string, logOnly bool) audit.Entry {
	if e.Refused, e.Error = true, reason; logOnly {
		e.Error = "served in log-only mode: " + reason
	}
	return e
}

func hostOf(addr netip.AddrPort) string {
	if !addr.IsValid() {
		return ""
	}
	return addr.Addr().Unmap().String()
}

// grpcCalls has the names of the calls as keys.
var grpcCalls = sync.OnceValue(proxy.Needs)

// auditRefusal records a refusal of access control.
func (n *node) auditRefusal(r auth.Refusal) {
	e := audit.Entry{User: cmp.Or(r.User, r.Claimed), Address: hostOf(r.Addr), Action: r.Request, Object: r.Resource, Via: audit.ViaRemoting}
	if _, isCall := grpcCalls()[r.Request]; isCall {
		e.Via = audit.ViaGRPC
	} else if kafka.IsRequest(r.Request) {
		e.Via = audit.ViaKafka
	}
	n.audit.Add(refusalEntry(e, r.Reason, r.LogOnly))
}

// auditUser records a change of a user.
func (n *node) auditUser(c auth.Change) {
	e := audit.Entry{User: c.By, Address: hostOf(c.Addr), Action: "change user", Object: c.Name, Via: audit.ViaRemoting}
	if !c.Addr.IsValid() {
		e.Via = audit.ViaServer
	}
	details := map[string]string{"change": audit.Shortened(c.What, 10*audit.MaxDetail)}
	if c.OnBehalfOf != "" {
		details[protocol.OnBehalfOfField] = audit.Shortened(c.OnBehalfOf, audit.MaxDetail)
	}
	e.Details, _ = json.Marshal(details)
	n.audit.Add(e)
}

// auditSettings records the settings that a signal has changed.
func (n *node) auditSettings(c Changes) {
	values := map[string]string{}
	for _, kv := range slices.Concat(c.NameServer, c.Broker) {
		values[kv.Key] = audit.Shortened(config.Shown(kv.Key, kv.Value), audit.MaxDetail)
	}
	if len(values) > 0 {
		details, _ := json.Marshal(values)
		n.audit.Add(audit.Entry{Action: "reload settings", Details: details, Via: audit.ViaServer})
	}
}
