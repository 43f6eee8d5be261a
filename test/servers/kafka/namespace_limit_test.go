// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package kafka_test

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
)

func TestFullNamespaceRefusesRecords(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s := single(t)
		s.run("topic create media%clips -q 1")
		s.run("namespace limit media --stored-bytes 1kB")
		w := s.dial(0)
		large := batch{producer: -1, records: []kmsg.Record{{Value: make([]byte, 2000)}}}
		wantCode(t, "the first send", w.produce("media%clips", 0, large).ErrorCode, nil)
		time.Sleep(12 * time.Second)
		refused := w.produce("media%clips", 0, large)
		wantCode(t, "a send above the limit", refused.ErrorCode, kerr.PolicyViolation)
		if refused.ErrorMessage == nil || !strings.Contains(*refused.ErrorMessage, "has reached its limit of stored bytes") {
			t.Errorf("the response is %+v", refused)
		}
	})
}
