// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package repository_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

const module = "github.com/goddard-mq/goddard/"

// rule forbids some packages to import others.
//
// The fields from, to and except are comma-separated lists of patterns. A pattern is an import path. For packages of
// this module, it omits the module path and "internal/". The pattern "store/..." matches store and all packages below
// it, and "..." matches every package.
type rule struct {
	from   string // the packages to which the rule applies
	to     string // the packages that they must not import
	except string // the importing packages that are exempt from the rule
	direct bool   // only direct imports are forbidden
	why    string
}

const roles = "console/...,proxy/...,kafka/...,listener/...,broker/...,controller/...,nameserver/..."

// layers lists the layers of this module from the highest to the lowest. Each string holds the package patterns of one
// layer. A package may import packages of lower layers. Within its own layer, it may import only packages of the same
// top-level folder, such as broker.
var layers = []string{
	"cmd/...,examples/...,test/...,testcluster/testsite", "cli/...", "node/...", "backup/...", "client/clienttest", "testcluster/...", roles, "client/...", "admin/...", "access/...",
	"cluster/...", "store/...", "config/...", "routing/...", "transport/...", "wire/...", "environ", "disk/...", "text/...",
	"budget/metered,budget/usage", "budget/...", "observe/...", "compression,parallel,sleep,vsync",
}

// brokerFamilies lists the families of packages in the folder broker from the highest to the lowest. A package may
// import packages of its own family and of lower ones.
var brokerFamilies = []string{
	"broker",
	"broker/handler/...",
	"broker/brokerconfig",
	"broker/view/...",
	"broker/replica/...",
	"broker/upkeep/...",
	"broker/produce/...",
	"broker/consume/...",
	"broker/state/...",
	"broker/deferred/...",
	"broker/table/...",
	"broker/background",
}

// consoleFamilies lists the packages in the folder console in the same way.
var consoleFamilies = []string{
	"console",
	"console/server",
	"console/view",
	"console/ops/...",
	"console/api",
	"console/watch",
	"console/resend,console/account",
	"console/apierror",
	"console/display,console/naming",
	"console/web,console/httpconsumer,console/shared,console/sso",
}

// rules lists forbidden imports. They apply in addition to the import order that the variable "layers" defines.
var rules = []rule{
	{from: "...", to: roles, except: "node/...," + roles + ",testcluster/...,client/clienttest", direct: true, why: "only node builds roles; all other packages send them requests"},
	{from: "broker/produce/...,broker/consume,broker/table/group/...,broker/deferred/transaction/...,broker/deferred/redelivery/...", to: "transport/remoting/...,access/router/...", direct: true, why: "sending and reading know no transport: they take typed requests, and reach clients through group.Peer"},
	{from: "broker/produce/...,broker/consume", to: "broker/replica/role/...,broker/state/...", why: "sending and reading declare the little that they need to know about the role"},
	{from: "...", to: "store/...", except: "node/...,broker/...,store/...,cli/...,cli/inspect/...,backup/...,testcluster/...", direct: true, why: "only brokers store messages, and a restore builds a store for them"},
	{from: "...", to: "github.com/minio/...", except: "disk/archive", direct: true, why: "only archive knows S3"},
	{from: "...", to: "store/commitlog/...,store/consumequeue/...,store/keyindex/...", except: "store/...,cli/inspect/...", direct: true, why: "package store is the API of the message store; only inspect decodes its files, while no broker uses them"},
	{from: "cli/command,cli/render,cli/buildinfo", to: "node/...", why: "the code that all commands share starts no server"},
	{from: "cli/...", to: "cli/servercmd", except: "cli,cli/storecmd", why: "the other commands are clients of a cluster; only verify reads the settings of a broker"},
	{from: "cli/inspect/...", to: "transport/remoting/...,access/router/...,routing/route/...,nameserver/...,broker/...,client/...,admin/...,node/...", why: "inspect reads files and needs no running server"},
	{from: "store/commitlog/...", to: "store,store/consumequeue/...,store/keyindex/...", why: "queues and index are built from the log, which does not depend on them"},
	{from: "store/consumequeue/...", to: "store,store/commitlog/...,store/keyindex/...", why: "package store connects log, queues and index"},
	{from: "store/keyindex/...", to: "store,store/commitlog/...,store/consumequeue/...", why: "package store connects log, queues and index"},
	{from: "store/retention/...", to: "store,store/commitlog/...,store/consumequeue/...,store/keyindex/...", why: "package store connects retention with log and queues"},
	{from: "store/...", to: "transport/remoting/...,wire/protocol/...,access/router/...,routing/route/...", why: "the message store does not depend on the network protocol"},
	{from: "transport/remoting/...", to: "wire/protocol/...,access/router/...,wire/message/...,wire/javajson/...", why: "remoting transfers commands and does not interpret them"},
	{from: "wire/header/...,wire/javajson/...", to: "transport/remoting/...,access/router/...,wire/protocol/...,wire/message/...,store/...,broker/...", why: "the lowest layer does not depend on the layers that use it"},
	{from: "wire/message/...,wire/filter/...", to: "transport/remoting/...,access/router/...,wire/protocol/...,store/...", why: "the message format does not depend on how messages are sent or stored"},
	{from: "wire/trace/...", to: "transport/remoting/...,access/router/...,wire/protocol/...,wire/message/...,store/...,routing/route/...,client/...", why: "trace only converts between trace events and the text in message bodies"},
	{from: "routing/assign/...", to: "transport/remoting/...,access/router/...,store/...,routing/route/...", why: "queue assignment is a pure function, which clients and brokers share"},
	{from: "config/...", to: "transport/remoting/...,access/router/...,wire/protocol/...,wire/message/...,store/...,routing/route/...", why: "config fills any struct; the packages define their own settings"},
	{from: "node/metrics/...", to: "transport/remoting/...,access/router/...,wire/protocol/...,wire/message/...,store/...,routing/route/...", why: "metrics serves any metric; the packages define their own"},
	{from: "...", to: "testcluster/...,client/clienttest", except: "testcluster/...,client/clienttest", why: "only tests start servers this way; clienttest does it for the tests of applications"},
	{from: "routing/route/...,admin/...", to: "store/...", why: "route and admin use a cluster through requests only"},
	{from: "wire/protocol/...,broker/...,nameserver/...,routing/route/...,transport/remoting/...,access/router/...,client/...", to: "encoding/json", direct: true, why: "JSON of the protocol must be compatible with Java's fastjson: use javajson"},
	{from: "...", to: "disk/faultfs/...", except: "testcluster/virtual/...,testcluster/testsite", why: "the simulated disk is for tests; production code uses vfs"},
	{from: "...", to: "testing", except: "testcluster/...,client/clienttest", direct: true, why: "the binary contains no test code"},
	{from: "...", to: "log", direct: true, why: "packages log to the slog.Logger that they get"},
	{from: "client/...", to: "access/...,cluster/...,store/...,config/...,disk/...", except: "client/clienttest", why: "applications that import the client need no server code"},
	{from: "client/...", to: "github.com/spf13/...,github.com/prometheus/...,go.opentelemetry.io/...", except: "client/clientprom,client/clientotel,client/clienttest", why: "applications that import the client get few dependencies"},
}

