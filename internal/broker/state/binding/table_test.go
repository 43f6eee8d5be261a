// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package binding

import (
	"errors"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual/brokerparts"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

type master struct {
	*brokerparts.Parts
	*Table
	mode namespace.Mode
}

// run starts a master that has the topic "old" from the time before bindings.
func run(t *testing.T, name string, test func(m *master)) {
	brokerparts.Run(t, name, func(p *brokerparts.Parts) {
		p.PutTopic("old", 1, 1)
		p.Send("old", 0, 1)
		m := &master{Parts: p}
		m.Table = New(Deps{State: p.State, Learnt: p.Learnt, Topics: p.Topics, Mode: func() namespace.Mode { return m.mode }})
		p.Topics.SetHooks(topic.Hooks{LogEnd: p.Store.LogEnd, Created: m.Created})
		test(m)
	})
}

func (m *master) serves(named, topic string, want bool) {
	m.Helper()
	if err := m.Claim(named, topic, true); (err == nil) != want || (err != nil && !errors.Is(err, protocol.ErrOtherNamespace)) {
		m.Errorf("%s uses %s: %v, want success = %t", named, topic, err, want)
	}
}

func TestBindings(t *testing.T) {
	t.Parallel()
	run(t, "a new topic refuses a second namespace", func(m *master) {
		m.PutTopic("new", 1, 1)
		m.serves("prod", "new", true)
		m.serves("test", "new", false)
		m.serves("*", "new", false)
		m.serves("prod", "new", true)
		m.Want("for other brokers", m.Of("new"), "[prod]")
		m.Want("mixed", m.Mixed(), "[]")
	})
	run(t, "the send that creates a topic binds it", func(m *master) {
		m.serves("prod", "new", true)
		m.serves("test", "new", false)
		m.PutTopic("new", 1, 1)
		m.serves("test", "new", false)
	})
	run(t, "an earlier send to a missing topic binds nothing", func(m *master) {
		m.serves("test", "new", true)
		time.Sleep(creationTime)
		m.PutTopic("new", 1, 1)
		m.serves("prod", "new", true)
	})
	run(t, "an old topic is reported while it is shared", func(m *master) {
		m.PutTopic("new", 1, 1)
		m.serves("test", "old", true)
		m.Want("with one namespace", m.Mixed(), "[]")
		m.serves("prod", "old", true)
		m.serves("prod", "old", true)
		m.Want("with two", m.Mixed(), "[{old [prod test]}]")
		m.Want("for other brokers", m.Of("old"), "[*]")
		m.mode = namespace.On
		m.Want("with namespaces", m.Mixed(), "[]")
		m.mode = namespace.Off
		time.Sleep(usedFor)
		m.serves("prod", "old", true)
		m.Want("after one has left", m.Mixed(), "[]")
	})
	run(t, "a further broker group follows the others", func(m *master) {
		m.PutTopic("bound", 1, 1)
		m.PutTopic("shared", 1, 1)
		m.Adopt("bound", []string{"prod"})
		m.Adopt("shared", []string{"prod", shared})
		m.serves("test", "bound", false)
		m.serves("test", "shared", true)
		m.serves("prod", "shared", true)
		m.Want("mixed", m.Mixed(), "[{shared [prod test]}]")
	})
	run(t, "all namespaces share the trace topic", func(m *master) {
		m.serves("prod", protocol.TopicTrace, true)
		m.serves("test", protocol.TopicTrace, true)
	})
}
