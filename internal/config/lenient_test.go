// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package config

import (
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
	"unicode/utf16"

	"github.com/goddard-mq/goddard/internal/config/fault"
)

// fileSettings has one setting of each kind that files treat differently.
type fileSettings struct {
	Name     string        `rmq:"brokerName"`
	ID       int64         `rmq:"brokerId,min=0,fixed"`
	Port     int32         `rmq:"listenPort,min=0,max=65535,fixed"`
	Names    []string      `rmq:"namesrvAddr,port=9876"`
	Root     string        `rmq:"storePathRootDir,fixed"`
	Log      string        `rmq:"storePathCommitLog,fixed"`
	FileSize int64         `rmq:"mappedFileSizeConsumeQueue,min=20,fixed"`
	Flush    string        `rmq:"flushDiskType,oneof=SYNC_FLUSH|ASYNC_FLUSH"`
	Copies   int32         `rmq:"inSyncReplicas,min=0,max=100"`
	Reserved time.Duration `rmq:"fileReservedTime,h,min=0"`
	Check    time.Duration `rmq:"transactionCheckInterval,ms,min=100"`
	Wait     time.Duration `rmq:"shutdownWaitTimeSeconds,s,min=0,max=3600"`
	Create   bool          `rmq:"autoCreateTopicEnable"`
	When     string        `rmq:"deleteWhen"`
	Isolate  bool          `rmq:"enableNamespaces"`
}

func (s *fileSettings) Validate() error {
	if len(s.When) != 2 {
		return fault.Of("deleteWhen").Errorf("deleteWhen must be an hour")
	}
	return nil
}

func defaultFileSettings() *fileSettings {
	return &fileSettings{
		Name: "a", Port: 10911, FileSize: 6000000, Flush: "SYNC_FLUSH", Copies: 2, Reserved: 72 * time.Hour, Check: time.Minute, Wait: 30 * time.Second,
		Create: true, When: "04",
	}
}

func loadText(t *testing.T, text string) (*fileSettings, *Loaded, error) {
	t.Helper()
	name := filepath.Join(t.TempDir(), "f")
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	file, err := File(name)
	if err != nil {
		return nil, nil, err
	}
	s := defaultFileSettings()
	l, err := Load([]Target{{Config: s}}, file)
	return s, l, err
}

func utf16Text(text string) string {
	b := []byte{0xFF, 0xFE}
	for _, unit := range utf16.Encode([]rune(text)) {
		b = binary.LittleEndian.AppendUint16(b, unit)
	}
	return string(b)
}

