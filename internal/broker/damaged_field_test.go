// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package broker

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/goddard-mq/goddard/internal/message"
)

// beforeBody is the number of bytes before the body in a record with IPv4 addresses.
const beforeBody = 88

// flipInRecord flips the lowest bit of a byte of the record with a body, in the first log file of a replica. position is relative to the start
// of the record. It returns the file up to this byte as it was before.
func flipInRecord(t *testing.T, r *replica, body string, position int) []byte {
	t.Helper()
	log := firstLogFile(t, r)
	file, err := os.OpenFile(firstLogPath(r), os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	at := bytes.Index(log, []byte(body)) - beforeBody + position
	if _, err := file.WriteAt([]byte{log[at] ^ 1}, int64(at)); err != nil {
		t.Fatal(err)
	}
	return log[:at+1]
}

func firstLogPath(r *replica) string {
	return filepath.Join(r.cfg.Store.Root, "commitlog", fmt.Sprintf("%020d", 0))
}

func firstLogFile(t *testing.T, r *replica) []byte {
	t.Helper()
	b, err := os.ReadFile(firstLogPath(r))
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// A field without a checksum is damaged in one of the last messages of a broker. The followers still join the in-sync set. The master keeps
// the damage only if there is no majority against it.
func TestDamagedFieldWithoutChecksum(t *testing.T) {
	const flag = 19 // its last byte
	bodies := []string{"first message", "second message", "third message"}
	for _, tt := range []struct {
		name                      string
		brokers, victim, position int
		repaired                  bool
	}{
		{"flag at a follower", 3, 1, flag, true},
		{"queue offset at a follower", 2, 1, message.PosQueueOffset + 6, true},
		{"flag at the master", 3, 0, flag, true},
		{"queue offset at the master", 3, 0, message.PosQueueOffset + 6, true},
		{"flag at the master of two", 2, 0, flag, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			g := startReplicas(t, tt.brokers)
			for _, body := range bodies {
				g.accepts(g.replicas[0], body)
			}
			for _, r := range g.replicas {
				g.has(r, bodies...)
			}
			for _, r := range g.replicas {
				r.stop()
			}
			undamaged := flipInRecord(t, g.replicas[tt.victim], "second message", tt.position)
			for i, r := range g.replicas {
				g.replicas[i] = startReplica(t, g.testController, r.cfg)
			}
			g.elect(1)
			master := g.replicas[0]
			master.until("all replicas are in the in-sync set", func() bool { return len(g.members()) == tt.brokers })
			g.accepts(master, "fourth message")
			for _, r := range g.replicas {
				g.has(r, append(bodies, "fourth message")...)
				if got := bytes.HasPrefix(firstLogFile(t, r), undamaged); got != tt.repaired {
					t.Errorf("replica %d has the undamaged record: %v", r.id, got)
				}
			}
		})
	}
}
