// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package render

import (
	"math"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/goddard-mq/goddard/internal/text/textvalue"
)

func TestProgressBar(t *testing.T) {
	t.Parallel()
	const half, erase = "restoring [##########          ]  50%  ", "\r\x1b[K"
	for _, onTerminal := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			var out strings.Builder
			bar := startProgressAt("restoring", &out, nil, time.Second)
			first, second := half+textvalue.FormatBytes(8<<20)+" of "+textvalue.FormatBytes(16<<20)+"  "+textvalue.FormatBytes(2<<20)+"/s", progressText("restoring", 16<<20, 16<<20, 1<<20)
			want := first + "\ngoddard: wait\n" + second + "\n"
			if onTerminal {
				bar.Stop()
				bar = startProgressAt("restoring", &out, &out, time.Second)
				want = "\r" + first + "\x1b[K" + erase + "goddard: wait\n\r" + second + "\x1b[K" + erase
			}
			bar.Total.Store(16 << 20)
			bar.Done.Store(8 << 20)
			bar.Copied.Store(2 << 20) // the rate leaves out what was there already
			time.Sleep(1500 * time.Millisecond)
			bar.Notice("wait")
			bar.Done.Store(16 << 20)
			time.Sleep(time.Second)
			bar.Stop()
			time.Sleep(time.Minute)
			if out.String() != want {
				t.Errorf("on a terminal: %v\ngot  %q\nwant %q", onTerminal, out.String(), want)
			}
		})
	}
}

// A longer line would wrap, and the next one would not replace it.
func TestProgressFitsIntoALine(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		done, total int64
		want        string
	}{{0, 0, "]   0%"}, {-5, 10, "]   0%"}, {20, 10, "#] 100%"}, {999, 1000, " ]  99%"}, {1023 << 40, 1023 << 40, "100%"}, {math.MaxInt64, math.MaxInt64, "100%"}} {
		if line := progressText("backing up", c.done, c.total, 1023<<20); len(line) >= 80 || !strings.Contains(line, c.want) {
			t.Errorf("%d of %d: %q", c.done, c.total, line)
		}
	}
}
