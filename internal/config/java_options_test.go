// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package config

import (
	"slices"
	"strings"
	"testing"
)

func TestSplitOptions(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"":                          "",
		" -server\t-Da=1\n-Db=2\r ": "-server|-Da=1|-Db=2",
		`"-server -Da=1"`:           "-server|-Da=1",
		`'-server -Da="x y"'`:       "-server|-Da=x y",
		`"-server -Da="1""`:         `-server|-Da="1""`,
		`"-Da=x y" -Db='x y' -Dc=1`: "-Da=x y|-Db=x y|-Dc=1",
		`-Da=it's -Db=1 -Dc=x'`:     "-Da=it's|-Db=1|-Dc=x'",
		`-Da='x -Db=1 -Dc=x'`:       "-Da='x|-Db=1|-Dc=x'",
		`-Da=C:\dir\$HOME`:          `-Da=C:\dir\$HOME`,
		`"-Da=1`:                    "-Da=1",
	} {
		if got := strings.Join(splitOptions(text), "|"); got != want {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}

type javaSettings struct {
	Mode    string `rmq:"tls.server.mode"`
	Cert    string `rmq:"tls.server.certPath"`
	TLSFile string `rmq:"tls.config.file"`
	ACL     bool   `rmq:"aclEnable"`
	Root    string `rmq:"storePathRootDir"`
	Clean   int32  `rmq:"diskSpaceCleanForciblyRatio"`
	Lock    int32  `rmq:"rocketmq.broker.rebalance.lockMaxLiveTime,min=30000"`
}

func TestJavaOptions(t *testing.T) {
	t.Parallel()
	const enforcing, permissive = "-Dtls.server.mode=enforcing", "-Dtls.server.mode=permissive"
	enforced := javaSettings{Mode: "enforcing"}
	for _, tt := range []struct {
		name, opt, ext string
		file           KV
		want           javaSettings
		warning, stop  string
	}{
		{name: "options of the JVM", opt: "-server -Xms1g -Duser.home=/opt -D -Dx"},
		{name: "JAVA_OPT", opt: enforcing, want: enforced},
		{name: "JAVA_OPT_EXT overrides JAVA_OPT", opt: enforcing, ext: permissive, want: javaSettings{Mode: "permissive"}},
		{name: "the last value counts", ext: permissive + " " + enforcing, want: enforced},
		{name: "a file keeps protection on", opt: permissive, file: KV{"tls.server.mode", "enforcing"}, want: enforced},
		{name: "a property keeps protection on", opt: enforcing, file: KV{"tls.server.mode", "disabled"}, want: enforced},
		{name: "a file overrides other properties", opt: "-Dtls.server.certPath=a", file: KV{"tls.server.certPath", "b"}, want: javaSettings{Cert: "b"}},
		{name: "a space after -D", opt: "-D tls.server.mode=enforcing", want: enforced},
		{name: "protection that Java reads from files", opt: "-DaclEnable=true", want: javaSettings{ACL: true}},
		{name: "another key of files", opt: "-DstorePathRootDir=/x", warning: "JAVA_OPT: -DstorePathRootDir is ignored"},
		{
			name: "a ratio overrides the file", opt: "-Drocketmq.broker.diskSpaceCleanForciblyRatio=0.57",
			file: KV{"diskSpaceCleanForciblyRatio", "80"}, want: javaSettings{Clean: 57},
		},
		{name: "no ratio", opt: "-Drocketmq.broker.diskSpaceCleanForciblyRatio=NaN", stop: "want a ratio"},
		{name: "below the minimum", opt: "-Drocketmq.broker.rebalance.lockMaxLiveTime=5", want: javaSettings{Lock: 30000}, warning: "30000 is used"},
		{name: "no effect", opt: "-Dcom.rocketmq.remoting.frameMaxLength=1", warning: "frameMaxLength has no effect"},
		{name: "a file of options", ext: "@/etc/options", warning: "are not read"},
		{name: "protocols that Goddard has", opt: "-Dtls.protocols=TLSv1.3,TLSv1.2"},
		{name: "only TLS 1.3", ext: "-Dtls.protocols=TLSv1.3", stop: "JAVA_OPT_EXT: tls.protocols=TLSv1.3 has no effect"},
		{name: "cipher suites", opt: "-Dtls.ciphers=TLS_AES_256_GCM_SHA384", stop: "JAVA_OPT: tls.ciphers"},
		{name: "a missing feature", opt: "-DenableDLegerCommitLog=true", stop: "JAVA_OPT: enableDLegerCommitLog"},
		{name: "a misspelt key", opt: "-Dtls.sever.mode=enforcing", stop: "did you mean tls.server.mode?"},
	} {
		var got javaSettings
		targets := []Target{{Config: &got, Extra: true}}
		o := ReadJavaOptions([]string{"JAVA_OPT_EXT=" + tt.ext, "JAVA_OPT=" + tt.opt}, ScriptVariables, targets)
		file := Layer{Source: FromFile}
		if tt.file.Key != "" {
			file.Add("broker.conf", tt.file.Key, tt.file.Value)
		}
		loaded, err := Load(targets, o.BelowFiles, file, o.AboveFiles)
		warnings, stop := strings.Join(loaded.Warnings, "\n"), strings.Join(loaded.Unsupported(), "\n")
		if err != nil {
			stop = err.Error()
		}
		has := func(got, want string) bool { return strings.Contains(got, want) && (got == "") == (want == "") }
		if got != tt.want || !has(warnings, tt.warning) || !has(stop, tt.stop) {
			t.Errorf("%s: settings %+v, warnings %q, start refused with %q", tt.name, got, warnings, stop)
		}
	}
}

func TestJavaOptionsForTLSUseRocketMQsFile(t *testing.T) {
	t.Parallel()
	for options, want := range map[string]string{
		"-Xmx1g -Drocketmq.namesrv.addr=a:1": "",
		"-Dtls.server.mode=enforcing":        JavaTLSFile,
		"-Dtls.config.file=own":              "own",
	} {
		var got javaSettings
		targets := []Target{{Config: &got, Extra: true}}
		o := ReadJavaOptions([]string{"JAVA_OPT=" + options}, ScriptVariables, targets)
		o.UseTLSFile(JavaTLSFile)
		if _, err := Load(targets, o.BelowFiles, o.AboveFiles); err != nil || got.TLSFile != want {
			t.Errorf("%s: file %q, %v", options, got.TLSFile, err)
		}
	}
}

func TestVariablesOfTheJVMCountOnlyIfAskedFor(t *testing.T) {
	t.Parallel()
	environ := []string{"JAVA_TOOL_OPTIONS=-Drocketmq.namesrv.addr=a:1;b:1"}
	got := []string{
		ReadJavaOptions(environ, ScriptVariables, nil).NameServers.Value,
		ReadJavaOptions(environ, JVMVariables, nil).NameServers.Value,
	}
	if !slices.Equal(got, []string{"", "a:1;b:1"}) {
		t.Errorf("name servers %q", got)
	}
}
