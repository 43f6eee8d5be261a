// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package proxy

import (
	"bytes"
	"crypto/md5"
	"fmt"
	"hash/crc32"
	"testing"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
)

func TestChecksumIsOneThatTheClientVerifies(t *testing.T) {
	t.Parallel()
	for b := range 64 {
		body := bytes.Repeat([]byte{byte(b)}, largeBody)
		crc := fmt.Sprintf("%X", crc32.ChecksumIEEE(body))
		for client, knowsCRC := range map[remoting.Language]bool{remoting.LanguageJava: true, remoting.LanguageGo: false} {
			wantType, want := pb.DigestType_MD5, fmt.Sprintf("%X", md5.Sum(body))
			if knowsCRC && len(crc) == 8 {
				wantType, want = pb.DigestType_CRC32, crc
			}
			if kind, got := checksum(body, client); kind != wantType || got != want {
				t.Errorf("body %d for %v: %v %s, want %v %s", b, client, kind, got, wantType, want)
			}
		}
	}
}
