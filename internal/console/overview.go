// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package console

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
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

type chartQuery struct {
	Range string `json:"range" enum:"1h|6h|24h|14d" doc:"length of the period that the charts cover, ending now; default: 1h"`
}

// overviewPage is the state of a cluster at a glance.
type overviewPage struct {
	Cluster     string      `json:"cluster" doc:"name of the cluster"`
	At          time.Time   `json:"at" doc:"time at which the numbers of the brokers were measured"`
	GroupsAt    time.Time   `json:"groupsAt" doc:"time at which lag, dead letters, faults of groups and rates of topics were measured"`
	Problems    []problem   `json:"problems" doc:"current problems of the cluster, errors first; empty if none were found"`
	Outage      bool        `json:"outage" doc:"true if servers are down or masters cannot be elected; an entry in problems then gives the cause and the remedy"`
	In          float64     `json:"messagesInPerSecond" doc:"messages stored per second, added up over all brokers"`
	Out         float64     `json:"messagesOutPerSecond" doc:"messages delivered to consumers per second, added up over all brokers"`
	Unread      int64       `json:"unreadMessages" doc:"lag: number of unread messages, added up over all consumer groups except system groups"`
	DeadLetters int64       `json:"deadLetters" doc:"number of dead letters of all groups, including those that were resent"`
	OpenLetters int64       `json:"deadLettersNotResent" doc:"number of dead letters that have not been resent"`
	Disk        float64     `json:"diskUsedRatio" doc:"used share of the fullest broker disk, from 0 to 1"`
	Single      []string    `json:"withoutReplica" doc:"names of the masters that have no slave, so that their messages exist in only one copy"`
	Absent      []string    `json:"withoutResponse" doc:"names of the brokers whose data is missing from the numbers, because their master does not respond"`
	Unknown     bool        `json:"unknown" doc:"true if no master responds; the numbers are then not meaningful"`
	Topics      int         `json:"topics" doc:"number of topics, not counting retry, dead-letter and system topics"`
	Groups      int         `json:"groups" doc:"number of consumer groups, not counting system groups"`
	Brokers     []brokerRow `json:"brokers" doc:"masters and slaves of the cluster; brokers that are no longer registered come last"`
	Behind      []groupRow  `json:"groupsBehind" doc:"up to six groups with the most unread messages, the largest lag first"`
	Busiest     []topicRow  `json:"busiestTopics" doc:"up to six topics with the most new messages per second, the busiest first"`
	Range       string      `json:"range" doc:"length of the period that the charts cover"`
	Charts      []chart     `json:"charts" doc:"charts of the cluster's message rates, lag, time to store a message, and disk usage"`

	Mirror *clusteradmin.MirrorReport `json:"mirror,omitempty" doc:"state of the mirroring; present only while this cluster copies another cluster"`
}

// problem is something that an operator should look at.
type problem struct {
	Level string `json:"level" enum:"error|warning" doc:"severity of the problem"`
	Text  string `json:"text" doc:"description of the problem for people"`
	Path  string `json:"path,omitempty" doc:"path of the console page with details; absent if there is no such page"`
}

// Levels of problems.
const (
	levelError   = "error"
	levelWarning = "warning"
)

func overview(_ context.Context, c *call, in *chartQuery) (*overviewPage, error) {
	s, part := c.snap, spanOf(in.Range)
	p := &overviewPage{Cluster: s.Cluster, At: s.At, Problems: c.problems(), Range: part.Name, Brokers: c.brokerRows(), Behind: []groupRow{}, Busiest: []topicRow{}}
	p.GroupsAt = s.GroupsAt
	p.Outage, p.Mirror = s.Outage != nil, s.Mirror
	p.Absent, p.Unknown = append([]string{}, s.absent(c.admin.Silent)...), true
	for _, b := range p.Brokers {
		p.Unknown = p.Unknown && (b.ID != 0 || !b.Up)
		p.In, p.Out, p.Disk = p.In+b.In, p.Out+b.Out, max(p.Disk, b.Disk)
	}
	p.Single = append([]string{}, s.single()...)
	for name, g := range s.Groups {
		if !isSystemGroup(name) {
			p.Unread += g.Lag
			p.Groups++
		}
	}
	for group, n := range s.DeadLetters {
		p.DeadLetters, p.OpenLetters = p.DeadLetters+n, p.OpenLetters+c.openLetters(group)
	}
	for _, topic := range s.Topics {
		if s.kindOf(topic) == kindNormal {
			p.Topics++
		}
	}
	for _, name := range s.behind(6) {
		p.Behind = append(p.Behind, c.groupRow(name))
	}
	for _, name := range s.busiest(6) {
		p.Busiest = append(p.Busiest, topicRow{Name: name, Kind: kindNormal, Rate: s.TopicRate[name], Rated: true, Groups: s.TopicGroups[name]})
	}
	p.Charts = []chart{
		c.newChart("Messages", perSecond, part, "In", seriesIn, "Out", seriesOut, "Refused", seriesFailed),
		c.newChart("Lag", messages, part, "", seriesLag),
		c.newChart("Time to store a message", millis, part, "Median", seriesHalf, "99 %", seriesSlow),
	}
	if len(s.Nodes) > 0 {
		p.Charts = append(p.Charts, c.diskChart(part))
	}
	return p, nil
}

