// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clusterops

import (
	"cmp"
	"context"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/console/apierror"
	"github.com/goddard-mq/goddard/internal/console/display"
	"github.com/goddard-mq/goddard/internal/console/naming"
	"github.com/goddard-mq/goddard/internal/console/ops/groupops"
	"github.com/goddard-mq/goddard/internal/console/ops/topicops"
	"github.com/goddard-mq/goddard/internal/console/watch"
	"github.com/goddard-mq/goddard/internal/wire/kafkaname"
)

// OverviewPage is the state of a cluster at a glance.
type OverviewPage struct {
	Cluster     string              `json:"cluster" doc:"name of the cluster"`
	At          time.Time           `json:"at" doc:"time at which the numbers of the brokers were measured"`
	GroupsAt    time.Time           `json:"groupsAt" doc:"time at which lag, dead letters, faults of groups and rates of topics were measured"`
	Problems    []api.Problem       `json:"problems" doc:"current problems of the cluster, errors first; empty if none were found"`
	Outage      bool                `json:"outage" doc:"true if servers are down or masters cannot be elected; an entry in problems then gives the cause and the remedy"`
	In          float64             `json:"messagesInPerSecond" doc:"messages stored per second, added up over all brokers"`
	Out         float64             `json:"messagesOutPerSecond" doc:"messages delivered to consumers per second, added up over all brokers"`
	Unread      int64               `json:"unreadMessages" doc:"lag: number of unread messages, added up over all consumer groups except system groups"`
	DeadLetters int64               `json:"deadLetters" doc:"number of dead letters of all groups, including those that were resent"`
	OpenLetters int64               `json:"deadLettersNotResent" doc:"number of dead letters that have not been resent"`
	Disk        float64             `json:"diskUsedRatio" doc:"used share of the fullest broker disk, from 0 to 1"`
	Single      []string            `json:"withoutReplica" doc:"names of the masters that have no slave, so that their messages exist in only one copy"`
	Absent      []string            `json:"withoutResponse" doc:"names of the brokers whose data is missing from the numbers, because their master does not respond"`
	Unknown     bool                `json:"unknown" doc:"true if no master responds; the numbers are then not meaningful"`
	Topics      int                 `json:"topics" doc:"number of topics, not counting retry, dead-letter and system topics"`
	Groups      int                 `json:"groups" doc:"number of consumer groups, not counting system groups"`
	Brokers     []brokerRow         `json:"brokers" doc:"masters and slaves of the cluster; brokers that are no longer registered come last"`
	Behind      []groupops.GroupRow `json:"groupsBehind" doc:"up to six groups with the most unread messages, the largest lag first"`
	Busiest     []topicops.TopicRow `json:"busiestTopics" doc:"up to six topics with the most new messages per second, the busiest first"`
	Range       string              `json:"range" doc:"length of the period that the charts cover"`
	Charts      []display.Chart     `json:"charts" doc:"charts of the cluster's message rates, lag, time to store a message, and disk usage"`

	Mirror *clusteradmin.MirrorReport `json:"mirror,omitempty" doc:"state of the mirroring; present only while this cluster copies another cluster"`
}

func Overview(_ context.Context, c *api.Call, in *api.ChartQuery) (*OverviewPage, error) {
	part, err := in.Span()
	if err != nil {
		return nil, err
	}
	s := c.Snap
	p := &OverviewPage{Cluster: s.Cluster, At: s.At, Problems: Problems(c), Range: part.Name, Brokers: brokerRows(c), Behind: []groupops.GroupRow{}, Busiest: []topicops.TopicRow{}}
	p.GroupsAt = s.GroupsAt
	p.Outage, p.Mirror = s.Outage != nil, s.Mirror
	p.Absent, p.Unknown = append([]string{}, s.Absent(c.Admin.Silent)...), true
	for _, b := range p.Brokers {
		p.Unknown = p.Unknown && (b.ID != 0 || !b.Up)
		p.In, p.Out, p.Disk = p.In+b.In, p.Out+b.Out, max(p.Disk, b.Disk)
	}
	p.Single = append([]string{}, s.Single()...)
	for name, g := range s.Groups {
		if !naming.IsSystemGroup(name) {
			p.Unread += g.Lag
			p.Groups++
		}
	}
	for group, n := range s.DeadLetters {
		p.DeadLetters, p.OpenLetters = p.DeadLetters+n, p.OpenLetters+c.OpenLetters(group)
	}
	for _, topic := range s.Topics {
		if s.KindOf(topic) == naming.KindNormal {
			p.Topics++
		}
	}
	for _, name := range s.Behind(6) {
		p.Behind = append(p.Behind, groupops.GroupRowOf(c, name))
	}
	for _, name := range s.Busiest(6) {
		p.Busiest = append(p.Busiest, topicops.TopicRow{Name: name, Kind: naming.KindNormal, Rate: s.TopicRate[name], Rated: true, Groups: s.TopicGroups[name]})
	}
	p.Charts = []display.Chart{
		c.NewChart("Messages", display.PerSecond, part, "In", watch.SeriesIn, "Out", watch.SeriesOut, "Refused", watch.SeriesFailed),
		c.NewChart("Lag", display.Messages, part, "", watch.SeriesLag),
		c.NewChart("Time to store a message", display.Millis, part, "Median", watch.SeriesHalf, "99 %", watch.SeriesSlow),
	}
	if len(s.Nodes) > 0 {
		p.Charts = append(p.Charts, DiskChart(c, part))
	}
	return p, nil
}

