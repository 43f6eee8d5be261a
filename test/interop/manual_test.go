// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package interop

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"text/template"
	"time"

	"github.com/goddard-mq/goddard/client"
	"github.com/goddard-mq/goddard/test/interop/rig"
)

// manualPages lists the pages in docs/develop whose code TestManual runs.
var manualPages = []string{"sending.md", "consumer-groups.md", "ordering.md", "retries.md", "filters.md"}

// The code and the commands of the pages have the effects that the pages describe. The code of all pages becomes one
// program for each language. Its template in testdata supplies the functions that the pages leave to the reader.
func TestManual(t *testing.T) {
	t.Parallel()
	code := readManual(t)
	t.Run("Go", func(t *testing.T) {
		t.Parallel()
		nameServer, _ := rig.StartSingle(t)
		source := writeManualProgram(t, "manual.go", code.blocks["go"], nameServer)
		binary := strings.TrimSuffix(source, ".go")
		runInExample(t, ".", nil, "go", "build", "-o", binary, source)
		checkManual(t, code, nameServer, exec.Command(binary))
	})
	t.Run("Java", func(t *testing.T) {
		t.Parallel()
		nameServer, _ := rig.StartSingle(t)
		source := writeManualProgram(t, "Manual.java", code.blocks["java"], nameServer)
		checkManual(t, code, nameServer, rig.JavaProgram(t, "v5", source))
	})
}

func checkManual(t *testing.T, code manualCode, nameServer string, program *exec.Cmd) {
	run := func(commands ...string) {
		for _, line := range commands {
			line, _, _ = strings.Cut(line, " #")
			t.Log(line, "\n", rig.Goddard(t, append(strings.Fields(line)[1:], "-n", nameServer)...))
		}
	}
	run(code.before...)
	sendManualInput(t, nameServer)
	p := startManualProgram(t, nameServer, program)

	p.expect(t, "billing", "order 1", "order 2", "order 3", "order 4", "order 5")
	p.expect(t, "support", "parcel 1", "damaged parcel", "payment 1", "whole amount")
	events := []string{"created", "paid", "paid", "paid", "shipped"}
	p.expect(t, "tracking", events...)
	if got := p.handled(t, "tracking"); !slices.Equal(got, events) {
		t.Errorf("the orderly consumer handled %q, want %q", got, events)
	}
	refunds := []string{"good", "invalid", "slow", "slow", "slow", "flaky", "flaky"}
	p.expect(t, "refunding", refunds...)

	run(code.after...)
	p.expect(t, "refunding", append(refunds, "invalid", "slow")...)
	p.expect(t, "tracking", append(events, "delivered", "paid")...)
}

// manualCode holds the code blocks of the pages.
type manualCode struct {
	blocks map[string][]string // Java and Go code, by language
	before []string            // commands that stand above the Java and Go code of their page
	after  []string            // commands that stand below it
}

func readManual(t *testing.T) manualCode {
	t.Helper()
	codeBlock := regexp.MustCompile("(?s)```(\\w*)\n(.*?)\n```")
	code := manualCode{blocks: map[string][]string{}}
	for _, page := range manualPages {
		text, err := os.ReadFile(filepath.Join("../../docs/develop", page))
		if err != nil {
			t.Fatal(err)
		}
		commands := &code.before
		for _, block := range codeBlock.FindAllStringSubmatch(string(text), -1) {
			switch language := block[1]; language {
			case "sh":
				*commands = append(*commands, strings.Split(block[2], "\n")...)
			case "go", "java":
				code.blocks[language] = append(code.blocks[language], block[2])
				commands = &code.after
			default:
				t.Fatalf("%s has a code block in %q, which this test cannot run", page, language)
			}
		}
	}
	return code
}

