// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package auditroute connects the audit log with the remoting protocol: it records the requests that change something, and serves
// READ_AUDIT_LOG.
package auditroute

import (
	"bytes"
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/access/audit"
	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Bodies are left out, because they may have secrets, except for those of these requests.
var (
	withSettings = []int32{protocol.UpdateBrokerConfig, protocol.UpdateNameServerConfig}
	withJSON     = []int32{
		protocol.UpdateAndCreateTopicList, protocol.UpdateAndCreateSubscriptionGroup, protocol.UpdateAndCreateSubscriptionGroupList, protocol.ChangeQuota,
		protocol.SetFence, protocol.SetRedirect,
	}
)

// Record returns r with handlers that add its requests to a log, if these change something or return secrets. An entry is added with the response.
func Record(log *audit.Log, gate router.Gate, r router.Route) router.Route {
	if !Records(&r) {
		return r
	}
	action := strings.ToLower(strings.ReplaceAll(r.Name, "_", " "))
	record := func(handle router.HandlerFunc) router.HandlerFunc {
		return func(x *remoting.Exchange) (*remoting.Command, error) {
			if _, begun := x.Observer.(*pending); !begun && !isRoutine(&x.Request) {
				c := gate.Caller(x)
				e := audit.Entry{User: c.User, Address: c.Addr.Addr().Unmap().String(), Action: actionOf(action, &x.Request), Via: audit.ViaRemoting}
				e.Object, e.Details = describe(&x.Request)
				if slices.Contains(copiedBySlaves, r.Code) {
					e.Repeats, e.Object = audit.Constantly, "from "+e.Address
				}
				x.Observer = &pending{log, perObject(e, &x.Request), x.Observer, r.Code}
			}
			return handle(x)
		}
	}
	if r.Handle = record(r.Handle); r.Inline != nil {
		r.Inline = record(r.Inline)
	}
	return r
}

// actionOf returns the action of an entry. Some codes also serve for requests that only check a change, or undo it.
func actionOf(action string, req *remoting.Command) string {
	var scope protocol.Scope
	var placement protocol.ChangePlacementRequest
	var pause protocol.PauseMemberHeader
	switch {
	case req.Code == protocol.PauseMember && header.Decode(req.Fields, &pause) == nil && pause.Resume:
		return "resume member"
	case req.Code == protocol.ApplyDefinitions && header.Decode(req.Fields, &scope) == nil && scope == protocol.Scope{}:
		return "check definitions"
	case req.Code == protocol.ControllerChangePlacement && header.Decode(req.Fields, &placement) == nil && placement.DryRun:
		return "check placement"
	case req.Code == protocol.ChangeCA && req.Fields.Text("action") == protocol.FinishCA:
		return "replace CA"
	case req.Code == protocol.ReadBackup:
		return "back up secrets"
	case req.Code == protocol.AuthGetUser, slices.Contains(copiedBySlaves, req.Code):
		return "read secret keys"
	}
	return action
}

// pending holds the entries of a request without a response.
type pending struct {
	log     *audit.Log
	entries []audit.Entry
	next    remoting.Observer // may be nil
	code    int32             // of the request
}

// Wrap implements router.WrappingObserver.
func (p *pending) Wrap(next remoting.Observer) { p.next = next }

// Answered implements remoting.Observer.
func (p *pending) Answered(resp *remoting.Command, a remoting.Answer) {
	var partial protocol.PartialDeletion
	if resp.Code != protocol.Success && len(p.entries) > 1 {
		_ = javajson.Unmarshal(resp.Body, &partial) // without such a body, nothing was deleted
	}
	failure := failureOf(p.code, resp)
	for _, e := range p.entries {
		if !slices.Contains(partial.Deleted, e.Object) {
			e.Error = failure
		}
		if e.Error != "" || !slices.Contains(ofDirectory, p.code) {
			p.log.Add(e)
		}
	}
	if p.next != nil {
		p.next.Answered(resp, a)
	}
}

// failureOf returns why a request has not made its change, or "". A response can say so despite the code SUCCESS.
func failureOf(code int32, resp *remoting.Command) string {
	if resp.Code != protocol.Success {
		return cmp.Or(resp.Remark, protocol.ResponseName(resp.Code))
	}
	if slices.Contains(withSettings, code) && protocol.SettingsOutcomeOf(resp.Remark).Ignored != "" {
		return resp.Remark
	}
	var decision protocol.Decision
	if resp.Header != nil && header.Decode(header.Collect(resp.Header), &decision) == nil && decision.Skipped {
		return "the controllers did not answer, so this request changed nothing"
	}
	return ""
}

const (
	maxFields = 40      // details of an entry
	maxBody   = 1 << 20 // bytes of a body that is read
)

// objectFields name what a request acts on.
var objectFields = []string{"topic", "consumerGroup", "group", "groupName", "destGroup", "brokerName", "namespace", "key", "kind", "name", "username"}

// describe returns the object of a request, and its parameters without secrets.
func describe(req *remoting.Command) (object string, details json.RawMessage) {
	fields := map[string]string{}
	add := func(name, value string) {
		if len(fields) < maxFields && value != "" {
			fields[audit.Shortened(name, audit.MaxDetail/2)] = audit.Shortened(config.Shown(name, value), audit.MaxDetail)
		}
	}
	for _, f := range router.WithoutSignature(req.Fields) {
		if name := string(f.Key); !strings.HasPrefix(name, "goddardCaller") {
			add(name, string(f.Value))
		}
	}
	switch {
	case len(req.Body) > maxBody:
	case slices.Contains(withSettings, req.Code):
		settings, _ := config.ParseProperties(req.Body)
		for _, s := range settings {
			add(s.Key, s.Value)
		}
	case req.Code == protocol.ApplyDefinitions:
		describeDefinitions(req.Body, add)
	case slices.Contains(withJSON, req.Code):
		var members map[string]json.RawMessage
		_ = json.Unmarshal(req.Body, &members)
		for name, value := range members {
			add(name, string(bytes.Trim(value, `"`)))
		}
	}
	var names []string
	for _, name := range objectFields {
		if value := fields[name]; value != "" {
			names = append(names, value)
			delete(fields, name)
		}
	}
	if len(fields) > 0 {
		details, _ = json.Marshal(fields)
	}
	return strings.Join(names, " "), details
}

// describeDefinitions adds the names and the settings in the body of APPLY_DEFINITIONS.
func describeDefinitions(body []byte, add func(name, value string)) {
	var d protocol.Definitions
	if javajson.Unmarshal(body, &d) != nil {
		return
	}
	var topics, groups []string
	for _, t := range d.Topics {
		if t.Config != nil {
			topics = append(topics, t.Config.TopicName)
		}
	}
	for _, g := range d.Groups {
		if g.Config != nil {
			groups = append(groups, g.Config.GroupName)
		}
	}
	add("topics", strings.Join(topics, ","))
	add("groups", strings.Join(groups, ","))
	for _, key := range slices.Sorted(maps.Keys(d.Settings)) {
		add(key, d.Settings[key])
	}
}
