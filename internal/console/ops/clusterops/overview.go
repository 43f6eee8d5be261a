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
	"github.com/goddard-mq/goddard/internal/admin/accessadmin"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/console/api"
	"github.com/goddard-mq/goddard/internal/console/apierror"
	"github.com/goddard-mq/goddard/internal/console/display"
	"github.com/goddard-mq/goddard/internal/console/naming"
	"github.com/goddard-mq/goddard/internal/console/ops/groupops"
	"github.com/goddard-mq/goddard/internal/console/ops/topicops"
	"github.com/goddard-mq/goddard/internal/console/watch"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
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

	Risks []string `json:"risksOfDefaults" doc:"what the cluster is exposed to because brokers lack the safe defaults; empty if all have them"`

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
	p.Risks = risksOfDefaults(c)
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

// diskLevels returns the used parts of its disk from which a broker is reported with a warning, and with an error. A broker that does not
// report its levels is taken to have RocketMQ's defaults: it removes expired messages at any hour from 75 %, and others from 85 %.
func diskLevels(n *clusteradmin.NodeInfo) (warning, critical float64) {
	return cmp.Or(n.Number(protocol.DiskWarningKey), 75) / 100, cmp.Or(n.Number(protocol.DiskCriticalKey), 85) / 100
}

// refusedFor is how long a broker is reported after it has refused a message.
const refusedFor = 10 * time.Minute

// shownFaults is the number of faults of groups, and of idle groups, in the list of problems.
const shownFaults = 5

// Problems returns what is wrong with the cluster, errors first.
func Problems(c *api.Call) []api.Problem {
	s, errs, warnings := c.Snap, []api.Problem{}, []api.Problem{}
	refusing := s.Outage != nil && len(s.Outage.Refusing) > 0
	if p := outage(c); p != nil && p.Level == api.LevelError {
		errs = append(errs, *p)
	} else if p != nil {
		warnings = append(warnings, *p)
	}
	if notice := c.FreshnessNotice("overview"); notice != "" {
		warnings = append(warnings, api.Problem{Level: api.LevelWarning, Text: notice})
	}
	stoppedCopies, lateCopies := MirrorProblems(c)
	brokerErrs, brokerWarnings := brokerProblems(c)
	missingErrs, missingWarnings := missingBrokerProblems(c)
	errs = append(errs, slices.Concat(stoppedCopies, nameServerProblems(c, refusing), brokerErrs, missingErrs)...)
	warnings = slices.Concat(warnings, ImpairedServers(c), lateCopies, backupProblems(c), upgradeProblems(c), protectionProblems(c),
		brokerWarnings, missingWarnings, replicaProblems(c))
	if stopped := s.GroupsThat(s.Stopped); len(stopped) > 0 {
		warnings = append(warnings, api.Problem{Level: api.LevelWarning, Text: c.Say("Groups whose consumption is stopped in their settings: %d (%s).", len(stopped), someOf(stopped)), Path: pathOfGroups(stopped)})
	}
	if !refusing && s.Mirror == nil { // consumers cannot be judged without their brokers
		warnings = append(warnings, consumerProblems(c)...)
	}
	return append(errs, warnings...)
}

// protectionProblems returns the gaps in the protection of this server and of the brokers.
func protectionProblems(c *api.Call) (warnings []api.Problem) {
	s := c.Snap
	for _, text := range slices.Concat(c.Notices, c.Users.Directory.Notices()) {
		warnings = append(warnings, api.Problem{Level: api.LevelWarning, Text: c.Say("Protection of this server: %s.", text)})
	}
	if open := accessadmin.Unprotected(s.Nodes); len(open) > 0 {
		warnings = append(warnings, api.Problem{Level: api.LevelWarning, Text: c.Say("Access control is not enforced at %s, unlike at the other brokers. Start these servers with --auth.", strings.Join(open, ", ")), Path: "/brokers"})
	}
	return warnings
}

// nameServerProblems returns an error if the name servers refuse the console, or if no broker is known. refusing means that an outage
// already explains the lack of brokers.
func nameServerProblems(c *api.Call, refusing bool) (errs []api.Problem) {
	s := c.Snap
	switch {
	case protocol.CodeOf(c.Fault) == protocol.NoPermission:
		errs = append(errs, api.Problem{Level: api.LevelError, Text: c.Say("The name servers refuse this console. Start its server with --auth like the others, or give a console that runs alone the keys of an administrator.")})
	case len(s.Known) > 0 || refusing:
	case c.Fault != nil:
		errs = append(errs, api.Problem{Level: api.LevelError, Text: c.Say("The state of the brokers is unknown, because the name servers do not respond.")})
	default:
		errs = append(errs, api.Problem{Level: api.LevelError, Text: c.Say("No broker is registered at the name servers."), Path: "/brokers"})
	}
	return errs
}

