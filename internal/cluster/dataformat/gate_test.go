// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package dataformat

import (
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/disk/vfs"
)

// group is a directory, a clock and the answer to Options.Members.
type group struct {
	t       *testing.T
	o       Options
	now     time.Time
	members []Member
	err     error
	asked   int
}

func newGroup(t *testing.T) *group {
	g := &group{t: t, now: time.Unix(1e9, 0)}
	g.o = Options{FS: vfs.OS, Root: t.TempDir(), Now: func() time.Time { return g.now }}
	g.o.Members = func() ([]Member, error) {
		g.asked++
		return g.members, g.err
	}
	return g
}

func (g *group) open() *Gate {
	g.t.Helper()
	gate, err := Open(g.o)
	if err != nil {
		g.t.Fatal(err)
	}
	return gate
}

// refused checks that Require fails with a text, and leaves the directory as it is.
func (g *group) refused(gate *Gate, text string) {
	g.t.Helper()
	g.now = g.now.Add(askPause)
	if err := gate.Require(Reversible); !errors.Is(err, ErrNotAll) || !strings.Contains(err.Error(), text) {
		g.t.Fatalf("Require: %v, want a refusal with %q", err, text)
	}
	if _, err := os.Stat(versionPath(g.o.Root)); err == nil || gate.Allows(Reversible) {
		g.t.Fatal("the format has risen")
	}
}

func (g *group) allowed(gate *Gate) {
	g.t.Helper()
	g.now = g.now.Add(askPause)
	if err := gate.Require(Reversible); err != nil {
		g.t.Fatal(err)
	}
	if v, err := Read(vfs.OS, g.o.Root); v != Reversible || err != nil || !gate.Allows(Reversible) {
		g.t.Fatalf("the directory has format %d: %v", v, err)
	}
}

func (g *group) admit(gate *Gate, addr string, version int) func() {
	g.t.Helper()
	disconnected, err := gate.Admit(addr, version)
	if err != nil {
		g.t.Fatal(err)
	}
	return disconnected
}

func TestFormatRisesWithTheFirstNeedOnly(t *testing.T) {
	t.Parallel()
	g := newGroup(t)
	gate := g.open()
	if files, _ := os.ReadDir(g.o.Root); gate.Stored() != Base || len(files) > 0 || gate.Require(Base) != nil || g.asked > 0 {
		t.Fatalf("a new directory has format %d and the files %v", gate.Stored(), files)
	}
	g.allowed(gate)
	g.err = errors.New("nobody answers")
	g.allowed(g.open())
	if g.asked != 1 {
		t.Errorf("the members were asked %d times", g.asked)
	}
}

func TestRequireNamesTheBrokersToUpgrade(t *testing.T) {
	t.Parallel()
	g := newGroup(t)
	gate := g.open()
	g.members = []Member{{"new:1", Full}, {"old:1", Base}, {"away:1", 0}}
	g.refused(gate, ": start away:1 or remove it from the group (its format is unknown); upgrade old:1 (format 2)")
	if err := gate.Require(Reversible); err == nil || g.asked != 1 {
		t.Errorf("at once again: %v, asked %d times", err, g.asked)
	}
	g.members, g.err = nil, errors.New("no leader")
	g.refused(gate, "no leader")
	g.members, g.err = []Member{{"new:1", Full}, {"newer:1", Current + 1}}, nil
	g.allowed(gate)
}

func TestOlderPeerWithoutControllers(t *testing.T) {
	t.Parallel()
	for name, resolve := range map[string]func(*group, *Gate){
		"it is upgraded":       func(g *group, gate *Gate) { g.admit(gate, "10.0.0.2:4001", Current) },
		"it never comes again": func(g *group, _ *Gate) { g.now = g.now.Add(forgetAfter) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			g := newGroup(t)
			gate := g.open()
			disconnected := g.admit(gate, "10.0.0.2:4000", Base)
			g.now = g.now.Add(2 * forgetAfter)
			g.refused(gate, "upgrade the broker on 10.0.0.2")
			disconnected()
			g.refused(gate, "upgrade and start the broker on 10.0.0.2")
			gate = g.open() // the master restarts
			g.admit(gate, "10.0.0.3:4000", Current)
			g.refused(gate, "upgrade and start the broker on 10.0.0.2")
			resolve(g, gate)
			g.allowed(gate)
			if _, err := gate.Admit("10.0.0.2:4002", Base); err == nil || !strings.Contains(err.Error(), "upgrade it") {
				t.Errorf("an older peer after the format has risen: %v", err)
			}
		})
	}
}

func TestMasterWaitsForSlavesOfAnOlderBinary(t *testing.T) {
	t.Parallel()
	g := newGroup(t)
	g.o.HadPeers = true
	gate := g.open()
	g.refused(gate, "start the other brokers of the group")
	g.admit(gate, "10.0.0.2:4000", Current)()
	g.allowed(g.open())
}

