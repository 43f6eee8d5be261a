// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package topicadmin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// BrokerPurge is the part of a purge at one broker group.
type BrokerPurge struct {
	admin.Broker
	Plan *protocol.PurgePlan
}

// Purges holds the parts of the purge of one topic, sorted by broker group.
type Purges []BrokerPurge

// Count returns the number of messages that the purge removes, and the number that it keeps.
func (all Purges) Count() (removed, kept int64) {
	for _, p := range all {
		r, k := p.Plan.Count()
		removed += r
		kept += k
	}
	return removed, kept
}

func (p BrokerPurge) isZero() bool { return p.Plan == nil }

// PlanPurge selects the messages of a topic that were stored before a time, or all its messages if before is nil. It
// removes nothing. It fails unless all broker groups of the target can purge the topic.
func PlanPurge(ctx context.Context, a *admin.Conn, t admin.Target, topic string, before *time.Time) (Purges, error) {
	request := protocol.PlanPurgeHeader{Topic: topic}
	if before != nil {
		if before.After(time.Now()) {
			return nil, admin.Invalid("%s is in the future: name an earlier time, or none to remove all messages",
				before.Format(time.RFC3339))
		}
		request.Before = new(before.UnixMilli())
	}
	return planPurge(ctx, a, t, request)
}

func planPurge(ctx context.Context, a *admin.Conn, t admin.Target, request protocol.PlanPurgeHeader) (Purges, error) {
	topic := request.Topic
	masters, err := a.Masters(ctx, t)
	if err != nil {
		return nil, err
	}
	if absent := a.Absent(t); len(absent) > 0 {
		return nil, fmt.Errorf("topic %s was not purged: %w", topic, &admin.AbsentError{Groups: absent})
	}
	all, err := admin.Each("plan the purge of topic "+topic, masters, func(b admin.Broker) (BrokerPurge, error) {
		resp, err := a.ChangeMaster(ctx, &b, &remoting.Command{Code: protocol.PlanPurge, Header: header.Of(&request)})
		switch {
		case protocol.HasCode(err, protocol.TopicNotExist):
			return BrokerPurge{}, nil
		case protocol.HasCode(err, protocol.RequestCodeNotSupported):
			return BrokerPurge{}, errCannotPurge
		case err != nil:
			return BrokerPurge{}, err
		}
		plan, err := admin.Read[protocol.PurgePlan](resp, "the plan of the purge")
		return BrokerPurge{b, plan}, err
	})
	if err != nil {
		return nil, javaBrokersFirst(err)
	}
	all = slices.DeleteFunc(all, BrokerPurge.isZero)
	if len(all) == 0 {
		return nil, &admin.MissingError{What: "topic", Name: topic, Err: admin.ErrNoTopic}
	}
	return all, nil
}

var errCannotPurge = errors.New("a Java broker cannot purge topics")

// javaBrokersFirst reduces the failure of a plan to the Java brokers, if there are any. The other brokers
// advise finishing the upgrade, which is not possible yet.
func javaBrokersFirst(err error) error {
	all, ok := errors.AsType[*admin.PartialError](err)
	if !ok || !errors.Is(err, errCannotPurge) {
		return err
	}
	old := &admin.PartialError{Op: all.Op}
	for i, cause := range all.Errs {
		if errors.Is(cause, errCannotPurge) {
			old.Failed = append(old.Failed, all.Failed[i])
			old.Errs = append(old.Errs, cause)
		}
	}
	return old
}

// Purge removes the messages that PlanPurge has selected, and no others. It returns the parts that are done, also
// together with an error. The error names the command that removes the rest.
func Purge(ctx context.Context, a *admin.Conn, topic string, planned Purges) (Purges, error) {
	// An empty plan is sent, too. It completes an earlier purge that the replicas have not confirmed.
	done, err := admin.Each("purge topic "+topic, planned, func(p BrokerPurge) (BrokerPurge, error) {
		h := protocol.PurgeHeader{Topic: topic, Position: p.Plan.Position, StoreTime: p.Plan.StoreTime}
		_, err := a.ChangeMaster(ctx, &p.Broker, &remoting.Command{Code: protocol.PurgeTopic, Header: header.Of(&h)})
		if err != nil {
			return BrokerPurge{}, err
		}
		return p, nil
	})
	if err != nil {
		err = withResumeCommand(err, topic, planned, done)
	}
	return slices.DeleteFunc(done, BrokerPurge.isZero), err
}
