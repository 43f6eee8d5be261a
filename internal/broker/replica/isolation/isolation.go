// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package isolation makes namespaces a property of the whole cluster, although each broker has its own value of the
// setting enableNamespaces.
//
// A broker that starts with the setting stores it at the controllers, from where all other broker groups get it. A
// broker that still differs from its cluster refuses the clients that name a namespace. So does a broker that a Java
// broker could replace.
package isolation

import (
	"context"
	"log/slog"
	"strings"
	"sync/atomic"
	"time"

	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/observe/faultlog"
	"github.com/goddard-mq/goddard/internal/sleep"
)

// SharedSettings are the settings that the controllers store, see metasync.Settings.
type SharedSettings interface {
	OfCluster(key string) string
	Propose(ctx context.Context, key, value string) error
}

// Deps holds the dependencies of a Policy. Its functions must not block.
type Deps struct {
	Logger *slog.Logger
	Shared SharedSettings
	// Enabled returns this broker's value of the setting.
	Enabled func() bool
	// Reported reports whether the name servers know a broker of this cluster that has the setting.
	Reported func() bool
	// Unfinished reports whether the migration from RocketMQ is known not to be finished.
	Unfinished func() bool
	// Refresh has the results of Reported and Unfinished updated soon.
	Refresh func()
	// MayShare reports whether the broker may turn namespaces on for its cluster now.
	MayShare func() bool
}

// Policy decides how a broker treats the clients that name a namespace.
type Policy struct {
	d         Deps
	refreshed atomic.Pointer[time.Time] // the time of the last call of Deps.Refresh
	refusing  faultlog.Fault
}

const (
	refreshPause = time.Second // the shortest time between two calls of Deps.Refresh
	shareTimeout = 5 * time.Second
	// The pause between two attempts to share the setting grows from minPause to maxPause.
	minPause = 100 * time.Millisecond
	maxPause = 2 * time.Second
)

// New returns a Policy. The caller must call Run.
func New(d Deps) *Policy { return &Policy{d: d} }

// InCluster reports whether this broker or its cluster has namespaces on. It does not block.
func (p *Policy) InCluster() bool {
	return p.d.Enabled() || p.d.Reported() || strings.EqualFold(p.d.Shared.OfCluster(namespace.Setting), "true")
}

// Mode returns the mode for a request that names a namespace. It does not block.
func (p *Policy) Mode() namespace.Mode {
	switch enabled := p.d.Enabled(); {
	case enabled && p.d.Unfinished():
		return p.refuse(namespace.Early)
	case enabled:
		return namespace.On
	case p.InCluster():
		return p.refuse(namespace.Disputed)
	}
	return namespace.Off
}

// refuse logs why clients are refused, and returns mode. It also has the reason checked again, so that the refusals end
// soon after their cause.
func (p *Policy) refuse(mode namespace.Mode) namespace.Mode {
	last := p.refreshed.Load()
	due := last == nil || time.Since(*last) >= refreshPause
	if due && p.refreshed.CompareAndSwap(last, new(time.Now())) {
		p.refusing.FailedBecause(p.d.Logger, slog.LevelWarn, "refusing clients that name a namespace", mode.Refusal())
		p.d.Refresh()
	}
	return mode
}

// Run turns namespaces on for the cluster if the broker has started with them, for example from a flag or from restored
// data. It returns when the cluster has a value of the setting, or when ctx ends.
func (p *Policy) Run(ctx context.Context) error {
	for pause := minPause; p.d.Enabled(); pause = min(2*pause, maxPause) {
		if p.share(ctx) || !sleep.For(ctx, pause) {
			break
		}
	}
	return nil
}

func (p *Policy) share(ctx context.Context) (done bool) {
	if !p.d.MayShare() {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, shareTimeout)
	defer cancel()
	err := p.d.Shared.Propose(ctx, namespace.Setting, "true")
	if err != nil {
		p.d.Logger.Debug("cannot turn namespaces on for the whole cluster yet", "err", err)
	}
	return err == nil
}
