// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package diagnosis

import (
	"cmp"
	"context"
	"errors"
	"net/netip"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/access/activity"
	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// ActivityTimeout is how long the server that a tool asks waits for the files of another one.
const ActivityTimeout = 8 * time.Second

// ActivityQuery is the body of GET_CLUSTER_ACTIVITY.
type ActivityQuery struct {
	activity.Query
	Cluster string `json:"cluster"`
	// Namespace limits the answer to what users have done while they were confined to this namespace.
	Namespace string `json:"namespace,omitempty"`
}

// ActivityReport is the response to GET_CLUSTER_ACTIVITY.
type ActivityReport struct {
	Now     time.Time     `json:"now"`  // by the clock of the servers
	Rows    []ActivityRow `json:"rows"` // the latest first
	More    bool          `json:"more,omitempty"`
	Servers []Witness     `json:"servers"`
}

// ActivityRow is a row whose field Key is one of the states below, because the id of a key says something about its secret.
type ActivityRow struct {
	activity.Row
	KeyIndex int `json:"keyIndex"` // is the index of a valid key in auth.User.Keys, and otherwise -1
}

// The states of a key.
const (
	NewestKey = "newest"
	OldKey    = "old"
	EndedKey  = "ended"
	NoKey     = "none" // The user has logged in with a password, a certificate or a trusted address.
)

// Witness is a server that was asked for the activity.
type Witness struct {
	Addr string `json:"address"`
	activity.Gaps
	Error string `json:"error,omitempty"` // is why it has not answered
}

// ErrNoActivity is the error of a server that does not know the requests.
var ErrNoActivity = errors.New("the server records no activity, because it runs RocketMQ or Goddard 1.5")

// Activity returns what users have done. A server that does not answer is no error: see ActivityReport.Lacks.
func Activity(ctx context.Context, a *admin.Conn, t admin.Target, q ActivityQuery) (*ActivityReport, error) {
	q.Cluster = t.Cluster
	r, _, err := askToGather[ActivityReport](ctx, a, protocol.GetClusterActivity, t.Cluster, q)
	if (r == nil && err == nil) || errors.Is(err, ErrUnsupported) {
		err = ErrNoActivity
	}
	if err != nil {
		return nil, err
	}
	for _, group := range a.Absent(t) {
		r.Servers = append(r.Servers, Witness{Addr: group, Error: "none of its brokers runs"})
	}
	return r, nil
}

// LastUses returns when and from where the keys of a user were last used, or those of all users. It reports an error as a Witness.
func LastUses(ctx context.Context, a *admin.Conn, t admin.Target, user string) *ActivityReport {
	r, err := Activity(ctx, a, t, ActivityQuery{Query: activity.Query{User: user, LastUse: true}})
	if err != nil {
		return &ActivityReport{Now: time.Now(), Servers: []Witness{{Addr: cmp.Or(t.Cluster, "the cluster"), Error: err.Error()}}}
	}
	return r
}

// Lacks returns a sentence for each reason why the report may lack activity since a time. say formats it.
func (r *ActivityReport) Lacks(from time.Time, say func(format string, args ...any) string) (texts []string) {
	at := func(t time.Time) string { return t.UTC().Format(time.RFC3339) }
	var latest Witness
	for _, w := range r.Servers {
		if w.Since.After(latest.Since) {
			latest = w
		}
		switch {
		case w.Error != "":
			texts = append(texts, say("the clients of %s are not known (%s)", w.Addr, w.Error))
		case w.Upgrading:
			texts = append(texts, say("%s saves no activity until the upgrade is finished, so a restart loses it", w.Addr))
		case w.SaveError != "":
			texts = append(texts, say("%s cannot save the newest activity (%s)", w.Addr, w.SaveError))
		}
		if w.Damaged > 0 {
			texts = append(texts, say("%s cannot read %d of its files, each with about an hour of activity", w.Addr, w.Damaged))
		}
		if n := len(w.Crashes); n > 0 {
			texts = append(texts, say("%s may lack %d seconds before each unclean stop (%d, the last before %s)",
				w.Addr, int(activity.SaveInterval.Seconds()), n, at(w.Crashes[n-1])))
		}
	}
	if latest.Since.After(from) {
		texts = append(texts, say("the record is complete only since %s, when that of %s begins", at(latest.Since), latest.Addr))
	}
	if slices.ContainsFunc(r.Rows, func(row ActivityRow) bool { return row.Topic == activity.OtherTopics || !row.Host.IsValid() }) {
		texts = append(texts, say("there were too many topics or hosts in an hour, so some are added up as * or as other hosts"))
	}
	if r.More {
		texts = append(texts, say("rows beyond %d are left out: choose a shorter time", activity.MaxRows))
	}
	return texts
}

// KeyClient is the last use of a key by one host.
type KeyClient struct {
	Addr netip.Addr `json:"address,omitzero"` // is zero for the hosts beyond the limit of a key
	Last time.Time  `json:"last"`
}

// Host returns the address of a client for people.
func (c KeyClient) Host() string { return activity.Subject{Host: c.Addr}.HostText() }

// Clients returns the hosts that have used the key with an index in auth.User.Keys, the latest first.
func (r *ActivityReport) Clients(user string, index int) (clients []KeyClient) {
	for i := range r.Rows {
		row := &r.Rows[i]
		sameHost := func(c KeyClient) bool { return c.Addr == row.Host }
		if row.KeyIndex == index && row.User == user && !slices.ContainsFunc(clients, sameHost) {
			clients = append(clients, KeyClient{row.Host, row.Last})
		}
	}
	return clients
}

// UnusedSince returns the time since which a key without clients is known to be unused, or the zero time.
func (r *ActivityReport) UnusedSince(k auth.Key) time.Time {
	since := k.Created
	for _, w := range r.Servers {
		if w.Error != "" || r.More {
			return time.Time{}
		}
		if w.Since.After(since) {
			since = w.Since
		}
	}
	return since
}