// pkg is a package in the output of go list.
type pkg struct {
	ImportPath string
	Imports    []string
	Deps       []string // the direct and indirect imports
}

func TestNoForbiddenImports(t *testing.T) {
	t.Parallel()
	for _, fault := range check(listPackages(t), rules) {
		t.Error(fault)
	}
}

func TestNoImportPointsUpward(t *testing.T) {
	t.Parallel()
	place := func(importPath string) (layer int, folder string) {
		name := shortPath(importPath)
		if layer = slices.IndexFunc(layers, func(l string) bool { return matches(l, name) }); layer < 0 {
			t.Fatalf("%s is in no layer", name)
		}
		folder, _, _ = strings.Cut(name, "/")
		return layer, folder
	}
	for _, p := range listPackages(t) {
		for _, imported := range p.Imports {
			if !strings.HasPrefix(imported, module) {
				continue
			}
			from, fromFolder := place(p.ImportPath)
			if to, toFolder := place(imported); to < from || to == from && toFolder != fromFolder {
				t.Errorf("%s may not import %s, which is not below it", shortPath(p.ImportPath), shortPath(imported))
			}
		}
	}
}

func TestBrokerFamiliesImportOnlyLowerOnes(t *testing.T) {
	t.Parallel()
	checkFamilies(t, "broker", brokerFamilies)
}

func TestConsoleFamiliesImportOnlyLowerOnes(t *testing.T) {
	t.Parallel()
	checkFamilies(t, "console", consoleFamilies)
}

// checkFamilies reports the packages of a folder that are in no family, or that import a higher family.
func checkFamilies(t *testing.T, folder string, families []string) {
	t.Helper()
	family := func(name string) int {
		return slices.IndexFunc(families, func(f string) bool { return matches(f, name) })
	}
	for _, p := range listPackages(t) {
		from := shortPath(p.ImportPath)
		if !matches(folder+"/...", from) || len(p.Imports) == 0 {
			continue
		}
		if family(from) < 0 {
			t.Errorf("%s is in no family of the %s", from, folder)
		}
		for _, imported := range p.Imports {
			to := shortPath(imported)
			if matches(folder+"/...", to) && family(to) < family(from) {
				t.Errorf("%s may not import %s, whose family is above its own", from, to)
			}
		}
	}
}

