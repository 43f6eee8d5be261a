// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package newqueue

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"sync"
	"time"

	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/parallel"
	"github.com/goddard-mq/goddard/internal/routing/route"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/transport/response"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const (
	// callTimeout limits each request to a peer.
	callTimeout = 3 * time.Second
	// maxCalls is the number of peers that are asked at once.
	maxCalls = 16
)

// Readers lists who reads a topic on other broker groups.
type Readers struct {
	protocol.TopicReaders
	// Err says why the lists may be incomplete.
	Err error
}

// Peers asks the masters of the other broker groups of a cluster. They may be Java brokers.
type Peers struct {
	Cluster, Broker string // the names of this broker
	NameServers     *route.NameServers
	Client          route.Caller
	Metadata        *metadata.Store
}

// Readers returns one result for each topic. Only the first one has definitions, without those that the controllers
// give this broker. It blocks.
func (p Peers) Readers(ctx context.Context, topics []string) []Readers {
	results := make([]Readers, len(topics))
	sharing := p.Metadata.BrokerGroups()
	masters, err := p.masters(ctx, sharing)
	delete(masters, p.Broker)
	for i := range results {
		results[i].Err = err
	}
	var mu sync.Mutex
	parallel.Each(maxCalls, slices.Collect(maps.Keys(masters)), func(_ int, name string) {
		other := peer{client: p.Client, addr: masters[name], topicsOf: map[string][]string{}}
		_, shares := sharing[name]
		var err error // after an error, the peer gets no further requests
		for i, topic := range topics {
			var found protocol.TopicReaders
			if err == nil {
				found, err = other.readers(ctx, topic, i == 0)
				found.Definitions = slices.DeleteFunc(found.Definitions, p.comesFromControllers)
			}
			matters := err != nil && (!shares || p.definedOn(name, topic))
			mu.Lock()
			results[i].Groups = append(results[i].Groups, found.Groups...)
			results[i].Members = append(results[i].Members, found.Members...)
			results[i].Broadcasters = append(results[i].Broadcasters, found.Broadcasters...)
			results[i].Definitions = append(results[i].Definitions, found.Definitions...)
			results[i].Namespaces = append(results[i].Namespaces, found.Namespaces...)
			results[i].HadGroup = results[i].HadGroup || found.HadGroup
			if matters {
				results[i].Err = fmt.Errorf("topic %s at %s: %w", topic, name, err)
			}
			mu.Unlock()
		}
	})
	return results
}

// Masters returns the address of each broker group's master, or "" if it has none. It includes this broker's group, and
// those that are down.
func (p Peers) Masters(ctx context.Context) (map[string]string, error) {
	return p.masters(ctx, p.Metadata.BrokerGroups())
}

// masters is like Masters. sharing has the broker groups that follow the metadata.
func (p Peers) masters(ctx context.Context, sharing map[string]string) (map[string]string, error) {
	var info protocol.ClusterInfo
	resp, err := p.NameServers.Call(ctx, &remoting.Command{Code: protocol.GetBrokerClusterInfo})
	if err == nil {
		err = decode(resp, &info)
	}
	if err != nil {
		return nil, fmt.Errorf("list the brokers: %w", err)
	}
	masters := map[string]string{}
	absent, _ := url.ParseQuery(resp.Fields.Text(protocol.AbsentField)) // It returns the valid entries.
	for name := range absent {
		if absent.Get(name) == p.Cluster {
			masters[name] = ""
		}
	}
	for name, cluster := range sharing {
		if cluster == p.Cluster {
			masters[name] = ""
		}
	}
	for name, group := range info.BrokerAddrTable {
		if group != nil && group.Cluster == p.Cluster {
			masters[name] = group.Master()
		}
	}
	return masters, nil
}

// comesFromControllers reports whether the metadata decides the settings of a consumer group at this broker. It does
// not if the group was created only at other broker groups.
func (p Peers) comesFromControllers(c *protocol.SubscriptionGroupConfig) bool {
	if c == nil || !p.Metadata.Shared() {
		return false
	}
	var d metadata.Definition
	e, exists := p.Metadata.Get(metadata.Groups, c.GroupName)
	return !exists || e.Decode(&d) != nil || d.On(p.Broker) != nil
}

// definedOn reports whether the metadata gives a topic queues on a broker group.
func (p Peers) definedOn(group, topic string) bool {
	var d metadata.Definition
	e, exists := p.Metadata.Get(metadata.Topics, topic)
	return exists && (e.Decode(&d) != nil || d.On(group) != nil)
}

// peer is the master of another broker group.
type peer struct {
	client route.Caller
	addr   string
	// classic is true once the peer has refused protocol.ListReaders.
	classic bool
	// topicsOf caches the sorted topics in which each consumer group has offsets.
	topicsOf map[string][]string
}

// readers returns the readers of a topic.
func (p *peer) readers(ctx context.Context, topic string, definitions bool) (found protocol.TopicReaders, err error) {
	if !p.classic {
		h := header.Of(&protocol.ListReadersHeader{Topic: topic, Definitions: definitions})
		err = p.ask(ctx, &remoting.Command{Code: protocol.ListReaders, Header: h}, &found)
		p.classic = protocol.HasCode(err, protocol.RequestCodeNotSupported) ||
			protocol.HasCode(err, protocol.NoPermission)
	}
	if p.classic {
		found.Groups, err = p.groups(ctx, topic)
	}
	return found, err
}

// groups returns the groups that have offsets in a topic. It uses only RocketMQ's requests.
func (p *peer) groups(ctx context.Context, topic string) (groups []string, err error) {
	var all protocol.GroupList
	req := &remoting.Command{Code: protocol.QueryTopicConsumeByWho, Header: header.Of(&protocol.TopicHeader{Topic: topic})}
	if err := p.ask(ctx, req, &all); err != nil {
		return nil, err
	}
	// The list also has groups whose members keep their offsets themselves. An offset here would be a lag without end.
	for _, group := range all.GroupList {
		if _, known := p.topicsOf[group]; !known {
			var list protocol.TopicList
			h := header.Of(&protocol.GroupHeader{Group: group})
			if err := p.ask(ctx, &remoting.Command{Code: protocol.QueryTopicsByConsumer, Header: h}, &list); err != nil {
				if protocol.HasCode(err, protocol.RequestCodeNotSupported) { // RocketMQ 4
					return all.GroupList, nil
				}
				return groups, err
			}
			slices.Sort(list.TopicList)
			p.topicsOf[group] = list.TopicList
		}
		if _, found := slices.BinarySearch(p.topicsOf[group], topic); found {
			groups = append(groups, group)
		}
	}
	return groups, nil
}

func (p *peer) ask(ctx context.Context, req *remoting.Command, body any) error {
	if p.addr == "" {
		return errors.New("the broker group has no master")
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	resp, err := p.client.Call(ctx, p.addr, req)
	if err != nil {
		return err
	}
	return decode(resp, body)
}

func decode(resp *remoting.Command, body any) error {
	if err := response.Error(resp); err != nil {
		return err
	}
	return javajson.Unmarshal(resp.Body, body)
}
