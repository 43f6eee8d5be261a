// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package admin

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Decision is the result of Conn.Decide. A change, such as a new topic, is "decided" when the controllers have
// recorded it in the cluster's shared metadata. The brokers then apply the change by themselves.
type Decision struct {
	// Position is the position of the change in the shared metadata. It is empty if the change was not decided.
	Position string
	// Groups lists the broker groups that apply the decided change by themselves.
	Groups []string
	// Executed holds the responses of the brokers that have made the change directly instead of passing it to the
	// controllers. The map key is the address of the broker.
	Executed map[string]*remoting.Command
}

// Covers reports whether the broker group applies the decided change without a further request.
func (d *Decision) Covers(group string) bool { return slices.Contains(d.Groups, group) }

// withScope returns a copy of req that also has the header fields of scope.
func withScope(req *remoting.Command, scope *protocol.Scope) *remoting.Command {
	fields := header.Collect(header.Of(scope))
	if req.Header != nil {
		fields = append(header.Collect(req.Header), fields...)
	}
	return &remoting.Command{Code: req.Code, Fields: fields, Body: req.Body}
}

// Request returns the request that the caller sends to each broker after Decide. If the controllers have recorded
// the change, it is a copy of req that names the recorded change. A broker answers it once the broker has applied
// that change. If the controllers have not recorded the change, Request returns req itself.
func (d *Decision) Request(req *remoting.Command) *remoting.Command {
	if d.Position == "" {
		return req
	}
	return withScope(req, &protocol.Scope{Decided: d.Position})
}

// Decide asks the controllers to record the change in req in the cluster's shared metadata, for the given brokers.
// That is called deciding the change. It sends the request to one broker after another, until a broker reports the
// decision. If the parameter all is true, the change is also decided for broker groups that are not registered now.
//
// If the controllers do not answer and the parameter required is true, Decide returns an error. If required is false,
// the change stays undecided, and the caller must send it to each broker itself. Any other error means that a broker
// has refused the change.
//
// Before it calls Decide, the caller must have listed the brokers through this Conn. Only that list tells the Conn
// whether the cluster has shared metadata. If the brokers were not listed, Decide does nothing.
func (a *Conn) Decide(
	ctx context.Context, brokers []Broker, all, required bool, req *remoting.Command,
) (*Decision, error) {
	d := &Decision{Executed: map[string]*remoting.Command{}}
	if !a.shared.Load() {
		return d, nil
	}
	var names []string
	for _, b := range brokers {
		names = append(names, b.Name)
	}
	slices.Sort(names)
	scoped := withScope(req, &protocol.Scope{
		Groups:   strings.Join(slices.Compact(names), ","),
		All:      all,
		Required: required,
		Request:  rand.Int64(),
	})
	hasMaster := slices.ContainsFunc(brokers, func(b Broker) bool { return b.Addr != "" })
	if req.Code == protocol.UpdateAndCreateTopic && len(brokers) > 0 && !hasMaster {
		// None of the given broker groups has a master. Send the request to the master of another broker group, which
		// passes it to the controllers without making the change itself. If there is no master at all, the change
		// fails below.
		masters, _ := a.Masters(ctx, AllClusters)
		if _, other := a.topicDefinition(ctx, masters, scoped.Fields.Text("topic")); other != nil {
			brokers = []Broker{*other}
		}
	}
	for _, b := range brokers {
		resp, err := a.Ask(ctx, b.Addr, scoped)
		if err != nil && (NeedsOtherMaster(err) || a.isNoLongerMaster(ctx, b, req)) && ctx.Err() == nil {
			continue
		}
		var answer protocol.Decision
		if err == nil {
			err = header.Decode(resp.Fields, &answer)
		}
		switch {
		case err != nil:
			return d, err
		case answer.Decided != "":
			d.Position = answer.Decided
			d.Groups = strings.Split(answer.Groups, ",")
			return d, nil
		}
		if !answer.Skipped {
			d.Executed[b.Addr] = resp
		}
		if answer.Unavailable {
			a.Notice("the controllers do not answer, so the brokers are changed one by one")
			break
		}
	}
	return d, nil
}

// isNoLongerMaster reports whether the broker b may have refused req because b has become a slave. It returns false
// for a request that changes the broker's settings, because slaves accept that request too.
func (a *Conn) isNoLongerMaster(ctx context.Context, b Broker, req *remoting.Command) bool {
	return req.Code != protocol.UpdateBrokerConfig && a.masterOf(ctx, &b) != b.Addr
}

