// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package datasettings

import (
	"testing"

	"github.com/goddard-mq/goddard/internal/config"
)

const (
	safe     = "defaultSettings=safe enablePropertyFilter=true"
	rocketMQ = "defaultSettings=rocketmq enablePropertyFilter=false"
)

// newSafeBroker returns a broker whose store was created with the safe defaults.
func newSafeBroker(t *testing.T, flags string) *broker {
	b := newBroker(t, "")
	b.deps.Decides = true
	b.deps.Seed = parse("defaultSettings=safe")
	b.start(flags)
	b.deps.Seed = nil
	return b
}

// change changes settings as a request does.
func (b *broker) change(settings string) {
	for key, value := range parse(settings) {
		if _, changed, err := b.d.Config.Set(key, value); err != nil {
			b.t.Fatal(err)
		} else if !changed {
			b.Claim(key)
		}
	}
	b.FollowMarker()
}

func (b *broker) openAgain() {
	d := b.d
	d.Config = config.NewLive(*d.Config.Configured())
	d.Reopened = true
	b.Settings = Open(d)
}

func TestSafeDefaultsOutlastRestarts(t *testing.T) {
	t.Parallel()
	b := newSafeBroker(t, "")
	b.has("new", safe)
	b.openAgain()
	b.has("opened again", safe)
	b.start("enablePropertyFilter=false")
	b.has("with a flag", "defaultSettings=safe enablePropertyFilter=false")
	b.start("")
	b.has("without the flag", safe)
	if got := StoredDefaults(b.d.FS, b.d.Root); got != "safe" {
		t.Errorf("the store has the defaults %s, want safe", got)
	}
	b.change("defaultSettings=rocketmq")
	b.has("gone back", rocketMQ)
	b.start("")
	b.has("gone back and restarted", rocketMQ)
}

func TestGivenValueOutlastsChangeOfMarker(t *testing.T) {
	t.Parallel()
	b := newBroker(t, "")
	b.change("enablePropertyFilter=false")
	b.change("defaultSettings=safe")
	b.has("adopted", "enablePropertyFilter=false")
	b.openAgain()
	b.has("opened again", "enablePropertyFilter=false")

	b = newSafeBroker(t, "enablePropertyFilter=true")
	b.change("defaultSettings=rocketmq")
	b.has("gone back", "enablePropertyFilter=true")
}

func TestReplicaInheritsMarker(t *testing.T) {
	t.Parallel()
	b := newBroker(t, "")
	b.copies(parse(safe))
	b.start("")
	b.has("after a restart", safe)
	b.copies(parse("defaultSettings=safe enablePropertyFilter=false"))
	b.start("")
	b.has("with the master's own value", "defaultSettings=safe enablePropertyFilter=false")

	b = newSafeBroker(t, "")
	b.copies(parse("enablePropertyFilter=false"))
	b.has("with a master that has no marker", rocketMQ)

	b.change("defaultSettings=safe")
	b.copies(parse(rocketMQ))
	b.has("ahead of its master", safe)
}
