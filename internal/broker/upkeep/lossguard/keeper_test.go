// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package lossguard

import (
	"context"
	"fmt"
	"maps"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/broker/state/learnt"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual/brokerparts"
)

// sharedFact is the one fact that the brokers of a group have.
type sharedFact struct {
	mu    sync.Mutex
	value string
}

// factView is a broker's access to a sharedFact.
type factView struct {
	*sharedFact
	leads bool
}

func (f factView) Get(learnt.Key) (string, bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.value, f.value != ""
}

func (f factView) Set(_ learnt.Key, value string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.leads {
		f.value = value
	}
}

func (f factView) Delete(k learnt.Key) { f.Set(k, "") }

// server starts a Keeper again and again on the same directory, as a broker does.
type server struct {
	*master
	root     string
	fact     factView
	emptyLog bool
	keeper   *Keeper
	stop     func()

	mu                sync.Mutex // guards the fields below
	configured, least Settings
}

var defaults = Settings{RetentionTime: "72", TimeChosen: "false", "fileReservedBytes": "0", "memberExpirySeconds": "86400"}

func (s *server) limitsWith(least Settings) Limits {
	s.mu.Lock()
	defer s.mu.Unlock()
	values := s.configured.raisedTo(least)
	number := func(key string) int64 {
		n, _ := strconv.ParseInt(values[key], 10, 64)
		return n
	}
	l := usual
	l.Expiry = time.Duration(number(RetentionTime)) * time.Hour
	l.Time = l.Expiry
	if values[TimeChosen] == "false" {
		l.Time = forever
		l.HeldPercent = 75
	}
	if bytes := number("fileReservedBytes"); bytes > 0 {
		l.Bytes = bytes
	}
	l.Members = time.Duration(number("memberExpirySeconds")) * time.Second
	return l
}

// configure gives the broker the default settings, except for some pairs KEY=VALUE.
func (s *server) configure(settings ...string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.configured = maps.Clone(defaults)
	given := brokerparts.Pairs(settings...)
	if given[RetentionTime] != "" {
		s.configured[TimeChosen] = "true"
	}
	maps.Copy(s.configured, given)
}

func (s *server) start(settings ...string) {
	if s.stop != nil {
		s.stop()
	}
	s.configure(settings...)
	s.Must(s.Disk.MkdirAll(s.root + "/config"))
	keeper := OpenKeeper(KeeperDeps{
		Logger:  s.Logger,
		FS:      s.Disk,
		Root:    s.root,
		Refuses: s.deps.Refuses,
		Configured: func() Settings {
			s.mu.Lock()
			defer s.mu.Unlock()
			return maps.Clone(s.configured)
		},
		Enforce: func(least Settings) {
			s.mu.Lock()
			defer s.mu.Unlock()
			s.least = least
		},
		LimitsWith: s.limitsWith,
	}, nil)
	s.keeper = keeper
	c := keeper.Component(s.fact)
	if s.fact.leads {
		s.Must(c.Lead())
	}
	keeper.Begin(New(s.deps), s.emptyLog)
	ctx, cancel := context.WithCancel(s.Context())
	s.Go(func(context.Context) error { return keeper.Run(ctx) })
	s.Must(c.CaughtUp(ctx, state.Master(nil)))
	s.stop = func() {
		cancel()
		s.Pass(0)
	}
	s.Pass(0)
}

// want checks which old values are in force, and the command that is reported.
func (s *server) want(old, command string) {
	s.Helper()
	s.mu.Lock()
	kept := s.least.above(s.configured)
	s.mu.Unlock()
	s.Want("the old values", strings.TrimSuffix(strings.TrimPrefix(fmt.Sprint(kept), "map["), "]"), old)
	reported := ""
	if k := s.keeper.Kept(); k != nil {
		reported = k.Command
	}
	s.Want("the command", reported, command)
}

func runServer(t *testing.T, situation string, test func(s *server)) {
	run(t, situation, func(m *master) {
		m.deps.UnreadOfExpired = func(string, time.Duration) int64 { return 0 }
		s := &server{master: m, root: "/first", fact: factView{new(sharedFact), true}}
		s.start()
		test(s)
	})
}

const (
	twoHours    = "fileReservedTime=2"
	setTwoHours = "config set " + twoHours
	defaultTime = "fileReservedTime:72 timeChosen:false"
)

