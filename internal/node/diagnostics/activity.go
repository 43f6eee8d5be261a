// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package diagnostics

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"sync"

	"github.com/goddard-mq/goddard/internal/access/activity"
	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/admin/diagnosis"
	"github.com/goddard-mq/goddard/internal/parallel"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// serverActivity serves GET_SERVER_ACTIVITY. Only administrators get rows. But a name server that runs alone knows neither
// activity nor administrators, and must be able to say so.
func (s *Service) serverActivity(x *remoting.Exchange, q activity.Query) ([]byte, error) {
	if s.d.HasBrokers || len(s.d.Gate.Guard.Activity().Answer(activity.Query{LastUse: true}).Rows) > 0 {
		if err := s.d.Gate.Check(s.d.Gate.Caller(x), router.Manage.On(router.Cluster), "read the activity of users"); err != nil {
			return nil, err
		}
	}
	return json.Marshal(s.d.Gate.Guard.Activity().Answer(q))
}

// clusterActivity serves GET_CLUSTER_ACTIVITY, for administrators of the cluster or of a namespace. It adds up all servers.
func (s *Service) clusterActivity(x *remoting.Exchange, q diagnosis.ActivityQuery) ([]byte, error) {
	switch {
	case s.d.Gate.Guard == nil:
		return nil, protocol.Errorf(protocol.InvalidParameter, "%s", protocol.ErrAccessOff)
	case q.User == "" && !q.LastUse:
		return nil, protocol.Errorf(protocol.InvalidParameter, "the request must name a user")
	}
	delegate, err := s.d.Gate.Guard.Delegate(auth.Caller(s.d.Gate.Caller(x)))
	if err != nil {
		return nil, err
	}
	if delegate != nil {
		q.Namespace, _ = delegate.Confinement()
	}
	if q.Namespace != "" { // What happened before a deletion is the activity of another team.
		if deletion, _ := s.d.Metadata.DeletedNamespace(q.Namespace); deletion.Finished.After(q.From) {
			q.From = deletion.Finished
		}
	}
	found, err := s.gather(x.Context(), diagnosis.Query{Cluster: q.Cluster})
	if err != nil {
		return nil, err
	}
	r := diagnosis.ActivityReport{Rows: []diagnosis.ActivityRow{}, Servers: make([]diagnosis.Witness, len(found.Servers))}
	var mu sync.Mutex // guards sum and r.More
	sum := activity.Sum{Query: q.Query}
	parallel.For(askedAtOnce, len(found.Servers), func(i int) {
		server := found.Servers[i]
		answer, err := s.activityAt(x.Context(), server, q.Query)
		r.Servers[i] = diagnosis.Witness{Addr: server.Addr, Gaps: answer.Gaps}
		if err != nil {
			r.Servers[i].Error = err.Error()
		}
		mu.Lock()
		defer mu.Unlock()
		sum.Add(s.visible(answer.Rows, q.Namespace))
		r.More = r.More || answer.More || sum.More
	})
	for _, row := range sum.Rows() {
		r.Rows = append(r.Rows, s.withKeyState(row))
	}
	r.Now = s.d.Now()
	return json.Marshal(r)
}

// activityAt returns the answer of one server, which may be this one.
func (s *Service) activityAt(ctx context.Context, server diagnosis.Server, q activity.Query) (answer activity.Answer, err error) {
	switch {
	case server.Error != "":
		return answer, errors.New(server.Error)
	case server.Addr == s.d.Describe().name():
		return s.d.Gate.Guard.Activity().Answer(q), nil
	}
	body, err := s.d.Call.Ask(ctx, diagnosis.ActivityTimeout, server.Addr, protocol.GetServerActivity, q)
	if errors.Is(err, diagnosis.ErrUnsupported) {
		return answer, diagnosis.ErrNoActivity
	}
	err = cmp.Or(err, json.Unmarshal(body, &answer))
	return answer, err
}

// visible returns the rows that the administrator of a namespace may see, or all rows for the namespace "". Masters that do not
// share their users give one key different dates, so visible also replaces these with the dates of this server.
func (s *Service) visible(rows []activity.Row, team string) (kept []activity.Row) {
	for _, row := range rows {
		ownTopic := row.Topic == "" || row.Topic == activity.OtherTopics || namespace.Contains(team, row.Topic)
		if team != "" && (row.Namespace != team || !ownTopic) {
			continue
		}
		if index, key := s.d.Gate.Guard.FindKey(row.User, row.Key); index >= 0 {
			row.KeyCreated = key.Created
		}
		kept = append(kept, row)
	}
	return kept
}

// withKeyState replaces the id of a row's key with the state of the key.
func (s *Service) withKeyState(row activity.Row) diagnosis.ActivityRow {
	index, _ := s.d.Gate.Guard.FindKey(row.User, row.Key)
	switch {
	case row.Key == "":
		row.Key = diagnosis.NoKey
	case index < 0:
		row.Key = diagnosis.EndedKey
	case index > 0:
		row.Key = diagnosis.OldKey
	default:
		row.Key = diagnosis.NewestKey
	}
	return diagnosis.ActivityRow{Row: row, KeyIndex: index}
}
