// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package compact

import (
	"context"
	"errors"
	"strconv"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// forgetfulMaster does not compact, and retention has removed its first messages.
type forgetfulMaster struct{}

func (forgetfulMaster) Call(_ context.Context, _ time.Duration, req *remoting.Command) (*remoting.Command, error) {
	switch pull, _ := req.Header.(*protocol.PullRequest); {
	case req.Code == protocol.GetMinOffset:
		resp := new(remoting.Command)
		resp.Fields.Add("offset", strconv.Itoa(len(masterHistory)))
		return resp, nil
	case pull == nil:
		return nil, &protocol.Error{Code: protocol.RequestCodeNotSupported}
	case pull.QueueOffset < int64(len(masterHistory)):
		return nil, &protocol.Error{Code: protocol.PullOffsetMoved}
	}
	return nil, &protocol.Error{Code: protocol.PullNotFound}
}

func TestFetchFromAMasterWithoutCompactedMessages(t *testing.T) {
	t.Parallel()
	c := open(t, openStore(t), faultfs.NewDisk())
	if must(t, c.Fetch(t.Context(), forgetfulMaster{})); !errors.Is(c.Incomplete(), errNotKept) {
		t.Errorf("the replica lacks: %v", c.Incomplete())
	}
	must(t, c.Fetch(t.Context(), &compactingMaster{java: true, compacted: true}))
	if must(t, c.Incomplete()); check(t, c, masterHistory) != 1 {
		t.Error("the value of the next master is missing")
	}
}
