// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clustercmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/clusteradmin"
	"github.com/goddard-mq/goddard/internal/admin/findings"
	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cli/render"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/text/textvalue"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// nodeLine is the JSON form of a broker's state.
type nodeLine struct {
	Cluster  string        `json:"cluster"`
	Broker   string        `json:"broker"`
	ID       int64         `json:"id"`
	Addr     string        `json:"addr"`
	Version  string        `json:"version,omitempty"`        // of RocketMQ, as which the broker answers
	Goddard  string        `json:"goddardVersion,omitempty"` // "": it is a RocketMQ broker
	In       float64       `json:"inPerSecond"`
	Out      float64       `json:"outPerSecond"`
	DiskUsed float64       `json:"diskUsed"` // 0 to 1
	LogBytes int64         `json:"logBytes"`
	Behind   int64         `json:"behindBytes"`      // of a slave
	Oldest   render.Moment `json:"oldest,omitzero"`  // message
	InSync   *bool         `json:"inSync,omitempty"` // nil: there are no controllers, or no leader
	Started  render.Moment `json:"startedAt,omitzero"`
	NoAnswer bool          `json:"noAnswer,omitempty"` // the broker is registered, but did not report its state
	Refused  bool          `json:"refused,omitempty"`  // because the caller has no right to read it
	OtherKey bool          `json:"otherKey,omitempty"` // its server has another cluster key
	// BehindUnknown is true for a slave if it or its master has not reported its state. Behind is then 0.
	BehindUnknown bool `json:"behindUnknown,omitempty"`
	// Format is the highest data format that the broker understands, and StoredFormat that of its directory. LowestFormat is the lowest
	// Format of all listed brokers. They are 0 if they are unknown.
	Format       int `json:"dataFormat,omitempty"`
	StoredFormat int `json:"storedDataFormat,omitempty"`
	LowestFormat int `json:"lowestDataFormat,omitempty"`
	// FinishedFormat is the highest data format that the broker may write. It is below Format until the upgrade is finished.
	FinishedFormat int `json:"finishedDataFormat,omitempty"`
	// Compression is nil if the broker does not report what it saves.
	Compression *clusteradmin.Savings `json:"compression,omitempty"`
	// Access is the mode of access control: on, log or off.
	Access string `json:"accessControl,omitempty"`
	// Impaired is set if the server of the broker runs, but works much worse than the others.
	Impaired *protocol.Impairment `json:"impaired,omitempty"`
}

func newClusterDescribe() *cobra.Command {
	var f command.ClusterFlags
	var watch command.Watching
	cmd := &cobra.Command{
		Use:   "describe",
		Short: "Show all brokers with their load, disk usage and replication lag",
		Long: `Show all brokers with their load, disk usage and replication lag.

The exit code is 1 if a broker cannot be asked, or for these findings of 'goddard status', however
young they are: no_majority, no_leader, no_master, sends_refused and topic_refused. Without
controllers, a group of which no broker runs is only named.`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			f.ErrOut = nil // the headline says it all
			a, done, err := f.Open()
			if err != nil {
				return err
			}
			defer done()
			return watch.Run(cmd, func() error { return describeCluster(cmd, a, &f) })
		},
	}
	f.AddTo(cmd)
	watch.AddTo(cmd)
	return cmd
}

