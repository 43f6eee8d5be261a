// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package controller_test

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/controller"
	"github.com/goddard-mq/goddard/internal/testcluster/testport"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// A server repeats a change while the leader is slow, and after the leader has made it. Each copy in the log would make the leader slower.
func TestRepeatedChangeIsAppendedOnce(t *testing.T) {
	t.Parallel()
	s := &sharing{dir: t.TempDir()}
	startSharing(t, s)
	value := strings.Repeat("xy", 100)
	body, err := json.Marshal(&controller.ChangeMetadata{ID: 7, Ops: []metadata.Op{metadata.Put("user", "ann", value).If(0)}})
	if err != nil {
		t.Fatal(err)
	}
	conns := remoting.NewClient(nil, testport.Dialer(t), remoting.DefaultConfig())
	defer conns.Close()
	for range 2 {
		var sending sync.WaitGroup
		for range 5 {
			sending.Go(func() {
				resp, err := conns.Call(t.Context(), s.addr, &remoting.Command{Code: protocol.ControllerChangeMetadata, Body: body})
				if err != nil || resp.Code != protocol.Success || resp.Fields.Text("refusal") != "" {
					t.Errorf("response %+v, %v", resp, err)
				}
			})
		}
		sending.Wait()
	}
	s.stop()
	files, _ := filepath.Glob(filepath.Join(s.dir, "controller", "*"))
	copies := 0
	for _, path := range files {
		content, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		copies += bytes.Count(content, []byte(value))
	}
	if copies != 1 {
		t.Errorf("the files %v have the change %d times, want once", files, copies)
	}
}
