// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package brokerparts

import (
	"cmp"
	"context"
	"strings"
	"testing/synctest"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/consume/canary/split"
	"github.com/goddard-mq/goddard/internal/broker/consume/subgroup"
	"github.com/goddard-mq/goddard/internal/broker/table/group"
	"github.com/goddard-mq/goddard/internal/broker/table/offset"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/store"
	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// TopicConfig returns the settings of a topic. Each attribute is "key=value".
func TopicConfig(name string, read, write int32, attributes ...string) *protocol.TopicConfig {
	c := protocol.NewTopicConfig(name)
	c.ReadQueueNums = read
	c.WriteQueueNums = write
	c.Attributes = Pairs(attributes...)
	return c
}

// GroupConfig returns the settings of a consumer group. Each attribute is "key=value".
func GroupConfig(name string, attributes ...string) *group.Config {
	c := protocol.NewSubscriptionGroupConfig(name)
	if len(attributes) > 0 {
		c.Attributes = Pairs(attributes...)
	}
	return c
}

// Pairs returns a map with an entry for each "key=value".
func Pairs(pairs ...string) map[string]string {
	m := map[string]string{}
	for _, pair := range pairs {
		key, value, _ := strings.Cut(pair, "=")
		m[key] = value
	}
	return m
}

// PutTopic creates or replaces a topic, without the checks of a request.
func (p *Parts) PutTopic(name string, read, write int32, attributes ...string) *topic.Config {
	p.Helper()
	p.Must(p.Topics.Swap([]topic.Replacement{{Old: p.Topics.Get(name), New: TopicConfig(name, read, write, attributes...)}}))
	return p.Topics.Get(name)
}

// PutGroup creates or replaces a consumer group, without the checks of a request.
func (p *Parts) PutGroup(name string, attributes ...string) {
	p.Helper()
	p.Must(p.Groups.Swap([]group.Replacement{{Old: p.Groups.Get(name), New: GroupConfig(name, attributes...)}}))
}

// DeleteGroup removes a group from the table of groups, and leaves its offsets.
func (p *Parts) DeleteGroup(name string) {
	p.Helper()
	_, err := p.Groups.Delete(name)
	p.Must(err)
}

// Commit gives a group its offsets in the first queues of a topic. It creates the group if that is missing.
func (p *Parts) Commit(topicName, groupName string, offsets ...int64) {
	p.Helper()
	if !p.Groups.Exists(groupName) && !protocol.IsMemberGroup(groupName) {
		p.PutGroup(groupName)
	}
	for id, at := range offsets {
		p.Offsets.Commit(topicName, groupName, int32(id), at)
	}
}

// SavedOffsets returns the offsets of a group as the next start would find them.
func (p *Parts) SavedOffsets(topicName, groupName string) map[int32]int64 {
	p.Helper()
	saved, err := offset.Open(p.offsetOptions())
	p.Must(err)
	return saved.Offsets(topicName, groupName)
}

// Enroll adds a member to a group with deliver.to=all, and commits its offsets. It returns the member's internal name.
// The member departs after 40 s.
func (p *Parts) Enroll(topicName, groupName, client string, offsets ...int64) (name string) {
	p.Helper()
	p.PutGroup(groupName, "deliver.to=all")
	members := []protocol.TopicMember{{Group: groupName, Client: client}}
	p.Must(p.Broadcasts.Enroll(p.Groups.Get(groupName), topicName, int32(len(offsets)), members))
	for _, r := range p.Broadcasts.Readers(groupName, topicName) {
		if r.Client == client {
			name = r.Name
		}
	}
	p.Commit(topicName, name, offsets...)
	return name
}

// AddLane adds a lane to a group. The lane starts at the offset start in every queue.
func (p *Parts) AddLane(base, name string, active bool, start int64) {
	p.Helper()
	p.PutGroup(name, "lane.of="+base)
	p.Must(p.Subgroups.Put(subgroup.Subgroup{Name: name, Base: base, Kind: subgroup.Lane, Start: p.Subgroups.LogEnd()}))
	all := &p.lanes.families
	if all.ByBase[base] == nil {
		all.ByBase[base] = split.NewFamily(base, nil, nil)
	}
	all.ByLane[name] = all.ByBase[base]
	all.ByLane[name].Lanes[name] = &split.Lane{Name: name, Floor: start, Periods: []split.Period{{Open: active}}}
}

// lanes is the split.Source of the lanes from AddLane. Lane.Floor is a queue offset here.
type lanes struct {
	split.Source
	families split.Families
}

func (l *lanes) Families() *split.Families { return &l.families }

func (l *lanes) StartOffset(lane *split.Lane, _ string, _ int32) (int64, error) {
	return lane.Floor, nil
}

// Send stores messages, and waits until they are readable. Each property is "key=value".
func (p *Parts) Send(topicName string, queue int32, count int, properties ...string) {
	p.Helper()
	var encoded []byte
	for key, value := range Pairs(properties...) {
		encoded = message.AppendProperty(encoded, key, value)
	}
	for range count {
		a := appended{done: make(chan error, 1)}
		p.Store.Append(&store.Message{Topic: topicName, QueueID: queue, Body: []byte("body"), Properties: encoded}, a)
		p.Store.Commit()
		p.Must(<-a.done)
	}
	synctest.Wait()
}

// StartSend appends a message to the log in memory. It becomes readable when virtual time passes.
func (p *Parts) StartSend(topicName string, queue int32) {
	p.Store.Append(&store.Message{Topic: topicName, QueueID: queue, Body: []byte("body")}, appended{done: make(chan error, 1)})
}

// SendLight stores messages in queue 0 of a topic and in a light message queue.
func (p *Parts) SendLight(topicName, lightQueue string, count int) {
	p.Helper()
	p.Send(topicName, 0, count, message.PropMultiDispatch+"="+lightQueue)
}

// Purge removes the messages that a topic has now.
func (p *Parts) Purge(topicName string) {
	purge := store.Purge{Position: p.Store.LogEnd(), KeptFrom: map[int32]int64{}}
	for _, id := range p.Store.QueueIDs(topicName) {
		_, purge.KeptFrom[id] = p.Store.QueueRange(topicName, id)
	}
	p.Store.SetPurges(map[string]store.Purge{topicName: purge})
}

// appended is a store.Waiter that passes on the error of an append.
type appended struct {
	store.Patient
	done chan error
}

func (a appended) Appended(r *store.Appended) { a.done <- r.Err }
func (appended) Flush()                       {}

// Join connects a client that subscribes to a topic now. Without a type and a model in m, it is a push consumer of a
// clustering group. The result is the client's connection.
func (p *Parts) Join(m group.Membership, client, topicName, expression string) group.Peer {
	m.Type = cmp.Or(m.Type, protocol.ConsumePassively)
	m.Model = cmp.Or(m.Model, protocol.Clustering)
	m.Subscriptions = []*protocol.SubscriptionData{{Topic: topicName, SubString: expression, SubVersion: time.Now().UnixMilli()}}
	p.connections++
	conn := peer{id: p.connections}
	p.Members.Join(group.Client{Conn: conn, ID: client}, m, time.Now())
	return conn
}

type peer struct {
	group.Peer
	id uint64
}

func (c peer) ID() uint64       { return c.id }
func (peer) RemoteAddr() string { return "192.0.2.1:4000" }
func (peer) Closed() bool       { return false }

// Go runs a background task until the test ends.
func (p *Parts) Go(task func(context.Context) error) {
	done := make(chan error, 1)
	go func() { done <- task(p.Context()) }()
	p.Cleanup(func() { p.Must(<-done) })
	synctest.Wait()
}

// Pass lets virtual time pass, and waits for what happens at its end.
func (p *Parts) Pass(d time.Duration) {
	synctest.Sleep(d)
}

// Metadata returns the metadata of the cluster "C", whose controllers know some broker groups and hold the entries.
func (p *Parts) Metadata(brokerGroups []string, entries ...metadata.Op) *metadata.Store {
	p.Helper()
	s := metadata.InMemory()
	if len(entries) > 0 {
		_, err := s.Change(p.Context(), entries...)
		p.Must(err)
	}
	p.Go(func(ctx context.Context) error {
		s.Follow(ctx, controllers{groups: brokerGroups})
		return nil
	})
	return s
}

// controllers is a metadata.Cluster that agrees with the copy that asks it.
type controllers struct {
	metadata.Cluster
	groups []string
}

func (controllers) MetadataChanged() <-chan struct{} { return nil }

func (controllers) MetadataSince(source string, revision int64) (metadata.Update, error) {
	return metadata.Update{Source: source, Revision: revision}, nil
}

func (c controllers) BrokerGroups() map[string]string {
	clusters := map[string]string{}
	for _, name := range c.groups {
		clusters[name] = "C"
	}
	return clusters
}