func TestFilesThatStartRocketMQ(t *testing.T) {
	t.Parallel()
	for _, row := range []struct{ text, result, warning string }{
		{"mapedFileSizeConsumeQueue=300000", "mappedFileSizeConsumeQueue=6000000", "do not rename it to mappedFileSizeConsumeQueue"},
		{"transactionMsgTimeout=6000", "", "ignored, as in RocketMQ: unknown key transactionMsgTimeout"},
		{"storePathConsumeQueue=/q", "", "unknown key storePathConsumeQueue"},
		{"storePathIndex=/i", "", "unknown key storePathIndex"},
		{"brokerNam=b", "brokerName=a", "unknown key brokerNam, did you mean brokerName?"},
		{"aclEnabled=false", "", "unknown key aclEnabled"},
		{";flushDiskType=ASYNC_FLUSH", "flushDiskType=SYNC_FLUSH", "unknown key ;flushDiskType"},
		{"\u200bbrokerName=b", "brokerName=a", `unknown key "\u200bbrokerName"`},
		{"<!--\n  Licensed to you\n  under a license.\n  -->\nbrokerName = b", "brokerName=b", ""},
		{utf16Text("brokerName=b\r\n"), "brokerName=b", ""},
		{"brokerName=b\nbrokerName=c", "brokerName=c", "brokerName is set again in line 2"},
		{"flushDiskType=x\nflushDiskType=ASYNC_FLUSH", "flushDiskType=ASYNC_FLUSH", "set again"},
		{"brokerName=b\nbrokerName=b ", "brokerName=b", ""},
		{"listenPort=10921 ", "listenPort=10921", "because of the space behind it"},
		{"brokerName=消息", "brokerName=消息", "RocketMQ reads another name"},
		{"", "", "the file is empty"},
		{" \r\n", "", "the file is empty"},
		{"# all defaults\n", "", ""},
		{"namesrvAddr=h:1;\\\n  i:2", "namesrvAddr=h:1;i:2", ""},

		{"brokerId = -1", "brokerId=0", ""},
		{"fileReservedTime=7d", "fileReservedTime=168", ""},
		{"transactionCheckInterval=10", "transactionCheckInterval=100", "100 is used"},
		{"shutdownWaitTimeSeconds=7200", "shutdownWaitTimeSeconds=3600", "3600 is used"},

		{"flushDiskType=ASYNC_FLUSH #异步", "flushDiskType=ASYNC_FLUSH", "put it on a line of its own"},
		{"brokerName=b # first", "brokerName=b", "put it on a line of its own"},
		{"brokerName=b #\xd7\xa2\xca\xcd", "brokerName=b", "put it on a line of its own"},
		{"brokerName=b#1", "brokerName=b#1", ""},
		{`brokerName="b"`, `brokerName="b"`, "quotes are part of the value"},
		{"aclEnable=false # open", "", ""},
		{"namesrvAddr=http://h:9877;http://i/,j:1", "namesrvAddr=h:9877;i:9876;j:1", ""},

		{"storePathRootDir=/d/st # data", "storePathRootDir=/d/st # data", "the comment is part of the name"},
		{`storePathRootDir="/d/st"`, `storePathRootDir="/d/st"`, "the quotes are part of the name"},
		{"storePathRootDir=~/store", "storePathRootDir=~/store", "not replaced"},
		{"storePathCommitLog=${storePathRootDir}/commitlog", "", "not replaced"},
		{`storePathRootDir=D:\mq\store`, "storePathRootDir=D:mqstore", "single backslash"},
	} {
		s, l, err := loadText(t, row.text)
		if err != nil {
			t.Errorf("%q: %v", row.text, err)
			continue
		}
		if key, want, ok := strings.Cut(row.result, "="); ok {
			if got, _ := Get(s, key); got != want {
				t.Errorf("%q: %s is %q, want %q", row.text, key, got, want)
			}
		}
		got := append(l.Warnings, l.Unsupported()...)
		if len(got) != min(len(row.warning), 1) || len(got) == 1 && !strings.Contains(got[0], row.warning) {
			t.Errorf("%q: warnings %q, want %q", row.text, got, row.warning)
		}
	}
}

func TestFilesThatWouldWeakenProtection(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"flushDiskTyp=SYNC_FLUSH":      "did you mean flushDiskType?",
		"FLUSH_DISK_TYPE=SYNC_FLUSH":   "did you mean flushDiskType?",
		"flushDiskType＝SYNC_FLUSH":     "did you mean flushDiskType?",
		"brokerRoles=SYNC_MASTER":      "did you mean brokerRole?",
		"fileReserveTime=720":          "did you mean fileReservedTime?",
		"storePathRootDirs=/d":         "did you mean storePathRootDir?",
		"aclEnabled=true":              "did you mean aclEnable?",
		"authenticationEnable=true":    "did you mean authenticationEnabled?",
		"flushDiskType=SYNC":           "want SYNC_FLUSH or ASYNC_FLUSH",
		"enableNamespace=true":         "did you mean enableNamespaces?",
		"enableNamespaces=yes":         "true or false",
		"inSyncReplicas=two":           "want a whole number",
		"listenPort=70000":             "from 0 to 65535",
		"mappedFileSizeConsumeQueue=5": "at least 20",

		"listenPort=":                                  "want a whole number",
		"fileReservedTime=90m":                         "f:1: fileReservedTime=90m: want a whole number of hours",
		"fileReservedTime=-1":                          "at least 0",
		"\r\nfileReservedTime=720 # 30 days":           "f:2: fileReservedTime=720 # 30 days: want a whole number of hours, at least 0, and no comment",
		"transactionCheckInterval=0":                   "at least 100",
		"autoCreateTopicEnable=no":                     "true or false",
		"autoCreateTopicEnable=true # keep":            "no comment behind it",
		"deleteWhen=04:00":                             "deleteWhen must be an hour (deleteWhen is set in ",
		"storePathRootDir=/\xcf\xfb\xcf\xa2":           "want UTF-8",
		"storePathRootDir=/d/\\\nfileReservedTime=720": "f:2: fileReservedTime is not set, because the line before it",
	} {
		if _, _, err := loadText(t, text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", text, err, want)
		}
	}
}

