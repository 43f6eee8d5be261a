// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package namespace

import (
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/wire/message"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestFullAndShort(t *testing.T) {
	t.Parallel()
	for short, full := range map[string]string{
		"orders":              "test%orders",
		"prod%orders":         "test%prod%orders",
		"tester%orders":       "test%tester%orders",
		"%odd":                "test%%odd",
		"%RETRY%billing":      "%RETRY%test%billing",
		"%RETRY%prod%billing": "%RETRY%test%prod%billing",
		"%RETRY%billing+jobs": "%RETRY%test%billing+test%jobs",
		"%DLQ%billing":        "%DLQ%test%billing",
		"%LMQ%inbox":          "%LMQ%test%inbox",
		"%LMQ%$chats$alice":   "%LMQ%$test%chats$alice",
		"%RETRY%%LMQ%reader":  "%RETRY%%LMQ%test%reader",
		"RMQ_SYS_TRACE_TOPIC": "test%RMQ_SYS_TRACE_TOPIC",
		"rmq_sys_wheel_timer": "test%rmq_sys_wheel_timer",
	} {
		if got := Full("test", short); got != full {
			t.Errorf("Full(%q) = %q, want %q", short, got, full)
		}
		if got := Full("test", full); got != full {
			t.Errorf("Full(%q) = %q, want it unchanged", full, got)
		}
		if got := Short("test", full); got != short {
			t.Errorf("Short(%q) = %q, want %q", full, got, short)
		}
		if Contains("test", short) || !Contains("test", full) || Contains("prod", full) {
			t.Errorf("%q and %q are in the wrong namespaces", short, full)
		}
		if Short("prod", full) != full || Full("", short) != short || Short("", full) != full {
			t.Errorf("another namespace, or none, changes %q or %q", short, full)
		}
	}
}

func TestRetryTopicOfPopConsumer(t *testing.T) {
	t.Parallel()
	const full = "%RETRY%test%a_b_test%c_d"
	for group, name := range map[string]string{"a_b": "%RETRY%a_b_c_d", "test%a_b": full} {
		if got := fullTopicOfGroup("test", group, name); got != full {
			t.Errorf("group %s names %s: got %q, want %q", group, name, got, full)
		}
	}
	short := Short("test", full)
	for _, group := range []string{"", "a_b", "other"} {
		if got := fullTopicOfGroup("test", group, short); got != full {
			t.Errorf("group %q names %s: got %q, want %q", group, short, got, full)
		}
	}
}

// A client can use each name from a list in its next request.
func TestShortNamesTranslateBack(t *testing.T) {
	t.Parallel()
	for full, want := range map[string]string{
		"%RETRY%test%billing_test%orders": "%RETRY%billing_test%orders",
		"%RETRY%test%billing_orders":      "%RETRY%billing_orders",
		"%RETRY%test%billing+orders":      "%RETRY%test%billing+orders",
		"test%test%orders":                "test%test%orders",
		"test%%DLQ%billing":               "test%%DLQ%billing",
	} {
		if short := Short("test", full); short != want || Full("test", short) != full {
			t.Errorf("Short(%q) = %q, want %q; it means %q", full, short, want, Full("test", short))
		}
	}
}

func TestPopRetryBelongsToTheNamespaceOfItsTopic(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ topic, originGroup, own, other string }{
		{"%RETRY%audit_test%orders", "audit", "test", "audit_test"},
		{"%RETRY%audit+test%orders", "audit", "test", "audit"},
		{"%RETRY%audit_test%orders", "", "audit_test", "test"}, // the retry of a pull consumer
		{"%RETRY%test%billing_test%orders", "test%billing", "test", "billing_test"},
		{"%DLQ%test%billing", "test%billing", "test", "prod"},
	} {
		properties := message.AppendProperty(nil, message.PropOriginGroup, c.originGroup)
		r := &message.Record{Topic: []byte(c.topic), Properties: properties}
		if !Holds(c.own, r) || Holds(c.other, r) {
			t.Errorf("%+v: the message is in the wrong namespace", c)
		}
	}
}

func TestCheck(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"test", "MQ_INST_1|a-b", strings.Repeat("n", MaxLength)} {
		if err := Check(name); err != nil {
			t.Error(err)
		}
	}
	invalid := []string{"", "a%b", "%RETRY", "a b", "a+b", "测试", "rmq_sys_a", "CID_RMQ_SYS_", strings.Repeat("n", MaxLength+1)}
	for _, name := range invalid {
		if err := Check(name); protocol.CodeOf(err) != protocol.InvalidParameter {
			t.Errorf("Check(%q) = %v", name, err)
		}
	}
}

func TestHolds(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		topic, realTopic string
		want             bool
	}{
		{"test%orders", "", true},
		{"%DLQ%test%billing", "", true},
		{protocol.TopicTransHalf, "test%orders", true},
		{protocol.TopicWheelTimer, "prod%orders", false},
		{protocol.TopicSchedule, "", false},
		{"prod%orders", "test%orders", false},
		{"orders", "", false},
	} {
		r := message.Record{Topic: []byte(c.topic), Properties: message.AppendProperty(nil, message.PropRealTopic, c.realTopic)}
		if got := Holds("test", &r); got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}

// No name that a client writes leads out of its namespace.
func FuzzFull(f *testing.F) {
	for _, name := range []string{"orders", "%RETRY%g_t", "%RETRY%+", "%DLQ%%RETRY%", "%LMQ%$", "%", "%RETRY%g+%RETRY%g"} {
		f.Add("g", name)
	}
	f.Fuzz(func(t *testing.T, group, name string) {
		full := fullTopicOfGroup("test", group, name)
		if name != "" && (OfName(full) != "test" || protocol.IsSystemName(full)) {
			t.Errorf("group %q names %q: got %q", group, name, full)
		}
	})
}