func TestClientNeedsFewModules(t *testing.T) {
	t.Parallel()
	out, err := exec.Command("go", "list", "-deps", "-f", "{{with .Module}}{{if not .Main}}{{.Path}}{{end}}{{end}}", "../../client").Output()
	want := []string{
		"github.com/gofrs/flock", "github.com/klauspost/compress", "github.com/pierrec/lz4/v4", "github.com/pires/go-proxyproto",
		"golang.org/x/sync", "golang.org/x/sys", "golang.org/x/text",
	}
	if modules := slices.Compact(slices.Sorted(strings.FieldsSeq(string(out)))); err != nil || !slices.Equal(modules, want) {
		t.Errorf("the client needs %q, want only %q (%v)", modules, want, err)
	}
}

// listPackages returns the packages of this module, each with the packages that it imports. It ignores _test.go files.
func listPackages(t *testing.T) []pkg {
	t.Helper()
	list := exec.Command("go", "list", "-e", "-json=ImportPath,Imports,Deps", "./...")
	list.Dir = "../.."
	out, err := list.Output()
	if err != nil {
		if exit, ok := errors.AsType[*exec.ExitError](err); ok {
			t.Fatalf("go list: %v: %s", err, exit.Stderr)
		}
		t.Fatalf("go list: %v", err)
	}
	var pkgs []pkg
	for decoder := json.NewDecoder(bytes.NewReader(out)); ; {
		var p pkg
		if err := decoder.Decode(&p); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			t.Fatalf("read the output of go list: %v", err)
		}
		pkgs = append(pkgs, p)
	}
	if len(pkgs) < 10 {
		t.Fatalf("go list returned only %d packages", len(pkgs))
	}
	return pkgs
}

// check returns one line for each import that breaks a rule.
func check(pkgs []pkg, rules []rule) []string {
	var faults []string
	for _, p := range pkgs {
		from := shortPath(p.ImportPath)
		for _, r := range rules {
			if !matches(r.from, from) || r.except != "" && matches(r.except, from) {
				continue
			}
			imports := p.Imports
			if !r.direct {
				imports = slices.Compact(slices.Sorted(slices.Values(slices.Concat(p.Imports, p.Deps))))
			}
			for _, imported := range imports {
				if to := shortPath(imported); to != from && matches(r.to, to) {
					faults = append(faults, fmt.Sprintf("%s may not import %s: %s", from, to, r.why))
				}
			}
		}
	}
	return faults
}

// shortPath removes the module path and "internal/" from the start of an import path. It returns the paths of other
// modules unchanged.
func shortPath(importPath string) string {
	rest, found := strings.CutPrefix(importPath, module)
	if !found {
		return importPath
	}
	return strings.TrimPrefix(rest, "internal/")
}

// matches reports whether one of the patterns of a rule matches a package.
func matches(patterns, pkg string) bool {
	for pattern := range strings.SplitSeq(patterns, ",") {
		if pattern == "..." {
			return true
		}
		if dir, all := strings.CutSuffix(pattern, "/..."); all {
			if pkg == dir || strings.HasPrefix(pkg, dir+"/") {
				return true
			}
		} else if pkg == path.Clean(pattern) {
			return true
		}
	}
	return false
}

func TestCheckReportsOnlyForbiddenImports(t *testing.T) {
	t.Parallel()
	rules := []rule{
		{from: "...", to: "cli/...", except: "cmd/goddard", why: "W1"},
		{from: "store/commitlog/...", to: "store", why: "W2"},
		{from: "client/...", to: "github.com/spf13/...", why: "W3"},
	}
	pkgs := []pkg{
		{ImportPath: module + "cmd/goddard", Imports: []string{module + "internal/cli", "os"}},
		{ImportPath: module + "internal/store/commitlog", Imports: []string{module + "internal/disk/segment"}},
		{ImportPath: module + "internal/store", Imports: []string{module + "internal/store/commitlog", "github.com/spf13/cobra"}},
		{ImportPath: module + "internal/store/commitlog/sync", Imports: []string{module + "internal/store"}},
		{ImportPath: module + "internal/storekeeper", Imports: []string{module + "internal/climate"}},
		{ImportPath: module + "internal/node", Imports: []string{module + "internal/cli/sub"}},
		{ImportPath: module + "client", Deps: []string{"github.com/spf13/cobra"}},
	}
	want := []string{
		"store/commitlog/sync may not import store: W2",
		"node may not import cli/sub: W1",
		"client may not import github.com/spf13/cobra: W3",
	}
	if diff := cmp.Diff(want, check(pkgs, rules)); diff != "" {
		t.Error(diff)
	}
}
