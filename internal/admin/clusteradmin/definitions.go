// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clusteradmin

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/header"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// Defined is what applications and administrators have defined in a cluster. The inner keys of its maps are the names of brokers.
type Defined struct {
	Brokers []string // sorted
	Absent  []string // see Admin.Absent: what these broker groups have is missing
	Topics  map[string]map[string]*protocol.TopicConfig
	Groups  map[string]groupadmin.GroupConfigs
	// Settings has the values that requests have set for all brokers. Others has those of some brokers only.
	Settings map[string]string
	Others   map[string]map[string]string
	Running  map[string]map[string]string // all settings, by broker and key
	// Racks has the rack of each broker group's master.
	Racks map[string]string
	// TopicGroups is the result of admin.Conn.UsualTopicGroups.
	TopicGroups int
}

// ReadDefined returns the topics, groups and settings of a target, without those of the system. It fails if a broker does not respond.
func ReadDefined(ctx context.Context, a *admin.Conn, t admin.Target) (*Defined, error) {
	return ReadDefinedFor(ctx, a, t, "")
}

// ReadDefinedFor is like ReadDefined for a caller that works in a namespace, unless that is "". Such a caller may lack
// the right to the settings, and then gets none.
func ReadDefinedFor(ctx context.Context, a *admin.Conn, t admin.Target, namespace string) (*Defined, error) {
	brokers, err := a.Readable(ctx, t)
	if err != nil {
		return nil, err
	}
	info, err := a.Clusters(ctx)
	if err != nil {
		return nil, err
	}
	parts, err := admin.Each("read the definitions", brokers, func(b admin.Broker) (*brokerTables, error) {
		return tablesAt(ctx, a, b, namespace == "")
	})
	if err != nil {
		return nil, err
	}
	d := &Defined{Topics: map[string]map[string]*protocol.TopicConfig{}, Groups: map[string]groupadmin.GroupConfigs{}, Settings: map[string]string{},
		Others: map[string]map[string]string{}, Running: map[string]map[string]string{}, Absent: a.Absent(t),
		Racks: topicadmin.Racks(info), TopicGroups: a.UsualTopicGroups()}
	for i, p := range parts {
		name := brokers[i].Name
		d.Brokers, d.Running[name] = append(d.Brokers, name), p.running
		for topic, cfg := range p.topics {
			if cfg != nil && !topicadmin.OfSystem(topic, info) && !protocol.IsLMQ(topic) {
				delete(cfg.Attributes, protocol.AttrQueueNumbers) // Numbers and growths are no part of a definition.
				delete(cfg.Attributes, protocol.AttrGrowth)
				addAt(d.Topics, topic, name, cfg)
			}
		}
		for group, cfg := range p.groups {
			if cfg != nil && !protocol.IsPredefinedGroup(group) {
				addAt(d.Groups, group, name, cfg.WithPausedList("")) // a pause is no part of a definition
			}
		}
		if p.changed == nil {
			continue
		}
		for key, value := range p.changed.Cluster {
			if slices.ContainsFunc(parts, func(o *brokerTables) bool { return o.changed != nil && o.changed.Cluster[key] != value }) {
				addAt(d.Others, key, name, value)
			} else {
				d.Settings[key] = value
			}
		}
		for key, value := range p.changed.Own {
			addAt(d.Others, key, name, value)
		}
	}
	return d, nil
}

func addAt[M ~map[string]V, V any](all map[string]M, name, broker string, v V) {
	if all[name] == nil {
		all[name] = M{}
	}
	all[name][broker] = v
}

// brokerTables is what one broker has.
type brokerTables struct {
	topics  map[string]*protocol.TopicConfig
	groups  map[string]*protocol.SubscriptionGroupConfig
	running map[string]string
	changed *protocol.SharedSettings // nil: the broker cannot tell
}

func tablesAt(ctx context.Context, a *admin.Conn, b admin.Broker, needsSettings bool) (t *brokerTables, err error) {
	t = new(brokerTables)
	if t.topics, _, err = topicsAt(ctx, a, b.Addr); err != nil {
		return nil, err
	}
	if t.groups, err = groupadmin.GroupsAt(ctx, a, b.Addr); err != nil {
		return nil, err
	}
	t.running, err = a.SettingsAt(ctx, admin.NodeSettings(admin.Node{Broker: b}))
	if !needsSettings && admin.IsCode(err, protocol.NoPermission) {
		return t, nil
	}
	if err != nil {
		return nil, err
	}
	resp, err := a.Ask(ctx, b.Addr, &remoting.Command{Code: protocol.GetSharedSettings})
	if admin.IsCode(err, protocol.RequestCodeNotSupported) {
		return t, nil
	}
	if err == nil {
		t.changed, err = admin.Read[protocol.SharedSettings](resp, "the settings")
	}
	return t, err
}