// diskChart returns the disk usage of the brokers. If a chart cannot show all brokers, it shows the fullest ones.
func (c *call) diskChart(part span) chart {
	brokers := slices.DeleteFunc(c.brokerRows(), func(b brokerRow) bool { return b.Missing })
	total := len(brokers)
	if total > maxLines {
		slices.SortStableFunc(brokers, func(a, b brokerRow) int { return cmp.Compare(b.Disk, a.Disk) })
		brokers = brokers[:maxLines]
	}
	var lines []string
	for _, b := range brokers {
		lines = append(lines, b.Title(), seriesDisk+b.Title())
	}
	ch := c.newChart("Disk usage", percent, part, lines...)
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

// groupsThat returns the names of the groups for which a method of snapshot returns true, sorted.
func (s *snapshot) groupsThat(are func(name string) bool) []string {
	return slices.DeleteFunc(s.groupNames(), func(name string) bool { return !are(name) })
}

// stopped reports whether a group receives no messages because of its settings.
func (s *snapshot) stopped(name string) bool { return s.Groups[name].Stopped }

// idle reports whether a group has old unread messages and consumes nothing, whether or not it has members. It is false if the reason is
// known: the settings, a mirror, or a fault that the brokers found.
func (s *snapshot) idle(name string) bool {
	g := s.Groups[name]
	summary := groupadmin.GroupSummary{Lag: g.Lag, Rate: g.Rate, Waiting: g.Behind}
	return s.Mirror == nil && summary.Idle() && !g.Stopped && s.foundFault(name) == nil
}

// foundFault returns the first fault that the brokers found in a group, or nil.
func (s *snapshot) foundFault(name string) *groupFault {
	if i := slices.IndexFunc(s.Faults, func(f groupFault) bool { return f.Group == name }); i >= 0 {
		return &s.Faults[i]
	}
	return nil
}

// single returns the masters without a slave.
func (s *snapshot) single() []string {
	if s.Mirror != nil { // the source has the messages, too
		return nil
	}
	var names []string
	for i := range s.Nodes {
		n := &s.Nodes[i]
		if n.ID == 0 && !slices.ContainsFunc(s.Nodes, func(other clusteradmin.NodeInfo) bool { return other.Name == n.Name && other.ID != 0 }) &&
			!slices.ContainsFunc(s.Replicas, func(r clusteradmin.Replication) bool { return r.Addr == n.Addr && len(r.Connections) > 0 }) {
			names = append(names, n.Name)
		}
	}
	return names
}

// faultOf returns what is wrong with a group, "" if nothing is. The list of problems has the same groups.
func (c *call) faultOf(name string) string {
	s := c.snap
	switch {
	case s.stopped(name):
		return c.say("Consumption is disabled in the settings of the group.")
	case s.foundFault(name) != nil:
		return c.faultText(*s.foundFault(name))
	case s.idle(name):
		return c.say("The group has unread messages, but consumes nothing.")
	}
	return ""
}

// problems returns what is wrong with the cluster, errors first.
func (c *call) problems() []problem {
	s, errs, warnings := c.snap, []problem{}, []problem{}
	refusing := s.Outage != nil && len(s.Outage.Refusing) > 0
	if p := c.outage(); p != nil && p.Level == levelError {
		errs = append(errs, *p)
	} else if p != nil {
		warnings = append(warnings, *p)
	}
	if notice := c.freshnessNotice("overview"); notice != "" {
		warnings = append(warnings, problem{Level: levelWarning, Text: notice})
	}
	stoppedCopies, lateCopies := c.mirrorProblems()
	brokerErrs, brokerWarnings := c.brokerProblems()
	missingErrs, missingWarnings := c.missingBrokerProblems()
	errs = append(errs, slices.Concat(stoppedCopies, c.nameServerProblems(refusing), brokerErrs, missingErrs)...)
	warnings = slices.Concat(warnings, c.impairedServers(), lateCopies, c.backupProblems(), c.upgradeProblems(), c.protectionProblems(),
		brokerWarnings, missingWarnings, c.replicaProblems())
	if stopped := s.groupsThat(s.stopped); len(stopped) > 0 {
		warnings = append(warnings, problem{levelWarning, c.say("Groups whose consumption is stopped in their settings: %d (%s).", len(stopped), someOf(stopped)), pathOfGroups(stopped)})
	}
	if !refusing && s.Mirror == nil { // consumers cannot be judged without their brokers
		warnings = append(warnings, c.consumerProblems()...)
	}
	return append(errs, warnings...)
}

// protectionProblems returns the gaps in the protection of this server and of the brokers.
func (c *call) protectionProblems() (warnings []problem) {
	s := c.snap
	for _, text := range slices.Concat(c.cfg.Notices, c.users.directory.Notices()) {
		warnings = append(warnings, problem{Level: levelWarning, Text: c.say("Protection of this server: %s.", text)})
	}
	if open := accessadmin.Unprotected(s.Nodes); len(open) > 0 {
		warnings = append(warnings, problem{levelWarning, c.say("Access control is not enforced at %s, unlike at the other brokers. Start these servers with --auth.", strings.Join(open, ", ")), "/brokers"})
	}
	return warnings
}

// nameServerProblems returns an error if the name servers refuse the console, or if no broker is known. refusing means that an outage
// already explains the lack of brokers.
func (c *call) nameServerProblems(refusing bool) (errs []problem) {
	s := c.snap
	switch {
	case protocol.CodeOf(c.fault) == protocol.NoPermission:
		errs = append(errs, problem{Level: levelError, Text: c.say("The name servers refuse this console. Start its server with --auth like the others, or give a console that runs alone the keys of an administrator.")})
	case len(s.Known) > 0 || refusing:
	case c.fault != nil:
		errs = append(errs, problem{Level: levelError, Text: c.say("The state of the brokers is unknown, because the name servers do not respond.")})
	default:
		errs = append(errs, problem{levelError, c.say("No broker is registered at the name servers."), "/brokers"})
	}
	return errs
}

// brokerProblems returns what is wrong with the registered brokers: no response, a full disk, the tiered store, or refused messages.
func (c *call) brokerProblems() (errs, warnings []problem) {
	s := c.snap
	for i := range s.Nodes {
		n := &s.Nodes[i]
		path := "/brokers/" + url.PathEscape(n.Addr)
		disk := n.Number("commitLogDiskRatio")
		diskWarning, diskError := diskLevels(n)
		switch {
		case n.Refused:
			errs = append(errs, problem{levelError, c.say("Broker %s at %s refuses the credentials of the console.", nodeTitle(&n.Node), n.Addr), path})
		case n.Table == nil && s.explained(n.Name, n.Addr):
		case n.Table == nil:
			errs = append(errs, problem{levelError, c.say("Broker %s at %s does not respond.", nodeTitle(&n.Node), n.Addr), path})
		case disk >= diskError:
			errs = append(errs, problem{levelError, c.say("The disk of broker %s is %.0f %% full. It will refuse messages.", nodeTitle(&n.Node), 100*disk), path})
		case disk >= diskWarning:
			warnings = append(warnings, problem{levelWarning, c.say("The disk of broker %s is %.0f %% full.", nodeTitle(&n.Node), 100*disk), path})
		}
		warnings = append(warnings, c.tierProblems(n, path)...)
		if last := s.Refused[n.Addr].Last; time.Since(last) < refusedFor && !s.explained(n.Name, n.Addr) {
			warnings = append(warnings, problem{levelWarning, c.say("Broker %s refused messages %s ago: %d since its start.", nodeTitle(&n.Node), c.since(last), int64(n.Number("putMessageFailedTimes"))), path})
		}
	}
	return errs, warnings
}

// missingBrokerProblems returns the brokers that are no longer registered. Such a broker is an error if no master of its group responds.
func (c *call) missingBrokerProblems() (errs, warnings []problem) {
	s := c.snap
	absent := s.absent(c.admin.Silent)
	for _, b := range s.Known {
		switch {
		case !b.missing, s.explained(b.Name, b.Address):
		case slices.Contains(absent, b.Name):
			errs = append(errs, problem{levelError, c.say("Broker %s at %s has been missing for %s, and its group has no master that responds.", b.title(), b.Address, c.since(b.Seen)), "/brokers"})
		default:
			warnings = append(warnings, problem{levelWarning, c.say("Broker %s at %s has been missing for %s. Its group still has a master.", b.title(), b.Address, c.since(b.Seen)), "/brokers"})
		}
	}
	return errs, warnings
}

// replicaProblems returns the slaves that are not in sync.
func (c *call) replicaProblems() (warnings []problem) {
	s := c.snap
	for _, r := range s.Replicas {
		for _, slave := range r.Connections {
			if !slave.InSync && !s.explained(r.Name, r.Addr) {
				text := c.say("The slave %s of broker %s is not in sync.", s.slaveAddr(r.Name, slave), r.Name)
				if slave.Behind > 0 {
					text += " " + c.say("It is %d bytes behind.", slave.Behind)
				}
				warnings = append(warnings, problem{levelWarning, text, "/brokers/" + url.PathEscape(r.Addr)})
			}
		}
	}
	return warnings
}

// consumerProblems returns the consumer groups that have a fault or consume nothing.
func (c *call) consumerProblems() (warnings []problem) {
	s := c.snap
	for i, f := range s.Faults {
		if i == shownFaults {
			warnings = append(warnings, problem{levelWarning, c.say("%d more faults of consumer groups.", len(s.Faults)-i), "/groups?state=faulty"})
			break
		}
		warnings = append(warnings, problem{levelWarning, c.say("Group %s: %s", f.Group, c.faultText(f)), "/groups/" + url.PathEscape(f.Group)})
	}
	if idle := s.groupsThat(s.idle); len(idle) > 0 {
		warnings = append(warnings, problem{levelWarning, c.say("Groups with unread messages that consume nothing: %d (%s).", len(idle), someOf(idle)), pathOfGroups(idle)})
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
	chartQuery
}

func readHistory(_ context.Context, c *call, in *historyQuery) (*chart, error) {
	ch := c.newChart(in.Series, unitOf(in.Series), spanOf(in.Range), in.Series, in.Series)
	if ch.empty() && !c.history.has(c.snap.Cluster+"/"+in.Series) {
		return nil, missing("there is no series %s of cluster %s", in.Series, c.snap.Cluster)
	}
	return &ch, nil
}

// unitOf returns the unit of a series.
func unitOf(name string) unit {
	kind, _, found := strings.Cut(name, "/")
	if found {
		kind += "/"
	}
	switch kind {
	case seriesLag, seriesUnread:
		return messages
	case seriesHalf, seriesSlow:
		return millis
	case seriesDisk:
		return percent
	case seriesAge:
		return seconds
	}
	return perSecond
}

type searchQuery struct {
	Text string `json:"q" doc:"words that a name must contain, ignoring case; without this parameter, the result is empty"`
}

type searchPage struct {
	Text    string       `json:"q" doc:"the text that was searched for"`
	Topics  []string     `json:"topics" doc:"names of up to 15 matching topics; retry, dead-letter and system topics match only by their full name"`
	Groups  []string     `json:"groups" doc:"names of up to 15 matching consumer groups"`
	Nodes   []admin.Node `json:"-"`
	Brokers []string     `json:"brokers" doc:"addresses of the brokers whose name or address matches"`
}

// location implements redirected: a text that is no name may be the key of a message.
func (p *searchPage) location() string {
	if p.Text == "" || len(p.Topics)+len(p.Groups)+len(p.Brokers) > 0 {
		return ""
	}
	return withQuery(view{}.MessagesURL(), "key", p.Text)
}

// shownNames is the number of names of each kind in the result of a search.
const shownNames = 15

func searchNames(_ context.Context, c *call, in *searchQuery) (*searchPage, error) {
	p := &searchPage{Text: in.Text, Topics: []string{}, Groups: []string{}, Brokers: []string{}}
	if in.Text == "" {
		return p, nil
	}
	exact := strings.TrimSpace(in.Text)
	if _, found := slices.BinarySearch(c.snap.Topics, exact); found { // retry and system topics are found only by their whole names
		p.Topics = append(p.Topics, exact)
	}
	for _, topic := range c.snap.Topics {
		if c.snap.kindOf(topic) == kindNormal && topic != exact && contains(topic, in.Text) && len(p.Topics) < shownNames {
			p.Topics = append(p.Topics, topic)
		}
	}
	for _, group := range c.snap.groupNames() {
		if contains(group, in.Text) && len(p.Groups) < shownNames {
			p.Groups = append(p.Groups, group)
		}
	}
	if c.user.namespace != "" { // a confined user cannot open the page of a broker
		return p, nil
	}
	for i := range c.snap.Nodes {
		if n := &c.snap.Nodes[i].Node; contains(nodeTitle(n)+" "+n.Addr, in.Text) {
			p.Nodes = append(p.Nodes, *n)
			p.Brokers = append(p.Brokers, n.Addr)
		}
	}
	return p, nil
}
