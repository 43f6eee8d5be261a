// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package metadata

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"unicode/utf8"
)

// Kind is the type of an entry. The package that uses a kind declares it.
type Kind string

// Kinds that contain no secrets.
const (
	Topics    Kind = "topic"   // key: name; value: Topic
	Groups    Kind = "group"   // key: name of a consumer group; value: Group
	Settings  Kind = "setting" // key: name of a setting of brokers; value: Setting
	KeyValues Kind = "kv"      // key: see KeyValueKey; value: a string
	Resends   Kind = "resend"  // key: BROKER/TOPIC of dead letters; value: which of them were sent again
	Quotas    Kind = "quota"   // see package access/quota

	NamespaceLimits Kind = "namespace-limits" // key: a namespace; see package namespacelimit

	DeletedNamespaces Kind = "deleted-namespace" // key: a namespace; value: DeletedNamespace
)

// Kinds that describe the running consoles, see package console/shared. Backups leave them out, so that a restore
// revives no session.
const (
	Sessions Kind = "session"
	Jobs     Kind = "job"
)

// Findings is the kind of the history of findings, see package node/judge. Backups leave it out.
const Findings Kind = "findings"

// Authority is the kind of the entry with the cluster's CA and its private key, see package cluster/ca.
const Authority Kind = "ca"

// Public reports whether entries of a kind may be sent to clients. All other kinds are secret.
func Public(kind Kind) bool {
	switch kind {
	case Topics, Groups, Settings, KeyValues, Resends, Quotas, NamespaceLimits, DeletedNamespaces:
		return true
	}
	return false
}

// Errors of Store.Change. After ErrConflict and ErrInvalid nothing has changed.
var (
	// ErrConflict means that an entry does not have the revision that Op.If names.
	ErrConflict = errors.New("another change came first")
	// ErrInvalid means that the change exceeds a limit or is malformed.
	ErrInvalid = errors.New("invalid change of the cluster's metadata")
	// ErrUnavailable means that the controllers have not answered. They may still make the change.
	ErrUnavailable = errors.New("the controllers do not confirm the change: more than half of them must run and reach each other")
)

// Limits in bytes.
const (
	maxKind   = 64
	MaxKey    = 1 << 10
	MaxValue  = 64 << 10
	MaxChange = 8 << 20  // of an encoded Change
	MaxTable  = 12 << 20 // see Entry.size. The table must fit into one frame
)

// Entry is a value with its name. Value is shared and must not be modified.
type Entry struct {
	Kind     Kind            `json:"kind"`
	Key      string          `json:"key"`
	Value    json.RawMessage `json:"value,omitempty"`
	Revision int64           `json:"revision"`
	Deleted  bool            `json:"deleted,omitempty"`
	// DeletedAt is the time of the last deletion in Unix milliseconds, also if the entry was created again since. Each deletion raises it.
	DeletedAt int64 `json:"deletedAt,omitempty"`
	// Origin is set from an import or a recovery until the next change.
	Origin Origin `json:"origin,omitzero"`
}

// Origin is the table from which an entry was imported, and its revision there.
type Origin struct {
	Source   string `json:"source"`
	Revision int64  `json:"revision"`
}

// Decode stores the value in v.
func (e Entry) Decode(v any) error {
	if err := json.Unmarshal(e.Value, v); err != nil {
		return fmt.Errorf("decode %s %q of the cluster's metadata: %w", e.Kind, e.Key, err)
	}
	return nil
}

// name identifies an entry.
type name struct {
	kind Kind
	key  string
}

func (e *Entry) name() name { return name{e.Kind, e.Key} }

// size returns about the length of the entry as JSON.
func (e *Entry) size() int {
	n := len(e.Kind) + len(e.Key) + len(e.Value) + 80
	for _, c := range []byte(e.Key) {
		if c < ' ' || c >= utf8.RuneSelf || c == '"' || c == '\\' || c == '<' || c == '>' || c == '&' {
			n += len(`\u0000`) - 1
		}
	}
	if e.Origin.Source != "" {
		n += len(e.Origin.Source) + 40
	}
	return n
}

func (e *Entry) check() error {
	switch {
	case e.Kind == "" || len(e.Kind) > maxKind || len(e.Origin.Source) > maxKind:
		return fmt.Errorf("%w: the kind or origin of %.100q is empty or too long", ErrInvalid, e.Key)
	case e.Key == "" || len(e.Key) > MaxKey || !utf8.ValidString(e.Key):
		return fmt.Errorf("%w: the name of a %s must be UTF-8 of 1 to %d bytes, and %.100q is not", ErrInvalid, e.Kind, MaxKey, e.Key)
	case len(e.Value) > MaxValue:
		return fmt.Errorf("%w: %s %.100q has %d bytes, the limit is %d", ErrInvalid, e.Kind, e.Key, len(e.Value), MaxValue)
	case e.Deleted != (len(e.Value) == 0):
		return fmt.Errorf("%w: %s %.100q needs either a value or a deletion", ErrInvalid, e.Kind, e.Key)
	}
	return nil
}

func compareEntries(a, b Entry) int {
	return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Key, b.Key))
}

// Op is a part of a change. Use Put or Delete.
type Op struct {
	Kind     Kind            `json:"kind"`
	Key      string          `json:"key"`
	Value    json.RawMessage `json:"value,omitempty"`
	Delete   bool            `json:"delete,omitempty"`
	Quiet    bool            `json:"quiet,omitempty"` // with Delete: see Drop. Alone: see Check
	Expected *int64          `json:"if,omitempty"`    // see If

	err error // of Put
}

// Put returns the Op that sets an entry to v, encoded as JSON.
func Put(kind Kind, key string, v any) Op {
	value, err := json.Marshal(v)
	return Op{Kind: kind, Key: key, Value: value, err: err}
}

// Delete returns the Op that records the deletion of an entry, which need not exist.
func Delete(kind Kind, key string) Op { return Op{Kind: kind, Key: key, Delete: true} }

// Drop is like Delete, but leaves Entry.DeletedAt as it is. It is for an entry that describes something which is gone already.
func Drop(kind Kind, key string) Op { return Op{Kind: kind, Key: key, Delete: true, Quiet: true} }

// Check returns an Op that changes nothing. It is for a condition, see If.
func Check(kind Kind, key string) Op { return Op{Kind: kind, Key: key, Quiet: true} }

// If returns op with a condition: the whole change fails with ErrConflict unless the entry has this revision. 0 means that the entry does
// not exist or is deleted.
func (op Op) If(revision int64) Op {
	op.Expected = &revision
	return op
}

// Change is one atomic decision: an event of the controllers. An empty one changes nothing.
type Change struct {
	Ops     []Op    `json:"ops,omitempty"`
	Imports []Entry `json:"imports,omitempty"` // each has an Origin
	Time    int64   `json:"time,omitempty"`    // Unix milliseconds
	// Request identifies the request of a tool that has caused the change, see WithRequest; 0: none.
	Request uint64 `json:"-"`
}

// Empty reports whether the change only asks for the present revision.
func (c *Change) Empty() bool { return len(c.Ops)+len(c.Imports) == 0 }
