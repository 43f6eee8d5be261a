// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package console

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/testcluster/testport"
)

// TestOutage kills two of three servers while an operator looks at the console of the third.
func TestOutage(t *testing.T) {
	var join []string
	for range 3 {
		join = append(join, testport.Addr(testport.Claim(t)))
	}
	var others []*exec.Cmd
	for _, addr := range join[1:] {
		cmd := goddard("server", "--data", t.TempDir(), "--nameserver-listen", addr, "--broker-listen", "127.0.0.1:0", "--http-listen", "",
			"--grpc-listen", "127.0.0.1:0", "--join", strings.Join(join, ","))
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			_ = cmd.Process.Kill()
			_ = cmd.Wait()
		})
		others = append(others, cmd)
	}
	s := startServer(t, nil, "--nameserver-listen", join[0], "--join", strings.Join(join, ","))
	b := openBrowser(t, s)
	b.login()
	b.open("/servers")
	b.until(`[...document.querySelectorAll("#placement .badge")].filter(e => ["master", "in sync"].includes(e.innerText)).length == 9`)
	b.find("#servers", "leader")
	b.screenshot("servers", true)

	for _, cmd := range others {
		_ = cmd.Process.Kill()
	}
	b.find(".problems", "accept no messages: 3 of 3")
	b.find("#servers", "down")
	b.accessible()
	b.show(390, 844, "light")
	b.screenshot("servers-outage-phone", true)
	b.show(1280, 800, "light")
	b.open("/")
	b.find(".problems", "Start at least 1 of these servers")
	b.until(`document.querySelectorAll(".problems li, .notice.warn").length == 1`)
	b.screenshot("overview-outage", true)
}
