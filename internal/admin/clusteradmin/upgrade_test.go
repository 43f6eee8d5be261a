// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clusteradmin

import (
	"fmt"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestOlderBrokers(t *testing.T) {
	t.Parallel()
	for formats, want := range map[string]string{
		"5,5,5": "",
		"6,6,":  "",
		"5,5,6": "upgrade mq1 (format 5); upgrade mq2 (format 5)",
		"6,6,5": "upgrade mq3 (format 5)",
	} {
		var infos []NodeInfo
		for i, format := range strings.Split(formats, ",") {
			n := NodeInfo{Table: map[string]string{protocol.FormatKey: format}}
			n.Addr = fmt.Sprint("mq", i+1)
			infos = append(infos, n)
		}
		if got := olderBrokers(infos).String(); got != want {
			t.Errorf("formats %s: got %q, want %q", formats, got, want)
		}
	}
}