// Notice formats a message for the user and passes it to Config.Notice, if that function is set.
func (a *Conn) Notice(format string, args ...any) {
	if a.notice != nil {
		a.notice(fmt.Sprintf(format, args...))
	}
}

// applyWait is the longest time for which a tool waits for a master to apply a change that the controllers have
// recorded.
const applyWait = 2 * time.Minute

// applyGap is the pause between two requests to a master that is still applying a change from the controllers.
const applyGap = 10 * time.Millisecond

// ChangeAll makes the change in req on the given masters, and returns the masters that have applied it. If the
// controllers have decided the change, a broker group without a master is not an error, because its next master
// applies the change. For the parameter all, see Decide.
func (a *Conn) ChangeAll(
	ctx context.Context, op string, masters []Broker, all bool, req *remoting.Command,
) ([]Broker, *Decision, error) {
	// If a broker group has no master now, it cannot get the request. For a deletion, require in that case that the
	// controllers record the change, so that the broker group applies it later. Otherwise that broker group would keep
	// the topic or consumer group that the others delete.
	deletes := req.Code == protocol.DeleteTopicInBroker || req.Code == protocol.DeleteSubscriptionGroup
	incomplete := slices.ContainsFunc(masters, func(b Broker) bool { return b.Addr == "" }) ||
		(all && len(a.Absent(AllClusters)) > 0)
	d, err := a.Decide(ctx, masters, all, deletes && incomplete, req)
	if err != nil {
		done, err := changeMasters(op, masters, func(b *Broker) error {
			if d.Executed[b.Addr] != nil {
				return nil
			}
			return err
		})
		return done, d, err
	}
	done, err := a.Confirm(ctx, op, masters, d, func(b *Broker) error {
		_, err := a.ChangeMaster(ctx, b, d.Request(req))
		return err
	})
	return done, d, err
}

// Confirm waits until the masters have applied a change, and returns the masters that have applied it. It calls the
// function send for each master, except for those in d.Executed, which have made the change already. It repeats the
// call as long as the master is still applying the change.
func (a *Conn) Confirm(
	ctx context.Context, op string, masters []Broker, d *Decision, send func(*Broker) error,
) ([]Broker, error) {
	later := make(chan string, len(masters))
	end := time.Now().Add(applyWait)
	done, err := changeMasters(op, masters, func(b *Broker) error {
		if d.Executed[b.Addr] != nil {
			return nil
		}
		err := send(b)
		for d.Covers(b.Name) && a.isApplying(ctx, b, err) {
			if time.Now().After(end) {
				return err
			}
			select {
			case <-ctx.Done():
				return err
			case <-time.After(applyGap):
			}
			err = send(b)
		}
		if err != nil && ctx.Err() == nil && d.Covers(b.Name) && NeedsOtherMaster(err) {
			later <- b.Name
			b.Name = "" // changeMasters leaves a broker without a name out of its result
			return nil
		}
		return err
	})
	for range len(later) {
		a.Notice("%s has no master now: the change is decided, and its next master applies it", <-later)
	}
	return done, err
}

// isApplying reports whether err comes from a master that is still applying a decided change.
//
// A timeout counts as such an error if the master answers other requests. A master with a slow disk may not respond to
// the change in time, while it still serves clients. The tool must keep waiting for such a master. Suppose that it
// reported the deletion of a topic as done, and clients then sent new messages to that topic. The master would apply
// the deletion afterwards, and so remove the new messages.
func (a *Conn) isApplying(ctx context.Context, b *Broker, err error) bool {
	if !errors.Is(err, context.DeadlineExceeded) {
		return IsCode(err, protocol.SystemBusy)
	}
	// Check whether the master responds at all. A refusal also counts as a response.
	_, err = a.Call(ctx, b.Addr, &remoting.Command{Code: protocol.GetBrokerRuntimeInfo})
	return err == nil
}

// Shared reports whether the cluster had shared metadata when this Conn last asked the name servers for the
// brokers.
func (a *Conn) Shared() bool { return a.shared.Load() }

// IsWhole reports whether the target is a whole cluster rather than one broker.
func (t Target) IsWhole() bool { return t.Broker == "" }