func TestPeerHoldsBackOnlyFormatsThatItLacks(t *testing.T) {
	t.Parallel()
	g := newGroup(t)
	g.o.HadPeers = true
	g.admit(g.open(), "10.0.0.2:4000", V10)()
	g.allowed(g.open())
	if err := g.open().FinishAndRaise(V11); !errors.Is(err, ErrNotAll) || !strings.Contains(err.Error(), "10.0.0.2") {
		t.Errorf("with a peer of the previous release that is away: %v", err)
	}
}

func TestFormatsBetweenTheLevels(t *testing.T) {
	t.Parallel()
	for stored, finished := range map[int]int{3: Reversible, 4: Reversible, 5: V10, 8: V10, 9: V10, 10: V10} {
		g := newGroup(t)
		g.err = errors.New("nobody answers")
		if err := Mark(vfs.OS, g.o.Root, stored); err != nil {
			t.Fatal(err)
		}
		gate := g.open()
		if got, _ := Read(vfs.OS, g.o.Root); got != stored || gate.Finished() != finished {
			t.Errorf("format %d: opened as %d, and finished at %d, want %d", stored, got, gate.Finished(), finished)
		}
		possible, err := gate.Possible(finished), gate.Require(finished)
		if got, _ := Read(vfs.OS, g.o.Root); !possible || err != nil || got != finished {
			t.Errorf("format %d: possible %t, raised to %d: %v", stored, possible, got, err)
		}
		if err := gate.Require(finished + 1); !errors.Is(err, ErrNotFinished) {
			t.Errorf("format %d: above the finished format: %v", stored, err)
		}
	}
}

func TestOnlyJavaAndThePreviousReleaseAreAdmitted(t *testing.T) {
	t.Parallel()
	gate := newGroup(t).open()
	for format, admitted := range map[int]bool{Base: true, 3: false, Full: false, V10: true, Current: true} {
		_, err := gate.Admit("10.0.0.2:4000", format)
		if (err == nil) != admitted || (err != nil && !strings.Contains(err.Error(), "upgrade the cluster to 1.5.0 first")) {
			t.Errorf("format %d: %v", format, err)
		}
	}
}

func TestPromotedSlaveRemembersItsOlderMaster(t *testing.T) {
	t.Parallel()
	g := newGroup(t)
	gate := g.open()
	gate.Follow("10.0.0.1:10912", Base)()
	g.refused(gate, "10.0.0.1")
}

func TestControllersDecideAboutPeersThatHaveLeft(t *testing.T) {
	t.Parallel()
	g := newGroup(t)
	g.o.Complete, g.o.HadPeers = true, true
	gate := g.open()
	disconnected := g.admit(gate, "10.0.0.2:4000", Base)
	g.refused(gate, "10.0.0.2")
	disconnected()
	g.allowed(gate)
}

func TestVersionFile(t *testing.T) {
	t.Parallel()
	for content, want := range map[string]string{
		"3\n": "", "3\r\nmore\n": "", "1": "",
		"4": "", "5": "", "6": "", "7": "", "8": "", "9": "", "10": "", "11": "",
		"12\n":  "has format 12, and this binary understands formats up to 11",
		"three": "instead of a number", "-3": "instead of a number", "": "formatVersion",
	} {
		g := newGroup(t)
		if err := os.WriteFile(versionPath(g.o.Root), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		_, err := Open(g.o)
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) || errors.Is(err, ErrNewer) != (content == "12\n") {
			t.Errorf("%q: %v, want %q", content, err, want)
		}
	}
}

func TestFormatStaysIfItCannotBeSaved(t *testing.T) {
	t.Parallel()
	g := newGroup(t)
	gate := g.open()
	if err := os.Remove(g.o.Root); err != nil {
		t.Fatal(err)
	}
	if gate.Require(Reversible) == nil || gate.Raise(Reversible) == nil || gate.Raise(Current+1) == nil || gate.Stored() != Base {
		t.Errorf("the format is %d without a file", gate.Stored())
	}
}

func TestRetiredMasterDoesNotHoldTheFormatBack(t *testing.T) {
	t.Parallel()
	retire := func() (*group, *Gate) {
		g := newGroup(t)
		gate := g.open()
		gate.Follow("192.0.2.1:10912", Base)()
		g.members = []Member{{"192.0.2.1:10911", Base}}
		g.refused(gate, "upgrade 192.0.2.1:10911")
		gate.RetireMaster("192.0.2.1:10911")
		return g, gate
	}
	g, gate := retire()
	g.allowed(gate)

	g, _ = retire()
	g.members = nil
	g.allowed(g.open())

	g, gate = retire()
	g.members = append(g.members, Member{"192.0.2.2:10911", Base})
	g.refused(gate, "upgrade 192.0.2.2:10911")

	g, gate = retire()
	g.admit(gate, "192.0.2.1:40000", Base)
	g.refused(gate, "upgrade the broker on 192.0.2.1")
}
