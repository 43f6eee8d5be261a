// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package dataformat

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/disk/statefile"
)

// Without controllers, nobody has a list of the members that do not run. An older peer that has disconnected therefore counts as a member
// until a current one connects from its host, or until it has been away for forgetAfter while this broker ran.
const forgetAfter = 10 * time.Minute

const (
	// anyHost stands for the peers of a directory that was last used by a binary which did not record them.
	anyHost = "*"
	// maxHosts limits the hosts that are remembered.
	maxHosts = 100
)

// peers has the connected peers, and the hosts of those that do not understand a format. The hosts are also in a file, one in each line,
// so that a master that restarts does not raise the format before its slaves have connected again.
type peers struct {
	o         *Options
	format    int
	connected []*Member
	lastSeen  map[string]time.Time // by host; nil: they are not remembered
	saved     []byte               // content of the file; nil: there is none
}

// peersPath returns the file with the hosts that do not understand a format. Each format has its own file, because a binary does not
// record the peers that are as new as itself.
func peersPath(root string, format int) string {
	if format == Base+1 {
		return filepath.Join(root, "olderPeers")
	}
	return filepath.Join(root, fmt.Sprintf("olderPeers.%d", format))
}

// PeerFiles returns the names of the files in a store that list older peers. A store can have one for each number.
func PeerFiles() []string {
	var names []string
	for format := Base + 1; format <= Current; format++ {
		names = append(names, peersPath("", format))
	}
	return names
}

func (p *peers) path() string { return peersPath(p.o.Root, p.format) }

func openPeers(o *Options, format int) *peers {
	p := &peers{o: o, format: format}
	if o.Complete {
		return p
	}
	_, err := statefile.Peek(o.FS, p.path(), func(b []byte) error { p.saved = b; return nil })
	hosts := strings.Fields(string(p.saved))
	// Above Reversible, unknown peers have had the time until the upgrade is finished.
	if err != nil && format <= Reversible && (o.HadPeers || !errors.Is(err, fs.ErrNotExist)) {
		hosts = []string{anyHost}
	}
	p.lastSeen = map[string]time.Time{}
	for _, host := range hosts[:min(len(hosts), maxHosts)] {
		p.lastSeen[host] = o.Now()
	}
	return p
}

func (p *peers) add(m *Member) {
	p.connected = append(p.connected, m)
	p.forget(hostOf(m.Addr))
}

// forget removes a host, unless an older peer is connected from it.
func (p *peers) forget(host string) {
	if p.lastSeen == nil {
		return
	}
	delete(p.lastSeen, anyHost)
	delete(p.lastSeen, host)
	for _, other := range p.connected {
		p.remember(other)
	}
	p.save()
}

func (p *peers) remove(m *Member) {
	p.connected = slices.DeleteFunc(p.connected, func(other *Member) bool { return other == m })
	p.remember(m)
}

func (p *peers) remember(m *Member) {
	if p.lastSeen == nil || m.Format >= p.format {
		return
	}
	if _, known := p.lastSeen[hostOf(m.Addr)]; known || len(p.lastSeen) < maxHosts {
		p.lastSeen[hostOf(m.Addr)] = p.o.Now()
	}
}

// save writes the hosts if they have changed. A failure must not stop replication.
func (p *peers) save() {
	content := []byte(strings.Join(slices.Sorted(maps.Keys(p.lastSeen)), "\n") + "\n")
	if bytes.Equal(content, p.saved) {
		return
	}
	if err := statefile.Write(p.o.FS, p.path(), content); err != nil {
		p.o.Logger.Warn("cannot save which brokers of the group have an older version", "err", err)
		return
	}
	p.saved = content
}

// older returns what an operator has to do about the peers that may not understand the format.
func (p *peers) older() (steps []string) {
	for _, m := range p.connected {
		if m.Format < p.format {
			steps = append(steps, fmt.Sprintf("upgrade the broker on %s (format %d)", hostOf(m.Addr), m.Format))
		}
	}
	if len(steps) > 0 {
		return steps
	}
	for host, seen := range p.lastSeen {
		left := forgetAfter - p.o.Now().Sub(seen)
		switch {
		case left <= 0:
		case host == anyHost:
			steps = append(steps, fmt.Sprintf("start the other brokers of the group with this version, or wait %s if there are none any more", left.Round(time.Second)))
		default:
			steps = append(steps, fmt.Sprintf("upgrade and start the broker on %s, or wait %s if it has left for good", host, left.Round(time.Second)))
		}
	}
	return steps
}

func hostOf(addr string) string {
	if host, _, err := net.SplitHostPort(addr); err == nil {
		return host
	}
	return addr
}