// describeCluster prints the brokers once.
func describeCluster(cmd *cobra.Command, a *admin.Conn, f *command.ClusterFlags) error {
	ctx, cancel := context.WithCancel(cmd.Context())
	var asking sync.WaitGroup
	defer asking.Wait()
	defer cancel()
	var facts findings.Facts
	var controllers string
	// All are asked at the same time as the brokers, so that a server that does not respond costs one timeout.
	asking.Go(func() { facts.State, _ = clusteradmin.State(ctx, a) })
	if f.Output.Value != "json" {
		asking.Go(func() { facts.NameServers, _ = clusteradmin.NameServerStates(ctx, a) })
		asking.Go(func() { controllers = controllersLine(ctx, a) })
	}
	var err error
	facts.Nodes, err = clusteradmin.ExtendedNodeInfos(ctx, a, f.Target)
	if facts.Nodes == nil {
		asking.Wait()
		return judgeCluster(facts, f.Target, f.Explain(err)).err
	}
	inSync, syncErr := addReplicas(ctx, a, f.Target, &facts)
	asking.Wait()
	if inSync != nil && noteRedirect(cmd, a) { // These controllers do not know the listed brokers.
		inSync = nil
	}
	// Releases exit with 0 for such a group, so it is not among the facts.
	if absent := a.Absent(f.Target); len(absent) > 0 && !a.Shared() {
		cmd.PrintErrf("goddard: no broker of %s runs: start it, or retire it with 'goddard broker forget'\n", strings.Join(absent, ", "))
	}
	v := judgeCluster(facts, f.Target, f.Connection.Explain(errors.Join(err, syncErr)))
	head := v.headline + nameServersLine(facts.NameServers) + v.lines("Name clash:", findings.NameClash) + controllers
	if f.Output.Value != "json" {
		head += upgradeLines(ctx, a, facts.Nodes)
	}
	head += v.lines("Health:", findings.ServerImpaired) + v.lines("Network:", findings.LinkBroken)
	head += v.lines("Access:", findings.Unprotected)
	return errors.Join(printNodes(cmd, f.Output.Value, head, &facts, inSync), v.err)
}

// nameServersLine returns the line about the name servers, or "" if they are not known.
func nameServersLine(states []clusteradmin.NameServerState) string {
	if len(states) == 0 {
		return ""
	}
	texts := make([]string, len(states))
	for i, s := range states {
		switch texts[i] = s.Addr; {
		case !s.Responds:
			texts[i] += " (does not respond)"
		case s.Outdated:
			texts[i] += " (routes may be outdated)"
		}
	}
	slices.Sort(texts)
	return "Name servers: " + strings.Join(texts, ", ") + "\n"
}

// controllersLine returns the line about the controllers, or "" if there are none or they are not known.
func controllersLine(ctx context.Context, a *admin.Conn) string {
	c, err := clusteradmin.ReadControllers(ctx, a)
	if err != nil {
		return ""
	}
	responding := clusteradmin.Responding(ctx, a, c)
	others := slices.DeleteFunc(slices.Clone(c.Addrs), func(addr string) bool { return !responding[addr] })
	if !responding[c.LeaderAddr] && len(others) > 0 { // they may have elected another leader meanwhile
		if next, err := clusteradmin.ReadControllers(ctx, a, others...); err == nil {
			c = next
		}
	}
	return "Controllers:  " + controllersText(c, responding) + "\n"
}

// controllersText lists the controllers and the state of each.
func controllersText(c *clusteradmin.Controllers, responding map[string]bool) string {
	addrs := slices.Clone(c.Addrs)
	for i, addr := range addrs {
		switch {
		case !responding[addr]:
			addrs[i] += " (does not respond)"
		case addr == c.LeaderAddr:
			addrs[i] += " (leader)"
		}
	}
	slices.Sort(addrs)
	text := strings.Join(addrs, ", ")
	if !responding[c.LeaderAddr] {
		text += ": no leader, so no master can be elected"
	}
	return text
}

