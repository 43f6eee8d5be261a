// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package node

// This file scrubs the files of a server that are outside the stores of its brokers.

import (
	"context"
	"path/filepath"
	"slices"
	"time"

	"github.com/goddard-mq/goddard/internal/backup"
	"github.com/goddard-mq/goddard/internal/broker/upkeep/scrub"
	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/observe/events"
	"github.com/goddard-mq/goddard/internal/sleep"
)

// scrubWithoutBroker is the time between two checks of the files in a process that has no broker, and therefore no
// passes of scrubbing.
const scrubWithoutBroker = 7 * 24 * time.Hour

// startScrubbing checks the files once after the start. That repairs the damage which the start has worked around, and
// adds checksums to the files that another program has written.
func (n *node) startScrubbing() {
	n.background("scrubbing", func(ctx context.Context) error {
		n.scrubFiles(ctx)
		for sleep.For(ctx, scrubWithoutBroker) {
			if len(n.local.all()) == 0 {
				n.scrubFiles(ctx)
			}
		}
		return nil
	})
}

// scrubPart returns the files of the server as a part of a broker's pass. If the server has several brokers, the damage
// counts for the broker that finds it first.
func (n *node) scrubPart() scrub.Part {
	return scrub.Part{Name: "files of the server", Check: func(ctx context.Context, p *scrub.Progress) error {
		var bytes int64
		var failed error
		for _, found := range n.scrubFiles(ctx) {
			bytes += found.Bytes
			switch {
			case found.Damage != nil && found.Err == nil:
				p.Repaired()
			case found.Damage != nil:
				p.Unrepaired()
			case found.Err != nil && !found.Outdated:
				failed = found.Err
			}
		}
		if err := p.Checked(ctx, bytes); err != nil {
			return err
		}
		return failed
	}}
}

// scrubFiles verifies and repairs the files, and logs the damage.
func (n *node) scrubFiles(ctx context.Context) []statefile.Finding {
	n.scrubbing.Lock()
	defer n.scrubbing.Unlock()
	findings := []statefile.Finding{n.metadata.Scrub(), n.history.Scrub()}
	if c := n.self.controller.Load(); c != nil {
		findings = append(findings, c.Scrub(ctx))
	}
	if n.nameServer != nil {
		findings = slices.Concat(findings, n.nameServer.Scrub())
	}
	if n.listeners != nil {
		findings = append(findings, n.listeners.Scrub())
	}
	if c := n.console.Load(); c != nil {
		findings = append(findings, c.Scrub())
	}
	if dir := n.cfg.ControllerDir; dir != "" {
		findings = append(findings, backup.ScrubSettings(n.cfg.Env.FS(), filepath.Dir(dir)))
	}
	for _, found := range findings {
		n.logFinding(&found)
	}
	return findings
}

func (n *node) logFinding(found *statefile.Finding) {
	switch {
	case found.Damage != nil && found.Err == nil:
		n.log.Warn("a damaged file of the server was written again; replace the disk if this happens again",
			"file", found.Path, "damage", found.Damage, events.Health.Attr())
	case found.Damage != nil:
		n.log.Error("a damaged file of the server cannot be written again; check the disk, and run "+
			"'goddard cluster scrub'", "file", found.Path, "damage", found.Damage, "err", found.Err, events.Health.Attr())
	case found.Err != nil:
		n.log.Warn("cannot verify a file of the server, or cannot add its checksum", "file", found.Path, "err", found.Err)
	}
}
