// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package response

import (
	"errors"
	"io"
	"testing"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestCheck(t *testing.T) {
	t.Parallel()
	success := &remoting.Command{Code: protocol.Success}
	if got, err := Check(success, nil); got != success || err != nil {
		t.Errorf("SUCCESS: %v, %v", got, err)
	}
	if got, err := Check(nil, io.EOF); got != nil || !errors.Is(err, io.EOF) {
		t.Errorf("a failed call: %v, %v", got, err)
	}
	got, err := Check(&remoting.Command{Code: protocol.SystemBusy, Remark: "busy"}, nil)
	refusal, ok := errors.AsType[*protocol.Error](err)
	if got != nil || !ok || refusal.Code != protocol.SystemBusy || refusal.Remark != "busy" {
		t.Errorf("a refusal: %v, %v", got, err)
	}
}
