// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall && !quick

package listener_test

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/internal/disk/faultfs"
	"github.com/goddard-mq/goddard/internal/disk/segment"
	"github.com/goddard-mq/goddard/internal/testcluster/testsite"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
)

// The disk of a server holds 32 plain log files, and the log has 48. Its compression is much slower than the network.
func TestCopyOfACompressedLogFitsAnEqualDisk(t *testing.T) {
	t.Parallel()
	const diskBytes, fileBytes = 32 << 20, 1 << 20
	server := strings.Fields(fmt.Sprint("server --console=false --set maxHashSlotNum=100 --set maxIndexNum=1000 ",
		"--set preallocateBytes=4096 --set maxMessageSize=65536 --set mappedFileSizeCommitLog=", fileBytes, " --listener ", outside))
	for situation, mirror := range map[string]bool{"a mirror": true, "a replica with a new disk": false} {
		virtual.Run(t, situation, func(t *testing.T) {
			s := newSite(t)
			args := slices.Concat(server, []string{"--set", "compressLogAfter=0"})
			if mirror {
				s.Start(args...)
			} else {
				s.StartCluster(3, append(args, "--groups", "1")...)
			}
			time.Sleep(settleTime)
			master := s.Servers[0]
			s.behind.Store(master)
			s.run("topic create orders -q 1")
			p, err := client.NewProducer(s.options(), client.CompressOver(fileBytes))
			check(t, err)
			for i := range diskBytes * 3 / 2 / 60_000 {
				_, err := p.Send(t.Context(), &client.Message{Topic: "orders", Body: fmt.Appendf(nil, "%-60000d", i)})
				check(t, err)
			}
			check(t, p.Close())
			time.Sleep(10 * time.Second)

			m := s.NewMachine(testsite.Host(3))
			args = append(args, "--mirror", master.Host)
			if !mirror {
				old := s.Servers[2]
				old.Stop()
				m, args = old.Machine, old.Args
				m.ReplaceDisk()
			}
			m.Disk.SetCapacity(diskBytes)
			m.Disk.Delay(func(op faultfs.Op) time.Duration {
				if op.Kind == faultfs.OpSync && strings.HasSuffix(op.Path, ".copy") {
					// Writes take no time here. At the instant of a removal, they could hide the space of a whole file.
					// This delay is no multiple of the copy's pauses, so the two do not meet.
					return 20*time.Millisecond + time.Microsecond
				}
				return 0
			})
			copier := s.StartOn(m, args...)
			var peak int64
			for range 3000 {
				time.Sleep(20 * time.Millisecond)
				peak = max(peak, m.Disk.UsedBytes())
			}
			files, err := segment.ListLog(m.Disk, filepath.Join(copier.Data, "store", "commitlog"))
			if err != nil || len(files) < 48 || files[0].Start != 0 || peak > diskBytes*85/100 {
				t.Errorf("the copy has %d files, and has taken up to %d bytes: %v", len(files), peak, err)
			}
		})
	}
}
