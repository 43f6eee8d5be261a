// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package servercmd

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

func TestBrokerDoesNotStartEmptyBesideRocketMQsStore(t *testing.T) {
	t.Setenv("HOME", t.TempDir())
	t.Chdir(t.TempDir())
	var environ []string
	volume := filepath.Join(t.TempDir(), "store")
	refused := func(args ...string) bool {
		f, cmd, r := new(serverFlags), new(cobra.Command), roles{broker: true}
		f.addTo(cmd, r)
		if err := cmd.Flags().Parse(args); err != nil {
			t.Fatal(err)
		}
		s, err := f.load(cmd.Flags(), r, environ)
		if err != nil {
			t.Fatal(err)
		}
		err = f.checkJavaStore(s, cmd.Flags(), []string{volume})
		return err != nil && strings.Contains(err.Error(), "--set storePathRootDir=")
	}
	log := filepath.Join(os.Getenv("HOME"), "store", "commitlog")
	if err := os.MkdirAll(log, 0o700); err != nil {
		t.Fatal(err)
	}
	if refused() {
		t.Error("refused beside a store without messages")
	}
	writeFile(t, filepath.Join(log, "00000000000000000000"), "a message")
	if !refused() {
		t.Error("not refused beside messages")
	}
	if refused("--data", t.TempDir()) || refused("--set", "storePathRootDir="+t.TempDir()) {
		t.Error("refused with a directory")
	}

	environ = []string{"GODDARD_DATA=" + t.TempDir()}
	if !refused() {
		t.Error("the variable of the image counts as a choice")
	}
	t.Setenv("HOME", t.TempDir())
	if refused() {
		t.Error("refused in an image without a volume")
	}
	if err := os.Mkdir(volume, 0o700); err != nil {
		t.Fatal(err)
	}
	if !refused() {
		t.Error("not refused beside the volume of RocketMQ's image")
	}
	if refused("--data", t.TempDir()) || refused("--set", "storePathRootDir="+volume) {
		t.Error("refused in an image with a directory")
	}
	environ = []string{"GODDARD_DATA=" + filepath.Dir(volume)}
	if refused() {
		t.Error("refused although the volume is the store")
	}
}