func TestLimitsThatAStartFinds(t *testing.T) {
	t.Parallel()
	saved := func(content string) func(*server) {
		return func(s *server) {
			s.stop()
			s.root = "/second"
			s.Must(s.Disk.MkdirAll(s.root + "/config"))
			s.Must(vfs.WriteFile(s.Disk, s.root+"/config/limits.json", []byte(content)))
		}
	}
	fullDisk := func(s *server) {
		s.start("fileReservedTime=720")
		s.Disk.Fill(100<<30, 80)
		s.Pass(2 * time.Second)
	}
	shortDefault := []string{twoHours, TimeChosen + "=false"}
	for situation, row := range map[string]struct {
		arrange      func(*server)
		settings     []string
		old, command string
	}{
		"the same limits":                    {},
		"a time that removes nothing":        {settings: []string{"fileReservedTime=48"}},
		"a time that removes unread ones":    {settings: []string{twoHours}, old: defaultTime, command: setTwoHours},
		"a size that removes unread ones":    {settings: []string{"fileReservedBytes=1"}, old: "fileReservedBytes:0", command: "config set fileReservedBytes=1"},
		"only one of two limits removes any": {settings: []string{twoHours, "fileReservedBytes=1000000000"}, old: defaultTime, command: setTwoHours},
		"a limit below its floor": {
			settings: []string{"memberExpirySeconds=1"}, old: "memberExpirySeconds:86400", command: "config set memberExpirySeconds=1",
		},
		"the default time is chosen": {
			arrange:  func(s *server) { s.start(shortDefault...) },
			settings: []string{twoHours}, old: "timeChosen:false", command: setTwoHours,
		},
		"the file is forgotten": {arrange: func(s *server) { s.start("fileReservedTime=720") }, settings: shortDefault},
		"the file is forgotten on a full disk": {
			arrange: fullDisk, settings: shortDefault, old: "fileReservedTime:720", command: "config unset fileReservedTime",
		},
		"the log is empty":             {arrange: func(s *server) { s.emptyLog = true }, settings: []string{twoHours}},
		"the guard is off":             {arrange: func(s *server) { s.stop(); s.refuses = false }, settings: []string{twoHours}},
		"the saved limits are damaged": {arrange: saved(`{"settings":`), settings: []string{twoHours}},
		"the previous release has saved them": {
			arrange:  saved(`{"hours":336,"bytes":9223372036854775807,"diskPercent":100,"heldPercent":75}`),
			settings: []string{twoHours}, old: "timeChosen:false", command: setTwoHours,
		},
	} {
		runServer(t, situation, func(s *server) {
			if row.arrange != nil {
				row.arrange(s)
			}
			for range 2 {
				s.start(row.settings...)
				s.Pass(11 * time.Minute)
				s.want(row.old, row.command)
			}
		})
	}
}

func TestHowAKeptLimitEnds(t *testing.T) {
	t.Parallel()
	for situation, end := range map[string]func(*server){
		"it is forced":            func(s *server) { s.keeper.Accept([]string{RetentionTime}) },
		"the messages are read":   func(s *server) { s.Commit("orders", "billing", 5, 4) },
		"the setting is restored": func(s *server) { s.configure() },
	} {
		runServer(t, situation, func(s *server) {
			s.start(twoHours)
			s.keeper.Accept([]string{"fileReservedBytes", "listenPort"})
			s.Pass(time.Second)
			s.want(defaultTime, setTwoHours)
			s.Want("the settings", s.keeper.Kept().Settings, "fileReservedTime=2")
			end(s)
			s.Pass(assessInterval + followInterval)
			s.want("", "")
			fact, _ := s.fact.Get(keptFact)
			s.Want("the fact", fact, "")
		})
	}
}

func TestKeptLimitsAtOtherBrokers(t *testing.T) {
	t.Parallel()
	newReplica := func(s *server) *server {
		s.start(twoHours)
		replica := &server{master: s.master, root: "/replica", fact: factView{s.fact.sharedFact, false}, emptyLog: true}
		replica.start(twoHours)
		replica.want(defaultTime, "")
		return replica
	}
	runServer(t, "a new replica follows the master", func(s *server) {
		replica := newReplica(s)
		s.keeper.Accept([]string{RetentionTime})
		s.Pass(2 * followInterval)
		replica.want("", "")
	})
	runServer(t, "a new replica becomes the master", func(s *server) {
		replica := newReplica(s)
		s.stop()
		replica.fact.leads, replica.emptyLog = true, false
		replica.start(twoHours)
		replica.want(defaultTime, setTwoHours)
	})
}

func TestLimitThatFallsWithoutARequest(t *testing.T) {
	t.Parallel()
	runServer(t, "the broker runs", func(s *server) {
		s.configure(twoHours)
		s.keeper.Changed()
		s.Pass(time.Second)
		s.want(defaultTime, setTwoHours)
	})
}

func TestStartBelowAFloorWarns(t *testing.T) {
	t.Parallel()
	runServer(t, "a new broker", func(s *server) {
		s.emptyLog = true
		s.start("memberExpirySeconds=1")
		s.WantLog("a member expiry of 1s is below the safe minimum")
	})
}