// topicsAt returns the settings of all topics at one broker, and the names of its static topics. The responses have parts of the table:
// Goddard continues after a name, and RocketMQ 5.5 at a number. Earlier versions of RocketMQ return everything.
func topicsAt(ctx context.Context, a *admin.Conn, addr string) (topics map[string]*protocol.TopicConfig, static []string, err error) {
	topics = map[string]*protocol.TopicConfig{}
	at := protocol.AllTopicConfigHeader{After: new(""), TopicSeq: new(int32(0)), MaxTopicNum: new(int32(2000))}
	for starts := 0; starts <= 10; {
		resp, err := a.Ask(ctx, addr, &remoting.Command{Code: protocol.GetAllTopicConfig, Header: header.Of(&at)})
		if err != nil {
			return nil, nil, err
		}
		var head protocol.AllTopicConfigResponse
		part, err := admin.Read[protocol.TopicConfigWrapper](resp, "the topics")
		if err = errors.Join(err, header.Decode(resp.Fields, &head)); err != nil {
			return nil, nil, err
		}
		var more bool
		if head.Next != nil {
			more, at.After = *head.Next > *at.After, head.Next
		} else {
			if version := string(javajson.Marshal(part.DataVersion, javajson.Bare)); version != at.DataVersion {
				clear(topics) // the topics have changed: the broker starts again with the first part
				*at.TopicSeq, at.DataVersion, static = 0, version, nil
				starts++
			}
			*at.TopicSeq += int32(len(part.TopicConfigTable))
			more = len(part.TopicConfigTable) > 0 && *at.TopicSeq < head.TotalTopicNum
		}
		maps.Copy(topics, part.TopicConfigTable)
		static = append(static, admin.SortedKeys(part.TopicQueueMappingDetailMap)...)
		if !more {
			slices.Sort(static)
			return topics, slices.Compact(static), nil
		}
	}
	return nil, nil, errors.New("the topics change too often to be read: try again")
}

// RefusedError is returned if brokers refuse definitions. Nothing has changed.
type RefusedError struct{ Faults []protocol.DefinitionFault }

// Error names the first fault.
func (e *RefusedError) Error() string {
	f := e.Faults[0]
	return fmt.Sprintf("%s %s: %s", f.Kind, f.Name, f.Reason)
}

// applyTimeout limits a request with tens of thousands of definitions.
const applyTimeout = time.Minute

// askLong is ask for a request that may take applyTimeout.
func askLong(ctx context.Context, a *admin.Conn, addr string, req *remoting.Command) (*remoting.Command, error) {
	if addr == "" {
		return nil, admin.ErrNoMaster
	}
	ctx, cancel := context.WithTimeout(ctx, max(applyTimeout, a.Timeout()))
	defer cancel()
	return admin.SuccessOf(a.CallUntilDone(ctx, addr, req))
}

// sendDefinitions sends APPLY_DEFINITIONS. RocketMQ's brokers accept everything, and decide nothing.
func sendDefinitions(ctx context.Context, a *admin.Conn, addr string, body []byte, scope *protocol.Scope) (d protocol.Decision, err error) {
	resp, err := askLong(ctx, a, addr, &remoting.Command{Code: protocol.ApplyDefinitions, Header: header.Of(scope), Body: body})
	if admin.IsCode(err, protocol.RequestCodeNotSupported) {
		return d, nil
	}
	if err != nil {
		return d, err
	}
	faults, err := admin.Read[protocol.DefinitionFaults](resp, "the result")
	if err == nil && len(faults.Faults) > 0 {
		err = &RefusedError{faults.Faults}
	}
	return d, errors.Join(err, header.Decode(resp.Fields, &d))
}

// ApplyDefinitions creates or changes topics, groups and settings; old is the result of Defined. First all masters check the definitions, see
// RefusedError. With dryRun, that is all. In a cluster with shared metadata, the change is then one decision. Otherwise all masters have to run,
// and are changed one by one.
func ApplyDefinitions(ctx context.Context, a *admin.Conn, t admin.Target, old *Defined, defs *protocol.Definitions, dryRun bool) error {
	if len(old.Absent) > 0 && len(defs.Topics) > 0 {
		return fmt.Errorf("nothing was changed, because topics have to be compared with all broker groups: %w", &admin.AbsentError{Groups: old.Absent})
	}
	body := javajson.Marshal(defs, javajson.Standard)
	if len(body) > protocol.MaxBody {
		return admin.Invalid("%d topics and %d groups are too many for one change: divide the file", len(defs.Topics), len(defs.Groups))
	}
	masters, err := a.Masters(ctx, t)
	if err != nil {
		return err
	}
	shared := a.Shared()
	running := slices.DeleteFunc(slices.Clone(masters), func(b admin.Broker) bool { return b.Addr == "" && shared })
	if len(running) == 0 {
		return errors.New("no broker group has a master now: repeat the command when one has")
	}
	if _, err := admin.Each("check the definitions", running, func(b admin.Broker) (protocol.Decision, error) {
		return sendDefinitions(ctx, a, b.Addr, body, &protocol.Scope{})
	}); err != nil || dryRun {
		if failed, ok := errors.AsType[*admin.PartialError](err); ok {
			failed.Done = nil
		}
		return err
	}
	orders := orderConfs(ctx, a, defs.Topics)
	d := new(admin.Decision)
	for _, b := range running {
		if !shared || d.Position != "" {
			break
		}
		answer, err := sendDefinitions(ctx, a, b.Addr, body, &protocol.Scope{Groups: strings.Join(old.Brokers, ","), Required: true})
		if err != nil {
			return fmt.Errorf("apply the definitions at %s: %w", b, err)
		}
		if d.Position = answer.Decided; d.Position != "" {
			d.Groups = strings.Split(answer.Groups, ",")
		}
	}
	done, err := a.Confirm(ctx, "apply the definitions", masters, d, func(b *admin.Broker) error {
		if !d.Covers(b.Name) {
			return applyAt(ctx, a, b, old, defs)
		}
		_, err := a.ChangeMaster(ctx, b, d.Request(&remoting.Command{Code: protocol.ApplyDefinitions, Body: []byte("{}")}))
		return err
	})
	for _, t := range defs.Topics {
		if order := orders[t.Config.TopicName]; order != nil {
			at := slices.DeleteFunc(slices.Clone(done), func(b admin.Broker) bool { return !slices.Contains(t.Brokers, b.Name) })
			err = errors.Join(err, order.Follow(ctx, at, func(admin.Broker) int32 { return t.Config.WriteQueueNums }, true))
		}
	}
	return err
}

