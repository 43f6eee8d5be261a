// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package servercmd

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"testing"
)

func TestLogFile(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "goddard.log")
	var l *logFile
	for i := range 10 {
		if i%3 == 0 { // a restart
			var err error
			if l, err = openLogFile(path, 20, 2); err != nil {
				t.Fatal(err)
			}
			defer func() { _ = l.file.Close() }()
		}
		if _, err := fmt.Fprintf(l, "record %d\n", i); err != nil {
			t.Fatal(err)
		}
	}
	for name, want := range map[string]string{"": "record 8\nrecord 9\n", ".1": "record 6\nrecord 7\n", ".2": "record 4\nrecord 5\n"} {
		if got, err := os.ReadFile(path + name); string(got) != want {
			t.Errorf("%s has %q, want %q (%v)", path+name, got, want, err)
		}
	}
	if _, err := os.Stat(path + ".3"); err == nil {
		t.Error("old log files are not removed")
	}
}

func TestNotifySystemd(t *testing.T) {
	t.Setenv("NOTIFY_SOCKET", "")
	if err := notifySystemd("READY=1"); err != nil {
		t.Errorf("without systemd: %v", err)
	}
	path := filepath.Join(t.TempDir(), "notify")
	socket, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: path, Net: "unixgram"})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = socket.Close() }()
	t.Setenv("NOTIFY_SOCKET", path)
	if err := notifySystemd("READY=1"); err != nil {
		t.Fatal(err)
	}
	buffer := make([]byte, 100)
	if n, err := socket.Read(buffer); string(buffer[:n]) != "READY=1" {
		t.Errorf("systemd got %q, %v", buffer[:n], err)
	}
}