func TestNamespacesInAFile(t *testing.T) {
	t.Parallel()
	if s, _, err := loadText(t, "enableNamespaces=true # on"); err != nil || !s.Isolate {
		t.Errorf("with a comment: %+v, %v", s, err)
	}
	var nameServer struct {
		Port int32 `rmq:"listenPort"`
	}
	if _, err := Load([]Target{{Config: &nameServer}}, layer(FromFile, "f", namespacesKey, "true")); err != nil {
		t.Errorf("a process without a broker: %v", err)
	}
}

func TestOnlyFilesAreLenient(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		source     Source
		key, value string
		accepted   bool
	}{
		{FromFlag, "transactionMsgTimeout", "6000", false},
		{FromFlag, "fileReservedTime", "90m", false},
		{FromEnvironment, "transactionCheckInterval", "10", false},
		{FromRequest, "fileReservedTime", "90m", false},
		{FromRequest, "ofALaterVersion", "1", true},
		{FromRequest, "shutdownWaitTimeSeconds", "7200", true},
		{FromFlag, "shutdownWaitTimeSeconds", "7200", false},
	} {
		s := defaultFileSettings()
		l, err := Load([]Target{{Config: s}}, layer(row.source, "here", row.key, row.value))
		if (err == nil) != row.accepted || row.accepted && len(l.Warnings) != 1 || s.Wait > time.Hour {
			t.Errorf("%+v: %v, %q, wait %s", row, err, l.Warnings, s.Wait)
		}
	}
}

func TestPathThatJavaReadsAsLatin1(t *testing.T) {
	t.Parallel()
	fill := func(t *testing.T, root string, a amount) {
		t.Helper()
		if a == noData {
			return
		}
		log := filepath.Join(root, "commitlog")
		content := map[amount]string{someFiles: "\x00\x00\x00\x00\x00\x00\x00\x00", messages: "\x00\x00\x00\x80\xda\xa3\x20\xa7"}[a]
		if err := errors.Join(os.MkdirAll(log, 0o700), os.WriteFile(filepath.Join(log, "00000000000000000000"), []byte(content), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	for _, name := range []string{"消息", "安装"} { // the last byte of the second is a space in ISO 8859-1
		for _, row := range []struct {
			own, java amount
			want      string
		}{
			{noData, noData, "own"}, {messages, noData, "own"}, {messages, someFiles, "own"},
			{noData, someFiles, "java"}, {noData, messages, "java"}, {someFiles, messages, "java"},
			{messages, messages, ""}, {someFiles, someFiles, ""},
		} {
			dir := t.TempDir()
			paths := map[string]string{"own": filepath.Join(dir, name), "java": filepath.Join(dir, fromLatin1([]byte(name)))}
			fill(t, paths["own"], row.own)
			fill(t, paths["java"], row.java)
			written := filepath.ToSlash(paths["own"])
			s, l, err := loadText(t, "storePathRootDir="+written+"\nstorePathCommitLog="+written+"/commitlog\n")
			switch want := paths[row.want]; {
			case want == "":
				if err == nil || !strings.Contains(err.Error(), name) || !strings.Contains(err.Error(), fromLatin1([]byte(name))) {
					t.Errorf("%s %+v: %v, want both names", name, row, err)
				}
			case err != nil:
				t.Errorf("%s %+v: %v", name, row, err)
			case filepath.Clean(s.Root) != want || filepath.Dir(s.Log) != want || (len(l.Warnings) > 0) != (row.want == "java"):
				t.Errorf("%s %+v: %q and %q, warnings %q", name, row, s.Root, s.Log, l.Warnings)
			}
		}
	}
}

// A reload refuses a file with anything in Misread that it did not have at the start.
func TestEmptyFileIsMisread(t *testing.T) {
	t.Parallel()
	if _, l, err := loadText(t, ""); err != nil || len(l.Misread) != 1 {
		t.Errorf("%+v, %v", l, err)
	}
}