// writeManualProgram fills the template for the named source file with code blocks, and returns the path of the result.
func writeManualProgram(t *testing.T, name string, blocks []string, nameServer string) string {
	t.Helper()
	frame, err := template.ParseFiles(filepath.Join("testdata", name+".tmpl"))
	if err != nil {
		t.Fatal(err)
	}
	var filled strings.Builder
	if err := frame.Execute(&filled, blocks); err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), name)
	source := strings.ReplaceAll(filled.String(), "127.0.0.1:9876", nameServer)
	if err := os.WriteFile(path, []byte(source), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// sendManualInput sends the refunds, whose bodies select how the handler fails, and further messages for the filters.
func sendManualInput(t *testing.T, nameServer string) {
	t.Helper()
	producer, err := client.NewProducer(client.NameServers(nameServer), client.SendTimeout(time.Minute))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = producer.Close() }()
	type properties = map[string]string
	_, err = producer.SendBatch(t.Context(), []*client.Message{
		{Topic: "refunds", Body: []byte("good")},
		{Topic: "refunds", Body: []byte("invalid")},
		{Topic: "refunds", Body: []byte("slow")},
		{Topic: "refunds", Body: []byte("flaky")},
		{Topic: "parcels", Body: []byte("no tag")},
		{Topic: "parcels", Body: []byte("other case"), Tag: "Lost"},
		{Topic: "parcels", Body: []byte("damaged parcel"), Tag: "damaged"},
		{Topic: "payments", Body: []byte("no region"), Properties: properties{"amount": "500"}},
		{Topic: "payments", Body: []byte("other region"), Properties: properties{"region": "us", "amount": "500"}},
		{Topic: "payments", Body: []byte("small amount"), Properties: properties{"region": "eu", "amount": "99"}},
		{Topic: "payments", Body: []byte("whole amount"), Properties: properties{"region": "eu", "amount": "500"}},
	})
	if err != nil {
		t.Fatal(err)
	}
}

// manualProgram is a running program with the code of the pages.
type manualProgram struct {
	outputFile string
	exited     chan struct{}
	admin      *client.Admin
}

// startManualProgram starts the command, and kills it when the test ends.
func startManualProgram(t *testing.T, nameServer string, cmd *exec.Cmd) *manualProgram {
	t.Helper()
	admin, err := client.NewAdmin(client.NameServers(nameServer))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = admin.Close() })
	output, err := os.Create(filepath.Join(t.TempDir(), "output"))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = output.Close() }()
	cmd.Stdout, cmd.Stderr = output, output
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	p := &manualProgram{outputFile: output.Name(), exited: make(chan struct{}), admin: admin}
	go func() {
		_ = cmd.Wait()
		close(p.exited)
	}()
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		<-p.exited
		t.Logf("output of the program:\n%s", p.output(t))
	})
	return p
}

func (p *manualProgram) output(t *testing.T) string {
	t.Helper()
	text, err := os.ReadFile(p.outputFile)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// handled returns the bodies that the group's handler has got so far, in the order of the calls.
func (p *manualProgram) handled(t *testing.T, group string) (bodies []string) {
	t.Helper()
	for line := range strings.Lines(p.output(t)) {
		if body, ok := strings.CutPrefix(line, "@"+group+" "); ok {
			bodies = append(bodies, strings.TrimSpace(body))
		}
	}
	return bodies
}

// expect waits until the group has no lag, and checks that its handler has got exactly these bodies, in any order.
func (p *manualProgram) expect(t *testing.T, group string, want ...string) {
	t.Helper()
	what := func() string { return group + " to finish " + strings.Join(want, ", ") }
	eventually(t, 3*time.Minute, what, func() bool {
		select {
		case <-p.exited:
			t.Fatal("the program has exited")
		default:
		}
		return len(p.handled(t, group)) >= len(want) && p.caughtUp(t, group)
	})
	got := p.handled(t, group)
	slices.Sort(got)
	if !slices.Equal(got, slices.Sorted(slices.Values(want))) {
		t.Fatalf("%s handled %q, want %q", group, got, want)
	}
}

// caughtUp reports whether the group has committed the end of all its queues.
func (p *manualProgram) caughtUp(t *testing.T, group string) bool {
	queues, err := p.admin.Progress(t.Context(), group)
	for _, q := range queues {
		if q.Lag() > 0 {
			return false
		}
	}
	return err == nil && len(queues) > 0
}
