// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package mirror

import (
	"bytes"
	"context"
	"fmt"
	"path"
	"slices"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// copiedKinds is the metadata that a mirror copies. Topics and groups come with the tables, and each first master imports them.
var copiedKinds = []metadata.Kind{
	auth.Users, auth.Passwords, metadata.Settings, metadata.KeyValues, metadata.Resends, metadata.Quotas,
	metadata.NamespaceLimits, metadata.DeletedNamespaces, metadata.Authority,
}

func copiedEntries(s *metadata.Store) (entries []metadata.Entry) {
	for _, kind := range copiedKinds {
		entries = append(entries, s.List(kind)...)
	}
	return entries
}

func hasSecretKey(e metadata.Entry) bool {
	return e.Kind == auth.Users && auth.ChangesKeys(nil, e.Value)
}

func (p *Provider) exportMetadata(x *remoting.Exchange) ([]byte, error) {
	const what = "copy the users to a mirror"
	entries, caller := copiedEntries(p.Metadata), p.Gate.Caller(x)
	isSecret := func(e metadata.Entry) bool { return e.Kind == metadata.Authority || hasSecretKey(e) }
	if p.Gate.Guard != nil || slices.ContainsFunc(entries, isSecret) {
		if err := p.Gate.CheckSecretKeys(caller, x.Conn.IsLocal(), what); err != nil {
			return nil, err
		}
	}
	changed, err := p.Unshared()
	if err != nil {
		return nil, err
	}
	for key, value := range changed { // last, so that they replace those of a restored backup
		op := metadata.Put(metadata.Settings, key, metadata.Setting{Value: value})
		entries = append(entries, metadata.Entry{Kind: op.Kind, Key: op.Key, Value: op.Value})
	}
	if p.KeyValues != nil && !p.Metadata.Shared() {
		entries = append(entries, keyValueEntries(p.KeyValues())...)
	}
	sent := make([]sentEntry, len(entries))
	for i, e := range entries {
		sent[i] = sentEntry{e.Kind, e.Key, javajson.Raw(e.Value)}
	}
	return javajson.Marshal(sent, javajson.Standard), nil
}

// sentEntry is what a mirror gets of a metadata.Entry.
type sentEntry struct {
	Kind  metadata.Kind `json:"kind"`
	Key   string        `json:"key"`
	Value javajson.Raw  `json:"value"`
}

func keyValueEntries(tables map[string]map[string]string) (entries []metadata.Entry) {
	for namespace, table := range tables {
		for key, value := range table {
			if op := metadata.Put(metadata.KeyValues, metadata.KeyValueKey(namespace, key), value); len(op.Key) <= metadata.MaxKey && len(op.Value) <= metadata.MaxValue {
				entries = append(entries, metadata.Entry{Kind: op.Kind, Key: op.Key, Value: op.Value})
			}
		}
	}
	return entries
}

// orderedTopics returns the key-value settings that fix the queues of ordered topics. No request lists the other namespaces of a name server.
func (r *Remote) orderedTopics(ctx context.Context) ([]metadata.Entry, error) {
	resp, err := succeeded(r.names.Call(ctx, &remoting.Command{Code: protocol.GetKVListByNamespace, Header: header.Of(&protocol.KVListRequest{Namespace: protocol.NamespaceOrderTopics})}))
	if protocol.HasCode(err, protocol.QueryNotFound) {
		return nil, nil
	}
	var body protocol.KVTable
	if err == nil {
		err = javajson.Unmarshal(resp.Body, &body)
	}
	return keyValueEntries(map[string]map[string]string{protocol.NamespaceOrderTopics: body.Table}), err
}

// metadata returns the entries of the source.
func (s *session) metadata(ctx context.Context) ([]metadata.Entry, error) {
	ordered, err := s.f.d.Remote.orderedTopics(ctx)
	if err != nil || !s.goddard {
		return ordered, err
	}
	var sent []sentEntry
	resp, err := readPart(ctx, s.f.d.Remote.forSecrets(s.link), protocol.ReadForMirrorHeader{Part: protocol.MirrorMetadata})
	if err == nil {
		err = javajson.Unmarshal(resp.Body, &sent)
	}
	var entries []metadata.Entry
	for _, e := range sent {
		entries = append(entries, metadata.Entry{Kind: e.Kind, Key: e.Key, Value: []byte(e.Value)})
	}
	return append(entries, ordered...), err
}

// opsPerChange keeps a change below metadata.MaxChange.
const opsPerChange = 100

// CopyMetadata makes users, settings, quotas and the CA in a Store the same as at the source. A Java source has only its
// ordered topics. It needs the connection on which the history was compared: a source that has lost its data must not
// empty the mirror.
//
// guarded is whether the mirror has access control. Then the mirror keeps its own users if nobody at the source has a key.
func (f *Follower) CopyMetadata(ctx context.Context, to *metadata.Store, guarded bool) error {
	s, err := f.connected()
	if err != nil {
		return err
	}
	entries, err := s.metadata(ctx)
	if err != nil {
		return fmt.Errorf("get the users and settings of the source: %w", err)
	}
	for ops := range slices.Chunk(metadataChanges(copiedEntries(to), entries, guarded), opsPerChange) {
		if _, err := to.Change(ctx, ops...); err != nil {
			return fmt.Errorf("store the users and settings of the source: %w", err)
		}
	}
	return nil
}

// password is a password of the console at a mirror. One that the mirror has generated stays valid as long as its user exists.
type password struct {
	auth.Password
	Mirrored bool `json:"mirrored,omitempty"`
}

// metadataChanges returns what turns the entries of a mirror into those of its source.
func metadataChanges(own, source []metadata.Entry, guarded bool) (ops []metadata.Op) {
	users := slices.ContainsFunc(source, func(e metadata.Entry) bool { return e.Kind == auth.Users && (!guarded || hasSecretKey(e)) })
	index := func(entries []metadata.Entry) map[[2]string]metadata.Entry {
		byName := map[[2]string]metadata.Entry{}
		for _, e := range entries {
			closesSource := e.Kind == metadata.Settings && path.Base(e.Key) == "brokerPermission"
			if slices.Contains(copiedKinds, e.Kind) && !closesSource && (users || e.Kind != auth.Users && e.Kind != auth.Passwords) {
				byName[[2]string{string(e.Kind), e.Key}] = e
			}
		}
		return byName
	}
	present, wanted := index(own), index(source)
	for name, e := range wanted {
		if p := (password{Mirrored: true}); e.Kind == auth.Passwords && e.Decode(&p) == nil {
			e.Value = metadata.Put(e.Kind, e.Key, p).Value
		}
		if !bytes.Equal(present[name].Value, e.Value) {
			ops = append(ops, metadata.Put(e.Kind, e.Key, e.Value))
		}
		delete(present, name)
	}
	for _, e := range present {
		var p password
		if e.Kind == auth.Passwords && e.Decode(&p) == nil && !p.Mirrored && wanted[[2]string{string(auth.Users), p.User}].Value != nil {
			continue
		}
		ops = append(ops, metadata.Delete(e.Kind, e.Key))
	}
	return ops
}