// addReplicas adds to the facts the groups without a master, and the brokers that do not run, but belong to a group with a controller.
// It returns by address whether brokers are in sync; nil if there are no controllers, or if this is not known.
func addReplicas(ctx context.Context, a *admin.Conn, target admin.Target, facts *findings.Facts) (map[string]bool, error) {
	var names []string
	var nodes []admin.Node
	clusters, addrs := map[string]string{}, map[string]bool{}
	for _, n := range facts.Nodes {
		if !slices.Contains(names, n.Name) {
			names = append(names, n.Name)
		}
		nodes = append(nodes, n.Node)
		clusters[n.Name], addrs[n.Addr] = n.Cluster, true
	}
	groups, err := clusteradmin.SyncStates(ctx, a, names)
	if errors.Is(err, clusteradmin.ErrNoController) {
		for _, n := range clusteradmin.WithoutMaster(nodes) {
			if n.Addr != target.Broker {
				facts.Masterless = append(facts.Masterless, n.Name)
			}
		}
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	facts.Elected = true
	inSync := map[string]bool{}
	for _, name := range slices.Sorted(maps.Keys(groups)) {
		g := groups[name]
		for _, r := range g.InSync {
			// A server that has lost its disk has a new id at the same address.
			replaced := slices.ContainsFunc(g.NotInSync, func(o protocol.ReplicaState) bool { return o.Alive && o.BrokerAddr == r.BrokerAddr })
			if !replaced {
				inSync[r.BrokerAddr] = true
			}
		}
		if clusteradmin.RunningMaster(&g) == nil {
			facts.Masterless = append(facts.Masterless, name)
		}
		for _, r := range slices.Concat(g.InSync, g.NotInSync) {
			if r.Alive || addrs[r.BrokerAddr] {
				continue
			}
			n := admin.Node{Cluster: clusters[name], Name: name, Addr: r.BrokerAddr, ID: r.BrokerID}
			if g.MasterID != nil && *g.MasterID == r.BrokerID {
				n.ID = protocol.MasterID
			}
			facts.Nodes = append(facts.Nodes, clusteradmin.NodeInfo{Node: n})
		}
	}
	slices.SortStableFunc(facts.Nodes, func(a, b clusteradmin.NodeInfo) int {
		return cmp.Or(strings.Compare(a.Cluster, b.Cluster), strings.Compare(a.Name, b.Name), cmp.Compare(a.ID, b.ID))
	})
	return inSync, nil
}

func nodeLineOf(n *clusteradmin.NodeInfo, masters map[string]*clusteradmin.NodeInfo) nodeLine {
	line := nodeLine{Cluster: n.Cluster, Broker: n.Name, ID: n.ID, Addr: n.Addr, NoAnswer: n.Table == nil, Refused: n.Refused}
	line.BehindUnknown = n.ID != protocol.MasterID
	if n.Table == nil {
		return line
	}
	line.Version, line.Goddard, line.In, line.Out = n.Table["brokerVersionDesc"], n.Table[protocol.GoddardVersionKey], n.Rate("putTps"), n.Rate("getTransferredTps")
	line.DiskUsed, line.Oldest, line.Started = n.Number("commitLogDiskRatio"), render.Moment(n.Number("earliestMessageTimeStamp")), render.Moment(n.Number("bootTimestamp"))
	line.Format, line.StoredFormat = formatsOf(n)
	line.FinishedFormat = int(n.Number(protocol.FinishedFormatKey))
	line.Compression = n.Savings()
	line.Access = n.Table[protocol.AccessControlKey]
	line.LogBytes = int64(n.Number("commitLogMaxOffset") - n.Number("commitLogMinOffset"))
	if m := masters[n.Name]; n.ID != protocol.MasterID && m != nil && m.Table != nil {
		line.Behind = max(int64(m.Number("commitLogMaxOffset")-n.Number("commitLogMaxOffset")), 0)
		line.BehindUnknown = false
	}
	return line
}

// formatsOf returns the highest data format that a broker understands, and that of its directory; 0 if it does not respond.
func formatsOf(n *clusteradmin.NodeInfo) (understood, stored int) {
	if n.Table == nil {
		return 0, 0
	}
	return dataformat.Reported(int(n.Number(protocol.FormatKey))), dataformat.Reported(int(n.Number(protocol.StoredFormatKey)))
}

// formatsLine returns the lowest data format that the brokers understand, or 0 if one of them does not respond, and the line about it.
// A single broker has no line.
func formatsLine(infos []clusteradmin.NodeInfo) (lowest int, line string) {
	if len(infos) == 0 {
		return 0, ""
	}
	byFormat, inUse := map[int][]string{}, 0
	for i := range infos {
		understood, stored := formatsOf(&infos[i])
		byFormat[understood], inUse = append(byFormat[understood], infos[i].Addr), max(inUse, stored)
	}
	formats := slices.Sorted(maps.Keys(byFormat))
	switch lowest = formats[0]; {
	case inUse == 0, len(infos) == 1:
		return lowest, ""
	case len(formats) == 1:
		line = fmt.Sprintf("all brokers understand %d", lowest)
	case lowest == 0:
		line = "unknown for " + strings.Join(byFormat[0], ", ")
	default:
		line = fmt.Sprintf("only %d is understood by %s", lowest, strings.Join(byFormat[lowest], ", "))
	}
	return lowest, fmt.Sprintf("Data format:  %d in use; %s\n", inUse, line)
}

// savingsLine returns the line about what compression saves at the brokers that report it, or "" if nothing is compressed.
func savingsLine(infos []clusteradmin.NodeInfo) string {
	var sum clusteradmin.Savings
	for i := range infos {
		if s := infos[i].Savings(); s != nil {
			sum.PlainBytes += s.PlainBytes
			sum.SavedBytes += s.SavedBytes
			sum.LogFiles += s.LogFiles
		}
	}
	if sum.SavedBytes == 0 && sum.LogFiles == 0 {
		return ""
	}
	line := fmt.Sprintf("Compression:  saves %s of %s (%.0f%%)", textvalue.FormatBytes(sum.SavedBytes), textvalue.FormatBytes(sum.PlainBytes), 100*sum.Ratio())
	if sum.LogFiles == 0 {
		return line + ", all in segments\n"
	}
	return line + "; " + render.Counted(sum.LogFiles, "compressed log file") + "\n"
}

func printNodes(cmd *cobra.Command, format, head string, facts *findings.Facts, inSync map[string]bool) error {
	infos := facts.Nodes
	var otherKey map[string]bool
	if facts.State != nil {
		otherKey = facts.State.WithOtherKey()
	}
	impairmentAt := map[string]*protocol.Impairment{} // by address of the broker
	for _, i := range facts.State.Impairments() {
		for _, addr := range i.Brokers {
			impairmentAt[addr] = &i
		}
	}
	masters := map[string]*clusteradmin.NodeInfo{}
	for i := range infos {
		if infos[i].ID == protocol.MasterID {
			masters[infos[i].Name] = &infos[i]
		}
	}
	now := time.Now()
	lowest, formats := formatsLine(infos)
	rows := render.Table{Head: []string{"CLUSTER", "BROKER", "ROLE", "ADDRESS", "VERSION", "IN/S", "OUT/S", "DISK", "LOG", "OLDEST MESSAGE", "BEHIND", "UP"}}
	for i := range infos {
		line := nodeLineOf(&infos[i], masters)
		line.LowestFormat, line.Impaired, line.OtherKey = lowest, impairmentAt[line.Addr], otherKey[line.Addr]
		if inSync != nil {
			line.InSync = new(inSync[line.Addr])
		}
		if format == "json" {
			if err := render.PrintJSON(cmd.OutOrStdout(), line); err != nil {
				return err
			}
			continue
		}
		role, behind := "master", "-"
		if line.ID != protocol.MasterID {
			role, behind = "slave "+strconv.FormatInt(line.ID, 10), textvalue.FormatBytes(line.Behind)
		}
		if line.BehindUnknown {
			behind = "unknown"
		}
		if line.InSync != nil && !*line.InSync {
			behind += ", not in sync"
		}
		if line.NoAnswer {
			cause := "does not respond"
			if line.Refused {
				cause = "no permission"
			} else if line.OtherKey {
				cause = "another cluster key"
			}
			rows.Add(line.Cluster, line.Broker, role, line.Addr, cause, "-", "-", "-", "-", "-", "-", "-")
			continue
		}
		version := cmp.Or(line.Version, "-")
		if line.Goddard != "" {
			version = "Goddard " + line.Goddard
		}
		rows.Add(line.Cluster, line.Broker, role, line.Addr, version, fmt.Sprintf("%.1f", line.In), fmt.Sprintf("%.1f", line.Out),
			fmt.Sprintf("%.0f%%", 100*line.DiskUsed), textvalue.FormatBytes(line.LogBytes), line.Oldest.String(), behind, strings.TrimSuffix(line.Started.Ago(now), " ago"))
	}
	if format == "json" {
		return nil
	}
	if _, err := render.Fprintln(cmd.OutOrStdout(), render.Lines(head+formats+savingsLine(infos))); err != nil {
		return err
	}
	return rows.Print(cmd.OutOrStdout())
}