// DiskChart returns the disk usage of the brokers. If a chart cannot show all brokers, it shows the fullest ones.
func DiskChart(c *api.Call, part watch.Span) display.Chart {
	brokers := slices.DeleteFunc(brokerRows(c), func(b brokerRow) bool { return b.Missing })
	total := len(brokers)
	if total > display.MaxLines {
		slices.SortStableFunc(brokers, func(a, b brokerRow) int { return cmp.Compare(b.Disk, a.Disk) })
		brokers = brokers[:display.MaxLines]
	}
	var lines []string
	for _, b := range brokers {
		lines = append(lines, b.Title(), watch.SeriesDisk+b.Title())
	}
	ch := c.NewChart("Disk usage", display.Percent, part, lines...)
	ch.Omitted = total - len(brokers)
	return ch
}

type historyQuery struct {
	Series string `json:"series" need:"true" doc:"measurement to return. For the cluster: in, out or failed (messages stored, delivered or refused per second), lag, p50 or p99 (time to store a message). For a broker: in/BROKER, out/BROKER, failed/BROKER or disk/BROKER. For a topic: topic/TOPIC (new messages per second). For a group: group/GROUP (messages consumed per second), unread/GROUP (lag) or age/GROUP (age of the oldest unread message)"`
	api.ChartQuery
}

func ReadHistory(_ context.Context, c *api.Call, in *historyQuery) (*display.Chart, error) {
	part, err := in.Span()
	if err != nil {
		return nil, err
	}
	ch := c.NewChart(in.Series, unitOf(in.Series), part, in.Series, in.Series)
	if ch.Empty() && !c.History.Has(c.Snap.Cluster+"/"+in.Series) {
		return nil, apierror.Missing("there is no series %s of cluster %s", in.Series, c.Snap.Cluster)
	}
	return &ch, nil
}

// unitOf returns the unit of a series.
func unitOf(name string) display.Unit {
	kind, _, found := strings.Cut(name, "/")
	if found {
		kind += "/"
	}
	switch kind {
	case watch.SeriesLag, watch.SeriesUnread:
		return display.Messages
	case watch.SeriesHalf, watch.SeriesSlow:
		return display.Millis
	case watch.SeriesDisk:
		return display.Percent
	case watch.SeriesAge:
		return display.Seconds
	case watch.SeriesStored:
		return display.Bytes
	case watch.SeriesBytesIn, watch.SeriesBytesOut:
		return display.BytesPerSecond
	}
	return display.PerSecond
}

type searchQuery struct {
	Text string `json:"q" doc:"words that a name must contain, ignoring case; without this parameter, the result is empty"`
}

type SearchPage struct {
	Text    string       `json:"q" doc:"the text that was searched for"`
	Topics  []string     `json:"topics" doc:"names of up to 15 matching topics; retry, dead-letter and system topics match only by their full name"`
	Groups  []string     `json:"groups" doc:"names of up to 15 matching consumer groups"`
	Nodes   []admin.Node `json:"-"`
	Brokers []string     `json:"brokers" doc:"addresses of the brokers whose name or address matches"`

	AllTopics int `json:"matchingTopics" doc:"number of matching topics, including those that are not listed"`
	AllGroups int `json:"matchingGroups" doc:"number of matching consumer groups, including those that are not listed"`
}

// OtherPage implements redirected: a text that is no name may be the key of a message.
func (p *SearchPage) OtherPage() string {
	if p.Text == "" || len(p.Topics)+len(p.Groups)+len(p.Brokers) > 0 {
		return ""
	}
	return display.WithQuery(&url.URL{Path: "/messages"}, "key", p.Text)
}

// shownNames is the number of names of each kind in the result of a search.
const shownNames = 15

func SearchNames(_ context.Context, c *api.Call, in *searchQuery) (*SearchPage, error) {
	p := &SearchPage{Text: in.Text, Topics: []string{}, Groups: []string{}, Brokers: []string{}}
	if in.Text == "" {
		return p, nil
	}
	exact := strings.TrimSpace(in.Text)
	if !slices.Contains(c.Snap.Topics, exact) {
		exact = kafkaname.Typed(exact)
	}
	if _, found := slices.BinarySearch(c.Snap.Topics, exact); found { // retry and system topics are found only by their whole names
		p.Topics = append(p.Topics, exact)
	}
	for _, topic := range c.Snap.Topics {
		if c.Snap.KindOf(topic) == naming.KindNormal && topic != exact && naming.Contains(topic, in.Text) {
			p.Topics = append(p.Topics, topic)
		}
	}
	for _, group := range c.Snap.GroupNames() {
		if naming.Contains(group, in.Text) {
			p.Groups = append(p.Groups, group)
		}
	}
	p.AllTopics, p.AllGroups = len(p.Topics), len(p.Groups)
	p.Topics = p.Topics[:min(p.AllTopics, shownNames)]
	p.Groups = p.Groups[:min(p.AllGroups, shownNames)]
	if c.User.Namespace != "" { // a confined user cannot open the page of a broker
		return p, nil
	}
	for i := range c.Snap.Nodes {
		if n := &c.Snap.Nodes[i].Node; naming.Contains(n.Title()+" "+n.Addr, in.Text) {
			p.Nodes = append(p.Nodes, *n)
			p.Brokers = append(p.Brokers, n.Addr)
		}
	}
	return p, nil
}
