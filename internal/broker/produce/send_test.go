// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package produce

import (
	"errors"
	"log/slog"
	"path/filepath"
	"testing"

	"github.com/goddard-mq/goddard/internal/broker/table/topic"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestSendFailsOnlyWhileItsTopicRefusesSends(t *testing.T) {
	t.Parallel()
	topics, err := topic.Open(topic.Options{
		Path:    filepath.Join(t.TempDir(), "topics.json"),
		Logger:  slog.New(slog.DiscardHandler),
		Cluster: "C",
		Broker:  "a",
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = topics.Close() })
	err = topics.Swap([]topic.Replacement{{New: protocol.NewTopicConfig("deleted")}, {New: protocol.NewTopicConfig("other")}})
	if err != nil {
		t.Fatal(err)
	}
	sender := New(Deps{Topics: topics, Settings: func() *Settings { return &Settings{} }})
	check := func(name string) error {
		s := newSending(sender, &Request{Topic: []byte(name)})
		defer s.done()
		_, err := sender.check(s)
		return err
	}

	end := topics.RefuseSends([]string{"deleted"})
	err = check("deleted")
	if refusal, ok := errors.AsType[*protocol.Error](err); !ok || refusal.Code != protocol.ServiceNotAvailable {
		t.Errorf("during the refusal: got %v, want SERVICE_NOT_AVAILABLE", err)
	}
	if err := check("other"); err != nil {
		t.Errorf("another topic: %v", err)
	}
	end()
	if err := check("deleted"); err != nil {
		t.Errorf("after the refusal: %v", err)
	}
}
