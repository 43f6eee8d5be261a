// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package datasettings

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
)

type testConfig struct {
	Filter bool   `rmq:"enablePropertyFilter"`
	Levels string `rmq:"messageDelayLevel"`
	Hours  int    `rmq:"fileReservedTime,min=0"`
	Unread int    `rmq:"unreadReservedTime"`
	Checks int    `rmq:"transactionCheckMax"`
	LMQ    bool   `rmq:"enableLmq,restart,fixed"`
	Hold   bool   `rmq:"holdUnreadMessages"`
	Port   int    `rmq:"listenPort"`
	Set    string `rmq:"defaultSettings"`
}

var testDefaults = testConfig{Levels: "1s", Hours: 72, Checks: 15, Set: "safe", Hold: true}

type broker struct {
	*Settings[testConfig]
	t      *testing.T
	deps   Deps[testConfig]
	others []Call
}

func newBroker(t *testing.T, flags string) *broker {
	b, no := &broker{t: t}, func() bool { return false }
	b.deps = Deps[testConfig]{
		Logger: slog.New(slog.DiscardHandler), FS: vfs.OS, Root: t.TempDir(), Defaults: &testDefaults, Leads: no, Mirrors: no,
		Apply: func([]string) error { return nil }, Members: func() ([]Call, error) { return b.others, nil },
	}
	b.start(flags)
	return b
}

func parse(flags string) map[string]string {
	values := map[string]string{}
	for flag := range strings.FieldsSeq(flags) {
		key, value, _ := strings.Cut(flag, "=")
		values[key] = value
	}
	return values
}

func (b *broker) start(flags string) {
	cfg, d := testDefaults, b.deps
	for key, value := range parse(flags) {
		if _, err := config.Set(&cfg, key, value); err != nil {
			b.t.Fatal(err)
		}
		d.Chosen = append(d.Chosen, key)
	}
	d.Config = config.NewLive(cfg)
	b.Settings = Open(d)
}

func (b *broker) serve(_ context.Context, _ time.Duration, req *remoting.Command) (*remoting.Command, error) {
	resp := &remoting.Command{Body: []byte(config.FormatProperties(config.List(b.d.Config.Configured())))}
	b.AddOrigins(req, resp)
	return resp, nil
}

// copies adopts the settings of a master, and opens the broker again if it asks for that.
func (b *broker) copies(master map[string]string) {
	err := b.Adopt(master)
	if errors.Is(err, ErrReopen) {
		b.AwaitReopen(b.t.Context())
		d := b.d
		d.Config, d.Reopened = config.NewLive(*d.Config.Configured()), true
		b.Settings = Open(d)
		err = b.Adopt(master)
	}
	if err != nil {
		b.t.Fatal(err)
	}
}

func (b *broker) has(when, settings string) {
	b.t.Helper()
	for key, want := range parse(settings) {
		if got, _ := config.Get(b.d.Config.Load(), key); got != want {
			b.t.Errorf("%s: %s=%s, want %s", when, key, got, want)
		}
	}
}

func TestAdopt(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		master, own, want string
		differs           bool
	}{
		"not set here":          {master: "enablePropertyFilter=true messageDelayLevel=5s", want: "enablePropertyFilter=true messageDelayLevel=5s"},
		"of the machine":        {master: "listenPort=7", want: "listenPort=0"},
		"own value":             {master: "messageDelayLevel=5s", own: "messageDelayLevel=9s", want: "messageDelayLevel=9s", differs: true},
		"own default":           {master: "fileReservedTime=100", own: "fileReservedTime=72", want: "fileReservedTime=72", differs: true},
		"own value allows more": {master: "fileReservedTime=100", own: "fileReservedTime=1000", want: "fileReservedTime=1000"},
		"longer retention":      {master: "fileReservedTime=100", want: "fileReservedTime=100"},
		"shorter retention":     {master: "fileReservedTime=1", want: "fileReservedTime=72"},
		"index":                 {master: "enableLmq=true", want: "enableLmq=true"},
		"index switched off":    {master: "enableLmq=true", own: "enableLmq=false", want: "enableLmq=true"},
		"invalid here":          {master: "transactionCheckMax=many", want: "transactionCheckMax=15", differs: true},
		"Java during a move":    {master: "transactionCheckMax=1000000020", want: "transactionCheckMax=20"},
	} {
		b := newBroker(t, row.own)
		b.copies(parse(row.master))
		if err := b.Component().Lacks(); (err != nil) != row.differs {
			t.Errorf("%s: the copy lacks: %v", name, err)
		}
		b.has(name, row.want)
		b.deps.Decides = true
		b.start(row.own)
		b.has(name+", as the master after a restart", row.want)
	}
}

func TestChangeByRequestBecomesOwn(t *testing.T) {
	t.Parallel()
	b := newBroker(t, "")
	b.copies(parse("messageDelayLevel=5s"))
	if _, _, err := b.d.Config.Set("messageDelayLevel", "7s"); err != nil {
		t.Fatal(err)
	}
	b.copies(parse("messageDelayLevel=6s"))
	b.has("after a request", "messageDelayLevel=7s")
}

func TestRemovedSetting(t *testing.T) {
	t.Parallel()
	const flags = "enablePropertyFilter=true enableLmq=true"
	a, b := newBroker(t, flags), newBroker(t, flags)
	a.start("")
	a.others = []Call{b.serve}
	a.resetRemoved(t.Context())
	a.has("removed at one of two brokers", flags)
	b.start("")
	a.resetRemoved(t.Context())
	a.has("removed at both", "enablePropertyFilter=false enableLmq=true")

	off := newBroker(t, flags)
	off.start("enableLmq=false")
	off.has("switched off", "enableLmq=false")

	replica := newBroker(t, "")
	replica.copies(parse(flags))
	replica.start("enableLmq=false")
	replica.has("false does not override an inherited index", "enableLmq=true")
	replica.start("enableLmq=true")
	replica.start("enableLmq=false")
	replica.has("switched off after it was set here", "enableLmq=false")

	single := newBroker(t, flags)
	single.deps.Decides = true
	single.start("")
	single.has("removed at a master without controllers", "enablePropertyFilter=false enableLmq=false")

	promoted := newBroker(t, "")
	promoted.copies(parse(flags))
	promoted.resetRemoved(t.Context())
	promoted.has("never set in this group", flags)
}
