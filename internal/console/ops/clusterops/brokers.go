// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clusterops

import (
	"cmp"
	"context"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/budget/usage"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/console/apierror"
	"github.com/goddard-mq/goddard/internal/console/display"
	"github.com/goddard-mq/goddard/internal/console/naming"
	"github.com/goddard-mq/goddard/internal/console/ops/messageops"
	"github.com/goddard-mq/goddard/internal/console/watch"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

type BrokerList struct {
	Brokers     []brokerRow `json:"brokers" doc:"masters and slaves of the cluster; brokers that are no longer registered come last"`
	NameServers []string    `json:"nameServers" doc:"addresses of the name servers"`
}

type brokerRow struct {
	Name     string     `json:"name" doc:"broker name, which a master shares with its slaves"`
	ID       int64      `json:"id" doc:"broker id; 0 is the master, and other ids are slaves"`
	Address  string     `json:"address" doc:"address of the broker, as host:port"`
	Up       bool       `json:"responds" doc:"true if the broker answered the console's last request for its state; if false, the broker's numbers are 0"`
	Missing  bool       `json:"unregistered" doc:"true if the broker was registered at the name servers earlier, but is no longer registered"`
	Seen     time.Time  `json:"lastResponse,omitzero" doc:"time at which the broker was last seen; present only if the broker does not respond"`
	Version  string     `json:"version" doc:"RocketMQ version that the broker reports; empty if the broker does not respond"`
	Goddard  string     `json:"goddardVersion,omitempty" doc:"Goddard version of the broker; absent for a RocketMQ broker, or if the broker does not respond"`
	In       float64    `json:"messagesInPerSecond" doc:"messages stored per second, averaged over the last 10 seconds"`
	Out      float64    `json:"messagesOutPerSecond" doc:"messages delivered to consumers per second, averaged over the last 10 seconds"`
	Today    int64      `json:"messagesToday" doc:"number of messages that the broker has stored today"`
	Disk     float64    `json:"diskUsedRatio" doc:"used share of the disk that holds the commit log, from 0 to 1"`
	Capacity string     `json:"disk" doc:"total and free space of that disk, as a text for people"`
	Started  time.Time  `json:"started,omitzero" doc:"time at which the broker started; absent if unknown"`
	Oldest   time.Time  `json:"oldestMessage,omitzero" doc:"time at which the broker's oldest message was stored; absent if there is no message or the time is unknown"`
	Replicas []replica  `json:"replicas" doc:"slaves that are connected to this broker"`
	Slow     float64    `json:"putLatency99Ms" doc:"99th percentile of the time to store a message, in milliseconds"`
	Refused  int64      `json:"refusedMessages" doc:"number of messages that the broker has refused since it started"`
	Tier     *tierState `json:"tieredStore,omitempty" doc:"state of the tiered storage; absent if the broker has no tiered storage"`

	Savings *clusteradmin.Savings `json:"compression,omitempty" doc:"what compression saves on the broker's disk; absent if the broker does not report it"`
}

// Title returns the name of the process.
func (b brokerRow) Title() string {
	return (&admin.Node{Name: b.Name, ID: b.ID}).Title()
}

// capacity is how brokers report the size of their disk.
var capacity = regexp.MustCompile(`Total : (\S+ \S+), Free : (\S+ \S+)`)

// Space returns the size of the disk and what is free, nothing if the broker reports it in another way.
func (b brokerRow) Space() []string {
	if m := capacity.FindStringSubmatch(strings.TrimSuffix(b.Capacity, ".")); m != nil {
		return m[1:]
	}
	return nil
}

// replica is a slave that is connected to a master.
type replica struct {
	Address string `json:"address" doc:"address of the slave, or of its replication connection if the slave cannot be identified"`
	InSync  bool   `json:"inSync" doc:"true if the master reports that the slave is in sync"`
	Behind  int64  `json:"behindBytes" doc:"replication lag: number of bytes of the master's commit log that the slave still lacks"`
}

// brokerRows returns the brokers of the cluster, the missing ones last.
func brokerRows(c *api.Call) []brokerRow {
	rows := []brokerRow{}
	for i := range c.Snap.Nodes {
		rows = append(rows, brokerRowOf(c, &c.Snap.Nodes[i]))
	}
	for _, b := range c.Snap.Known {
		if b.Missing {
			rows = append(rows, brokerRow{Name: b.Name, ID: b.ID, Address: b.Address, Missing: true, Seen: b.Seen, Replicas: []replica{}})
		}
	}
	return rows
}

type missingBroker struct {
	Broker string `json:"broker" doc:"address of the broker"`
}

// ForgetBroker removes a missing broker from the list. With its last broker, the name servers forget a group.
func ForgetBroker(ctx context.Context, c *api.Call, in *missingBroker) (*api.Done, error) {
	group := c.Known.GroupOfOnly(c.Snap.Cluster, in.Broker)
	if !c.Admin.Shared() && slices.Contains(c.Admin.Absent(c.Target), group) {
		if err := clusteradmin.ForgetGroup(ctx, c.Admin, group); err != nil {
			return nil, err
		}
	}
	if !c.Known.Forget(c.Snap.Cluster, in.Broker) {
		return nil, apierror.Missing("no broker with the address %s is missing", in.Broker)
	}
	return &api.Done{Message: c.Say("Broker %s was forgotten.", in.Broker)}, nil
}

func brokerRowOf(c *api.Call, n *clusteradmin.NodeInfo) brokerRow {
	row := brokerRow{
		Name: n.Name, ID: n.ID, Address: n.Addr, Up: n.Table != nil, Version: n.Table["brokerVersionDesc"], Goddard: n.Table[protocol.GoddardVersionKey], In: n.Rate("putTps"), Out: n.Rate("getTransferredTps"),
		Today: int64(n.Number("msgPutTotalTodayNow") - n.Number("msgPutTotalTodayMorning")), Disk: n.Number("commitLogDiskRatio"),
		Capacity: strings.Trim(n.Table["commitLogDirCapacity"], "."), Slow: n.Number("putLatency99"), Refused: int64(n.Number("putMessageFailedTimes")), Replicas: []replica{},
	}
	row.Tier = tierStateOf(n)
	row.Savings = n.Savings()
	if ms := int64(n.Number("bootTimestamp")); ms > 0 {
		row.Started = time.UnixMilli(ms)
	}
	if ms := int64(n.Number("earliestMessageTimeStamp")); ms > 0 {
		row.Oldest = time.UnixMilli(ms)
	}
	if i := slices.IndexFunc(c.Snap.Known, func(b watch.KnownBroker) bool { return b.Is(&n.Node) }); i >= 0 && !row.Up {
		row.Seen = c.Snap.Known[i].Seen
	}
	for _, r := range c.Snap.Replicas {
		if r.Addr == n.Addr {
			for _, slave := range r.Connections {
				row.Replicas = append(row.Replicas, replica{c.Snap.SlaveAddr(r.Name, slave), slave.InSync, slave.Behind})
			}
		}
	}
	return row
}

type brokersQuery struct {
	Sort string `json:"sort" enum:"name|in|out|disk|version|uptime" doc:"column by which the list is sorted; default: by name, with the missing brokers last"`
	api.Ordering
}

func ListBrokers(ctx context.Context, c *api.Call, in *brokersQuery) (*BrokerList, error) {
	rows := brokerRows(c)
	now := time.Now()
	api.Sort(c, rows, in.Sort, in.Ordering,
		api.LowestFirst("name", brokerRow.Title),
		api.HighestFirst("in", func(b brokerRow) float64 { return b.In }),
		api.HighestFirst("out", func(b brokerRow) float64 { return b.Out }),
		api.HighestFirst("disk", func(b brokerRow) float64 { return b.Disk }),
		api.LowestFirst("version", func(b brokerRow) string { return cmp.Or(b.Goddard, b.Version) }),
		api.HighestFirst("uptime", func(b brokerRow) time.Duration { return now.Sub(cmp.Or(b.Started, now)) }),
	)
	servers, err := c.Admin.NameServers(ctx)
	return &BrokerList{Brokers: rows, NameServers: servers}, err
}

type brokerQuery struct {
	Broker string `json:"broker" doc:"address of the broker"`
	Show   string `json:"show" enum:"changed|all" doc:"which settings to return; changed returns only those that were set, or that differ from Goddard's defaults or from other brokers; default: changed"`
	Text   string `json:"q" doc:"return only settings whose key or description contains all words of this text, ignoring case"`
	Key    string `json:"key" doc:"return only the setting with this key, whatever show and q select"`
	api.ChartQuery
}

// selects reports whether the result has a setting.
func (q *brokerQuery) selects(row *SettingRow) bool {
	if q.Key != "" {
		return row.Key == q.Key
	}
	return (q.Show == "all" || row.Changed || row.Set || len(row.Others) > 0) && naming.Contains(row.Key+" "+row.Effect, q.Text)
}

type BrokerPage struct {
	brokerRow
	Query    brokerQuery           `json:"-"`
	Range    string                `json:"range" doc:"length of the period that the charts cover"`
	Charts   []display.Chart       `json:"charts" doc:"charts of the broker's message rates and disk usage"`
	Settings []SettingRow          `json:"settings" doc:"settings of the broker that match the parameters show and q"`
	State    []messageops.Property `json:"state" doc:"runtime statistics as the broker reports them, sorted by name"`
	Memory   *usage.Report         `json:"memory,omitempty" doc:"memory use of the server that runs the broker; absent if the broker does not report it"`
	Epochs   []epochRow            `json:"epochs" doc:"parts of the commit log, one for each term of a master, the newest first; empty without a controller"`
}

// epochRow is the part of a log that one master has written.
type epochRow struct {
	Epoch int32 `json:"epoch" doc:"number of the master's term"`
	Start int64 `json:"start" doc:"position in the commit log at which the term begins, in bytes"`
	End   int64 `json:"end" doc:"position in the commit log at which the term ends, in bytes; for the newest term, the current end of the log"`
}

// Size returns the number of bytes.
func (e epochRow) Size() int64 { return e.End - e.Start }

// setEpochs sets the epochs of a broker whose group has a controller.
func (p *BrokerPage) setEpochs(ctx context.Context, c *api.Call, n *clusteradmin.NodeInfo) {
	logs, _ := clusteradmin.ReadLogEpochs(ctx, c.Admin, admin.Target{Cluster: n.Cluster, Broker: n.Addr}) // without a controller, it is an error
	for _, log := range logs {
		for _, e := range slices.Backward(log.Epochs) {
			if len(p.Epochs) == 0 {
				e.End = log.LogEnd // the last one has no end yet
			}
			p.Epochs = append(p.Epochs, epochRow{e.Epoch, e.Start, e.End})
		}
	}
}

func node(c *api.Call, address string) (*clusteradmin.NodeInfo, error) {
	for i := range c.Snap.Nodes {
		if n := &c.Snap.Nodes[i]; n.Addr == address || n.ID == 0 && n.Name == address {
			return n, nil
		}
	}
	return nil, apierror.Missing("no broker has the address %s", address)
}

func ShowBroker(ctx context.Context, c *api.Call, in *brokerQuery) (*BrokerPage, error) {
	in.Show = cmp.Or(in.Show, "changed")
	part, err := in.Span()
	if err != nil {
		return nil, err
	}
	n, err := node(c, in.Broker)
	if err != nil {
		rows := brokerRows(c)
		if i := slices.IndexFunc(rows, func(b brokerRow) bool { return b.Address == in.Broker }); i >= 0 && c.ForPage {
			return &BrokerPage{brokerRow: rows[i], Query: *in, Range: part.Name}, nil // The page waits for the missing broker.
		}
		return nil, err
	}
	p := &BrokerPage{brokerRow: brokerRowOf(c, n), Query: *in, Range: part.Name, Settings: []SettingRow{}, State: []messageops.Property{}, Epochs: []epochRow{}}
	for _, key := range slices.Sorted(maps.Keys(n.Table)) {
		if key != protocol.TopicRatesKey && key != usage.Key { // they are shown elsewhere
			p.State = append(p.State, messageops.Property{Name: key, Value: n.Table[key]})
		}
	}
	p.Memory = usage.Decode(n.Table[usage.Key])
	p.setEpochs(ctx, c, n)
	rows, err := settingRows(ctx, c, n)
	if err != nil {
		return nil, err
	}
	for _, row := range rows {
		if in.selects(&row) {
			p.Settings = append(p.Settings, row)
		}
	}
	title := n.Title()
	p.Charts = []display.Chart{
		c.NewChart("Messages", display.PerSecond, part, "In", watch.SeriesNodeIn+title, "Out", watch.SeriesNodeOut+title, "Refused", watch.SeriesNodeFailed+title),
		c.NewChart("Disk usage", display.Percent, part, "", watch.SeriesDisk+title),
	}
	return p, nil
}