// brokerProblems returns what is wrong with the registered brokers: no response, a full disk, the tiered store, or refused messages.
func brokerProblems(c *api.Call) (errs, warnings []api.Problem) {
	s := c.Snap
	for i := range s.Nodes {
		n := &s.Nodes[i]
		path := "/brokers/" + url.PathEscape(n.Addr)
		disk := n.Number("commitLogDiskRatio")
		diskWarning, diskError := diskLevels(n)
		switch {
		case n.Refused:
			errs = append(errs, api.Problem{Level: api.LevelError, Text: c.Say("Broker %s at %s refuses the credentials of the console.", c.Node(naming.NodeTitle(&n.Node)), n.Addr), Path: path})
		case n.Table == nil && explained(s, n.Name, n.Addr):
		case n.Table == nil:
			errs = append(errs, api.Problem{Level: api.LevelError, Text: c.Say("Broker %s at %s does not respond.", c.Node(naming.NodeTitle(&n.Node)), n.Addr), Path: path})
		case disk >= diskError:
			errs = append(errs, api.Problem{Level: api.LevelError, Text: c.Say("The disk of broker %s is %.0f %% full. It will refuse messages.", c.Node(naming.NodeTitle(&n.Node)), 100*disk), Path: path})
		case disk >= diskWarning:
			warnings = append(warnings, api.Problem{Level: api.LevelWarning, Text: c.Say("The disk of broker %s is %.0f %% full.", c.Node(naming.NodeTitle(&n.Node)), 100*disk), Path: path})
		}
		warnings = append(warnings, tierProblems(c, n, path)...)
		if last := s.Refused[n.Addr].Last; time.Since(last) < refusedFor && !explained(s, n.Name, n.Addr) {
			warnings = append(warnings, api.Problem{Level: api.LevelWarning, Text: c.Say("Broker %s refused messages %s ago: %d since its start.", c.Node(naming.NodeTitle(&n.Node)), c.Since(last), int64(n.Number("putMessageFailedTimes"))), Path: path})
		}
	}
	return errs, warnings
}

// missingBrokerProblems returns the brokers that are no longer registered. Such a broker is an error if no master of its group responds.
func missingBrokerProblems(c *api.Call) (errs, warnings []api.Problem) {
	s := c.Snap
	absent := s.Absent(c.Admin.Silent)
	for _, b := range s.Known {
		switch {
		case !b.Missing, explained(s, b.Name, b.Address):
		case slices.Contains(absent, b.Name):
			errs = append(errs, api.Problem{Level: api.LevelError, Text: c.Say("Broker %s at %s has been missing for %s, and its group has no master that responds.", c.Node(b.Title()), b.Address, c.Since(b.Seen)), Path: "/brokers"})
		default:
			warnings = append(warnings, api.Problem{Level: api.LevelWarning, Text: c.Say("Broker %s at %s has been missing for %s. Its group still has a master.", c.Node(b.Title()), b.Address, c.Since(b.Seen)), Path: "/brokers"})
		}
	}
	return errs, warnings
}

// replicaProblems returns the slaves that are not in sync.
func replicaProblems(c *api.Call) (warnings []api.Problem) {
	s := c.Snap
	for _, r := range s.Replicas {
		for _, slave := range r.Connections {
			if !slave.InSync && !explained(s, r.Name, r.Addr) {
				text := c.Say("The slave %s of broker %s is not in sync.", s.SlaveAddr(r.Name, slave), r.Name)
				if slave.Behind > 0 {
					text += " " + c.Say("It is %d bytes behind.", slave.Behind)
				}
				warnings = append(warnings, api.Problem{Level: api.LevelWarning, Text: text, Path: "/brokers/" + url.PathEscape(r.Addr)})
			}
		}
	}
	return warnings
}

// consumerProblems returns the consumer groups that have a fault or consume nothing.
func consumerProblems(c *api.Call) (warnings []api.Problem) {
	s := c.Snap
	for i, f := range s.Faults {
		if i == shownFaults {
			warnings = append(warnings, api.Problem{Level: api.LevelWarning, Text: c.Say("%d more faults of consumer groups.", len(s.Faults)-i), Path: "/groups?state=faulty"})
			break
		}
		warnings = append(warnings, api.Problem{Level: api.LevelWarning, Text: c.Say("Group %s: %s", f.Group, groupops.FaultText(c, &f)), Path: "/groups/" + url.PathEscape(f.Group)})
	}
	if idle := s.GroupsThat(s.Idle); len(idle) > 0 {
		warnings = append(warnings, api.Problem{Level: api.LevelWarning, Text: c.Say("Groups with unread messages that consume nothing: %d (%s).", len(idle), someOf(idle)), Path: pathOfGroups(idle)})
	}
	return warnings
}

// pathOfGroups returns the page of a group, or the list of all groups with faults.
func pathOfGroups(names []string) string {
	if len(names) == 1 {
		return "/groups/" + url.PathEscape(names[0])
	}
	return "/groups?state=faulty"
}

// someOf returns the first names of a list.
func someOf(names []string) string {
	text := strings.Join(names[:min(len(names), shownFaults)], ", ")
	if len(names) > shownFaults {
		text += ", …"
	}
	return text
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
	if _, found := slices.BinarySearch(c.Snap.Topics, exact); found { // retry and system topics are found only by their whole names
		p.Topics = append(p.Topics, exact)
	}
	for _, topic := range c.Snap.Topics {
		if c.Snap.KindOf(topic) == naming.KindNormal && topic != exact && naming.Contains(topic, in.Text) && len(p.Topics) < shownNames {
			p.Topics = append(p.Topics, topic)
		}
	}
	for _, group := range c.Snap.GroupNames() {
		if naming.Contains(group, in.Text) && len(p.Groups) < shownNames {
			p.Groups = append(p.Groups, group)
		}
	}
	if c.User.Namespace != "" { // a confined user cannot open the page of a broker
		return p, nil
	}
	for i := range c.Snap.Nodes {
		if n := &c.Snap.Nodes[i].Node; naming.Contains(naming.NodeTitle(n)+" "+n.Addr, in.Text) {
			p.Nodes = append(p.Nodes, *n)
			p.Brokers = append(p.Brokers, n.Addr)
		}
	}
	return p, nil
}
