// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestDoctorWarnsOfACommentInAPath(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	file := writeFile(t, filepath.Join(dir, "f"), "storePathRootDir="+filepath.ToSlash(dir)+"/st # data\n")
	got := printed(t, "doctor", "-c", file, "--data", dir, "--listen", "127.0.0.1", "--nameserver-listen", ":0", "--broker-listen", ":0", "--http-listen", "")
	if !strings.Contains(got.out, "the comment is part of the name") || strings.Contains(got.out, "all settings are valid") {
		t.Errorf("%+v", got)
	}
}

func TestSavedValueAboveANewerLimit(t *testing.T) {
	t.Parallel()
	data := t.TempDir()
	for _, file := range []string{"store/config/broker.properties", "namesrv/namesrv.properties"} {
		if err := os.MkdirAll(filepath.Dir(filepath.Join(data, file)), 0o700); err != nil {
			t.Fatal(err)
		}
		writeFile(t, filepath.Join(data, file), "shutdownWaitTimeSeconds=7200\n")
	}
	got := printed(t, "broker", "-p", "--data", data)
	if got.code != exitOK || !strings.Contains(got.out, "shutdownWaitTimeSeconds=3600\n") || !strings.Contains(got.err, "3600 is used") {
		t.Errorf("broker: exit %d, %s", got.code, got.err)
	}
	if got := printed(t, "nameserver", "-p", "--data", data); got.code != exitOK { // A name server has no such setting.
		t.Errorf("name server: exit %d, %s", got.code, got.err)
	}
}

func TestConvertUsesTheValuesThatAServerWould(t *testing.T) {
	t.Parallel()
	file := writeFile(t, filepath.Join(t.TempDir(), "f"), "storePathRootDir=/s\nfileReservedTime=1\nfileReservedTime=48\nflushDiskType=ASYNC_FLUSH # fast\n"+
		"mapedFileSizeConsumeQueue=300000\nmetricsExporterType=PROM\nmetricsPromExporterPort=5558\n")
	got := printed(t, "config", "convert", file)
	if _, settings, _ := strings.Cut(got.out, "\n"); settings != "storePathRootDir=/s\nfileReservedTime=48\nflushDiskType=ASYNC_FLUSH\nmetricsExporterType=PROM\nmetricsPromExporterPort=5558\n" {
		t.Errorf("%+v", got)
	}
}

func TestConvertNamesWhatWouldStopTheStart(t *testing.T) {
	t.Parallel()
	got := printed(t, "config", "convert", writeFile(t, filepath.Join(t.TempDir(), "f"), "brokerName=two words\n"))
	if got.code != exitFailed || !strings.Contains(got.err, "no server starts with the converted file: brokerName=") {
		t.Errorf("%+v", got)
	}
}
