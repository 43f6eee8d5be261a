// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package diagnosis

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// KeyReport is the response to GET_CLUSTER_KEY_USE.
type KeyReport struct {
	Now     time.Time     `json:"now"` // by the clock of the servers
	Keys    []auth.KeyUse `json:"keys"`
	Servers []Witness     `json:"servers"`
}

// Witness is a server that was asked for the use of keys.
type Witness struct {
	Addr  string    `json:"address"`
	Since time.Time `json:"since,omitzero"`  // It knows no earlier use. The time is zero if it checks no keys.
	Error string    `json:"error,omitempty"` // is why it has not answered
}

// ErrNoKeyUse is the error of a server that runs RocketMQ.
var ErrNoKeyUse = errors.New("it does not record the use of keys")

// KeyUse returns when and from where the keys of all users were last used. What cannot be asked is no error: see
// KeyReport.Servers.
func KeyUse(ctx context.Context, a *admin.Conn, t admin.Target) *KeyReport {
	r, via, err := askToGather[KeyReport](ctx, a, protocol.GetClusterKeyUse, Query{Cluster: t.Cluster})
	if (r == nil && err == nil) || errors.Is(err, ErrUnsupported) {
		err = ErrNoKeyUse
	}
	if err != nil {
		return &KeyReport{Now: time.Now(), Servers: []Witness{{Addr: cmp.Or(via, "-"), Error: err.Error()}}}
	}
	for _, group := range a.Absent(t) {
		r.Servers = append(r.Servers, Witness{Addr: group, Error: "none of its brokers runs"})
	}
	return r
}

// Clients returns the hosts that have used the key with an index in auth.User.Keys, the latest first.
func (r *KeyReport) Clients(user string, index int) []auth.KeyClient {
	for i := range r.Keys {
		if k := &r.Keys[i]; k.User == user && k.Index == index {
			return k.Clients
		}
	}
	return nil
}

// KnownSince returns the time from which all uses are known. ok is false if a server has not answered.
func (r *KeyReport) KnownSince() (since time.Time, ok bool) {
	for _, w := range r.Servers {
		if w.Error != "" {
			return time.Time{}, false
		}
		if w.Since.After(since) {
			since = w.Since
		}
	}
	return since, true
}

// UnusedSince returns the time since which a key without clients is known to be unused, or the zero time.
func (r *KeyReport) UnusedSince(k auth.Key) time.Time {
	since, ok := r.KnownSince()
	if ok && k.Created.After(since) {
		return k.Created
	}
	return since
}