// orderConfs is orderConfOf for many topics, of which few have an entry.
func orderConfs(ctx context.Context, a *admin.Conn, topics []protocol.TopicDefinition) map[string]*topicadmin.OrderConf {
	resp, err := a.AskNameServer(ctx, &remoting.Command{
		Code: protocol.GetKVListByNamespace, Header: header.Of(&protocol.KVListRequest{Namespace: protocol.NamespaceOrderTopics}),
	})
	if err != nil { // usually there is no such namespace
		return nil
	}
	confs := map[string]*topicadmin.OrderConf{}
	if entries, err := admin.Read[protocol.KVTable](resp, "the ordered topics"); err == nil {
		for _, t := range topics {
			if name := t.Config.TopicName; entries.Table[name] != "" {
				confs[name] = topicadmin.OrderConfOf(ctx, a, name)
			}
		}
	}
	return confs
}

// applyPart is the number of topics or groups in one request to a broker without shared metadata.
const applyPart = 500

// applyAt applies definitions at a broker group that does not follow the controllers.
func applyAt(ctx context.Context, a *admin.Conn, b *admin.Broker, old *Defined, defs *protocol.Definitions) error {
	var topics []*protocol.TopicConfig
	for _, t := range defs.Topics {
		if slices.Contains(t.Brokers, b.Name) {
			cfg, before := t.Config.Clone(), old.Topics[t.Config.TopicName][b.Name]
			if cfg.Attributes = topicadmin.Creation(cfg.Attributes); before != nil {
				cfg.Attributes = protocol.AttributeChanges(before.Attributes, t.Config.Attributes)
			}
			topics = append(topics, cfg)
		}
	}
	var groups, lanes []*protocol.SubscriptionGroupConfig
	for _, g := range defs.Groups {
		if slices.Contains(g.Brokers, b.Name) {
			cfg, before := g.Config.Clone(), old.Groups[g.Config.GroupName][b.Name]
			if cfg.Attributes = topicadmin.Creation(cfg.Attributes); before != nil {
				cfg.Attributes = protocol.AttributeChanges(before.Attributes, g.Config.Attributes)
			}
			if g.Config.LaneOf() != "" {
				lanes = append(lanes, cfg)
			} else {
				groups = append(groups, cfg)
			}
		}
	}
	groups = append(groups, lanes...) // a lane needs its base, and a long list is sent in parts
	err := sendLists(ctx, a, b, groups, func(part []*protocol.SubscriptionGroupConfig) *remoting.Command {
		return &remoting.Command{Code: protocol.UpdateAndCreateSubscriptionGroupList, Body: javajson.Marshal(&protocol.SubscriptionGroupListBody{GroupConfigList: part}, javajson.Bare)}
	}, groupadmin.GroupRequest)
	err = groupadmin.SuggestUpgrade(err)
	if err == nil {
		err = sendLists(ctx, a, b, topics, func(part []*protocol.TopicConfig) *remoting.Command {
			return &remoting.Command{Code: protocol.UpdateAndCreateTopicList, Body: javajson.Marshal(&protocol.CreateTopicListBody{TopicConfigList: part}, javajson.Bare)}
		}, topicadmin.TopicRequest)
	}
	if err == nil && len(defs.Settings) > 0 {
		_, err = SetBrokerSettings(ctx, a, admin.Target{Cluster: b.Cluster, Broker: b.Name}, true, defs.Settings)
	}
	return err
}

// sendLists sends configs to a master in lists, or to an older RocketMQ broker one by one.
func sendLists[C any](ctx context.Context, a *admin.Conn, b *admin.Broker, configs []*C, list func([]*C) *remoting.Command, one func(*C) *remoting.Command) error {
	for part := range slices.Chunk(configs, applyPart) {
		_, err := askLong(ctx, a, b.Addr, list(part))
		if admin.IsCode(err, protocol.RequestCodeNotSupported) {
			for _, c := range part {
				if _, err = a.Ask(ctx, b.Addr, one(c)); err != nil {
					break
				}
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}
