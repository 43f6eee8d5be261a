// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func writeFile(t *testing.T, path, text string) string {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestConvertConfigWarnsOfAsyncFlush(t *testing.T) {
	t.Parallel()
	for mode, warns := range map[string]bool{"ASYNC_FLUSH": true, "SYNC_FLUSH": false} {
		got := printed(t, "config", "convert", writeFile(t, filepath.Join(t.TempDir(), "broker.conf"), "flushDiskType="+mode+"\n"))
		if got.code != exitOK || strings.Contains(got.err, "a power cut can lose") != warns {
			t.Errorf("%s: exit %d, want a warning = %t in the notes:\n%s", mode, got.code, warns, got.err)
		}
	}
}

func TestConvertConfig(t *testing.T) {
	t.Setenv("HOME", "/home/mq")
	dir := t.TempDir()
	conf := writeFile(t, filepath.Join(dir, "broker.conf"), "brokerName = broker-b\nfileReservedTime=48\nsendMessageThreadPoolNums=many\n"+
		"aclEnable=true\nwarmMapedFileEnable=true\nfileReservdTime=3\nbrokerRole=SYNC_MASTER\nlistenPort=10921 \nenableDLegerCommitLog=true\n")
	acl := writeFile(t, filepath.Join(dir, "plain_acl.yml"), "accounts:\n- accessKey: RocketMQ\n  secretKey: 12345678\n  admin: true\n- accessKey: \"reader\"\n")
	got := printed(t, "config", "convert", conf, acl)
	const want = "# Converted from a configuration of RocketMQ. See docs/reference/configuration.md.\n" +
		"brokerName=broker-b\nfileReservedTime=48\naclEnable=true\nbrokerRole=SYNC_MASTER\nlistenPort=10921\nstorePathRootDir=/home/mq/store\n"
	if got.code != exitFailed || got.out != want { // One value is invalid.
		t.Errorf("exit %d, output\n%s\nwant\n%s", got.code, got.out, want)
	}
	for _, text := range []string{
		"broker.conf:3: left out: sendMessageThreadPoolNums=many: want a whole number",
		"ATTENTION: " + conf + ":9: enableDLegerCommitLog=true has no effect",
		"warmMapedFileEnable has no effect",
		"unknown key fileReservdTime, did you mean fileReservedTime?",
		"the rights of the accounts RocketMQ, reader",
		"flushDiskType is SYNC_FLUSH by default",
		"inSyncReplicas is 2 by default",
	} {
		if !strings.Contains(got.err, text) {
			t.Errorf("the notes lack %q:\n%s", text, got.err)
		}
	}
	if strings.Contains(got.err, "12345678") {
		t.Error("the notes contain a secret")
	}
	to := filepath.Join(dir, "goddard.conf")
	conf = writeFile(t, conf, "fileReservedTime=48\nwarmMapedFileEnable=true\n")
	if got := printed(t, "config", "convert", conf, "--to", to); got.code != exitOK {
		t.Fatal(got.err)
	}
	if got := printed(t, "broker", "-c", to, "--print-config"); got.code != exitOK || !strings.Contains(got.out, "fileReservedTime=48") {
		t.Errorf("the converted file cannot be used: exit %d, %s", got.code, got.err)
	}
	if got := printed(t, "config", "convert", conf, "--to", to); got.code != exitFailed {
		t.Errorf("an existing file was replaced: exit %d", got.code)
	}
}

func TestConvertFailsForAValueWithAComment(t *testing.T) {
	t.Parallel()
	got := printed(t, "config", "convert", writeFile(t, filepath.Join(t.TempDir(), "broker.conf"), "fileReservedTime=720 # 30 days\n"))
	if got.code != exitFailed || !strings.Contains(got.err, "left out: fileReservedTime=720") {
		t.Errorf("%+v", got)
	}
}

func TestShortBackupIntervalNeedsAUnit(t *testing.T) {
	t.Parallel()
	seconds := map[string]string{"1440": "1.44 s", "59999": "59.999 s"}
	for value, want := range map[string]string{
		"1440": "", "59999": "", "60000": "60000", "1440m": "86400000", "1440ms": "1.44s", "30s": "30s",
	} {
		file := writeFile(t, filepath.Join(t.TempDir(), "broker.conf"), "backupInterval="+value+"\n")
		for _, source := range [][]string{{"--set", "backupInterval=" + value}, {"-c", file}} {
			got := printed(t, append([]string{"broker", "--print-config"}, source...)...)
			refused := got.code != exitOK && strings.Contains(got.err, "because "+value+" would mean "+seconds[value])
			if refused != (want == "") || !refused && !strings.Contains(got.out, "backupInterval="+want) {
				t.Errorf("%s: exit code %d, want %q: %s", source, got.code, want, got.err)
			}
		}
	}
}

func TestDescribeConfig(t *testing.T) {
	t.Parallel()
	got := printed(t, "config", "describe", "filereservedtime")
	for _, want := range []string{"fileReservedTime (broker)", "default:  72", "hours", "immediately", "GODDARD_FILE_RESERVED_TIME"} {
		if got.code != exitOK || !strings.Contains(got.out, want) {
			t.Errorf("the description lacks %q: %+v", want, got)
		}
	}
	if got := printed(t, "config", "describe", "nonsense"); got.code != exitFailed {
		t.Errorf("an unknown word: exit %d, want %d", got.code, exitFailed)
	}
}

func TestDoctor(t *testing.T) {
	t.Parallel()
	args := []string{"doctor", "--data", t.TempDir(), "--nameserver-listen", "127.0.0.1:0", "--broker-listen", "127.0.0.1:0", "--http-listen", "127.0.0.1:0", "--grpc-listen", "127.0.0.1:0"}
	if got := printed(t, args...); got.code != exitOK || !strings.Contains(got.out, "all ports are free") {
		t.Errorf("%+v", got)
	}
	if got := printed(t, append(args, "--set", "fileReservdTime=1")...); got.code != exitFailed || !strings.Contains(got.out, "did you mean fileReservedTime") {
		t.Errorf("with an unknown key: %+v", got)
	}
}
