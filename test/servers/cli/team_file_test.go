// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

//go:build testall

package cli_test

import (
	"encoding/json"
	"path/filepath"
	"strings"
	"testing"

	"github.com/goddard-mq/goddard/internal/cli/command"
	"github.com/goddard-mq/goddard/internal/cli/definitions"
	"github.com/goddard-mq/goddard/internal/testcluster/testrun"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/transport/signing"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

const teamFile = `namespace: {name: media, topics: 2, retention: 7d, storedBytes: 1GiB}
topics:
  - {name: clips, queues: 1}
  - {name: drafts, queues: 1}
groups:
  - {name: cutters}
  - {name: idle}
users:
  - {name: lead, role: admin, secretKeyFile: lead.key}
  - {name: cutter, secretKeyFile: cutter.key, produce: [clips], consume: [clips], groups: [cutters]}
  - {name: guest, role: viewer}
quotas:
  - {namespace: media, messages: 5000}
  - {user: cutter, readBytes: 20MiB}
`

// team is a server on which the administrator of the cluster has applied teamFile.
type team struct {
	*guarded
	dir          string
	lead, cutter signing.Credentials
}

func startTeam(t *testing.T) *team {
	m := &team{guarded: startGuarded(t, "--auth", "--console=false", "--set", "enableNamespaces=true"), dir: t.TempDir()}
	m.lead = signing.Credentials{AccessKey: "lead", SecretKey: "the-key-of-the-lead"}
	m.cutter = signing.Credentials{AccessKey: "cutter", SecretKey: "the-key-of-the-cutter"}
	fileWith(t, m.dir, "lead.key", m.lead.SecretKey)
	fileWith(t, m.dir, "cutter.key", m.cutter.SecretKey)
	m.expect(m.admin, m.apply(t), true, "namespace media limited: topics 2, retention 7d, storedBytes 1GiB")
	return m
}

// apply returns the command that applies teamFile with some replacements.
func (m *team) apply(t *testing.T, oldNew ...string) string {
	return "cluster apply --namespace media " + fileWith(t, m.dir, "media.yaml", strings.NewReplacer(oldNew...).Replace(teamFile))
}

func TestTeamAppliesItsOwnFile(t *testing.T) {
	t.Parallel()
	m := startTeam(t)
	m.do("user confine seller shop")
	m.do("quota set --user seller --messages 9")
	m.do("topic create shop%orders -q 1")
	m.expect(m.lead, m.apply(t)+" --prune --dry-run --exit-code", true, "0 changes would be made, 10 unchanged")
	m.expect(m.lead, m.apply(t, "drafts, queues: 1", "drafts, queues: 2"), true, "topic media%drafts changed: queues 1 -> 2")
	m.expect(m.cutter, "produce media%clips m", true, "")
	m.expect(m.cutter, "produce media%drafts m", false, "has no permission")
	m.expect(m.lead, m.apply(t, "produce: [clips], ", ""), true, "loses 'Allow Pub,Sub on Topic:media%clips'")
	m.expect(m.cutter, "produce media%clips m", false, "has no permission")
	m.expect(m.lead, m.apply(t), false, "would get Pub on Topic:media%clips: this needs --force")
	m.expect(m.lead, m.apply(t)+" --force", true, "user cutter changed")

	third := []string{"topics: 2", "topics: 3", "\ngroups:", "\n  - {name: more, queues: 1}\ngroups:"}
	m.expect(m.lead, m.apply(t, third[2:]...)+" --force", false, "exceeds a limit of its namespace")
	m.expect(m.lead, m.apply(t, third...)+" --force", false, "line 1: cannot change the limits of namespace media")
	m.expect(m.lead, m.apply(t, "5000", "5001")+" --force", false, "(messages 5000 -> 5001): the server refuses that")
	m.expect(m.lead, m.apply(t, "guest", "seller")+" --force", false, "not confined to the namespace media")
	m.expect(m.admin, m.apply(t, "guest", "seller")+" --force", false, "not confined to the namespace media")
	m.expect(m.lead, m.apply(t, "role: admin", "role: viewer")+" --force", false, "cannot end its own role")
	m.expect(m.admin, m.apply(t, ", retention: 7d", ""), false, "leaves out (retention: 7d): this needs --force")
	m.expect(m.admin, m.apply(t, third...)+" --dry-run", true, "topic media%more would be created")
	m.expect(m.admin, m.apply(t, third...), true, "topic media%more created")

	ok, exported := m.as(m.lead, "cluster export --namespace media")
	if !ok || strings.Contains(exported, "seller") || strings.Contains(exported, "orders") || strings.Contains(exported, "the-key") {
		t.Fatalf("the team's export: %s", exported)
	}
	again := "cluster apply --namespace media --prune --dry-run --exit-code " + fileWith(t, m.dir, "export.yaml", exported)
	m.expect(m.lead, again, true, "0 changes would be made, 11 unchanged")
	for _, words := range []string{"quota list", "user list"} {
		if ok, text := m.as(m.lead, words); !ok || !strings.Contains(text, "cutter") || strings.Contains(text, "seller") {
			t.Errorf("%s: %s", words, text)
		}
	}
	m.expect(m.lead, "user rotate guest", true, "")
}

func TestRefusalsComeBeforeAnyChangeOfATeam(t *testing.T) {
	t.Parallel()
	m := startTeam(t)
	m.do("user confine seller shop")
	m.do("user rotate cutter --grace 0")
	for want, edit := range map[string][]string{
		"line 10: a rotation has ended this secret key of user cutter": nil,
		"line 11: the name seller belongs to":                          {"guest", "seller"},
		"cannot end its own role":                                      {"role: admin", "role: viewer"},
		"cannot change the limits of namespace media (topics 2 -> 3)":  {"topics: 2", "topics: 3"},
		"cannot change the quota of namespace media":                   {"5000", "5001"},
		"cannot remove the quota of namespace media":                   {"  - {namespace: media, messages: 5000}\n", ""},
	} {
		for _, flags := range []string{" --prune --force --dry-run", " --prune --force"} {
			m.expect(m.lead, m.apply(t, append(edit, "idle", "fresh")...)+flags, false, want)
		}
	}
	m.expect(m.admin, m.apply(t)+" --force", false, "has ended this secret key")
	m.expect(m.cutter, "produce media%clips m", false, "")
	if groups := m.do("group list"); strings.Contains(groups, "fresh") || !strings.Contains(groups, "idle") {
		t.Errorf("a refused file has changed the groups:\n%s", groups)
	}
	m.expect(m.lead, "user rotate seller", false, "only an administrator of the cluster can change that user")
}

func TestExportOfATeamThatIsOutOfReach(t *testing.T) {
	t.Parallel()
	m := startTeam(t)
	m.do("topic create shop%orders -q 1")
	for name, by := range map[string]signing.Credentials{"shop": m.lead, "meida": m.admin} {
		code, out, errOut := runProgram(t, environOf(by), "cluster", "export", "--namespace", name, "-n", m.says["name server"])
		if code != 1 || out != "" || strings.Contains(errOut, "there is no namespace") != (name == "meida") {
			t.Errorf("%s: exit code %d: %s%s", name, code, out, errOut)
		}
	}
}

func TestLimitBelowWhatATeamStores(t *testing.T) {
	t.Parallel()
	m := startTeam(t)
	m.do("produce media%clips " + strings.Repeat("x", 1000))
	testrun.Eventually(t, "the message counts", func() bool { return strings.Contains(m.do("namespace list"), "KiB") })
	m.expect(m.admin, m.apply(t, "1GiB", "100"), false, "so its sends would be refused: this needs --force")
	m.do("namespace limit media --stored-bytes 0")
	defaults := fileWith(t, m.dir, "all.yaml", "namespaces: [{name: '*', storedBytes: 100}]")
	m.expect(m.admin, "cluster apply "+defaults, false, "so its sends would be refused: this needs --force")
	m.expect(m.admin, "namespace limit * --stored-bytes 100", true, "namespace media has reached its limit")
	m.expect(m.admin, m.apply(t, "1GiB", "200"), true, "storedBytes 200") // A higher limit stops nothing.
}

func TestPruneRemovesOnlyWithConsent(t *testing.T) {
	t.Parallel()
	m := startTeam(t)
	m.do("topic create drafts shop%drafts media%RMQ_SYS_TRACE_TOPIC -q 1")
	m.do("produce media%drafts unread")
	less := []string{
		"  - {name: drafts, queues: 1}\n", "", "  - {name: idle}\n", "", "  - {name: guest, role: viewer}\n", "",
		"  - {name: lead, role: admin, secretKeyFile: lead.key}\n", "",
	}
	prune := m.apply(t, less...) + " --prune"
	code, out, errOut := runProgram(t, environOf(m.lead), strings.Fields(prune+" --dry-run --exit-code -o json -n "+m.says["name server"])...)
	var drift struct {
		Changes    []definitions.Change
		Kept       []definitions.Kept
		NeedsForce bool
	}
	err := json.Unmarshal([]byte(out), &drift)
	if code != 3 || err != nil || len(drift.Changes) != 3 || !drift.Changes[0].Removed || len(drift.Kept) != 1 || !drift.NeedsForce {
		t.Errorf("drift: exit code %d, %v: %s%s", code, err, out, errOut)
	}
	m.expect(m.lead, prune, false, "loses 1 unread message")
	m.expect(m.admin, "topic list --all", true, "media%drafts")
	m.expect(m.lead, prune+" --yes", true, "user lead stays: it runs this command\n3 changes")
	m.expect(m.lead, prune+" --dry-run --exit-code", true, "0 changes")
	left := m.do("topic list --all") + m.do("group list") + m.do("user list")
	for name, want := range map[string]bool{
		"media%drafts": false, "media%idle": false, "guest": false, "shop%drafts": true, "\ndrafts": true, "media%RMQ_SYS_TRACE": true, "lead": true,
	} {
		if strings.Contains(left, name) != want {
			t.Errorf("%q is left: %t, in\n%s", name, !want, left)
		}
	}

	noQuota := m.apply(t, append(less, "  - {namespace: media, messages: 5000}\n", "")...) + " --prune --yes"
	m.expect(m.lead, noQuota, false, "remove the quota of namespace media")
	m.expect(m.admin, noQuota, true, "quota of namespace media removed")
	m.expect(m.admin, "cluster apply --namespace media --prune --yes "+fileWith(t, m.dir, "cut.yaml", teamFile[:80]), false, "may be incomplete")

	// The namespace of a context does not count.
	env := append(environOf(m.admin), "XDG_CONFIG_HOME="+t.TempDir(), "HOME="+t.TempDir())
	runProgram(t, env, "context", "set", "c", "--namespace", "media", "-n", m.says["name server"])
	env = append(env, command.ContextVariable+"=c")
	plain := fileWith(t, m.dir, "plain.yaml", "topics: [{name: plain, queues: 1}]")
	if code, _, errOut := runProgram(t, env, "cluster", "apply", plain, "--prune"); code != 2 {
		t.Errorf("--prune with a context: exit code %d: %s", code, errOut)
	}
	if _, out, errOut := runProgram(t, env, "cluster", "apply", plain); !strings.Contains(out, "topic plain created") {
		t.Errorf("with a context: %s%s", out, errOut)
	}
}

func TestPruneKeepsAGroupWithMembers(t *testing.T) {
	t.Parallel()
	m := startTeam(t)
	m.do("group create media%live")
	heartbeat := protocol.HeartbeatData{ClientID: "worker", ConsumerDataSet: []protocol.ConsumerData{{GroupName: "media%live"}}}
	req := &remoting.Command{Code: protocol.HeartBeat, Body: javajson.Marshal(&heartbeat, javajson.Standard)}
	if resp := dialAs(t, m.says["broker"], m.lead).call(req); resp.Code != protocol.Success {
		t.Fatal(resp.Remark)
	}
	m.expect(m.lead, m.apply(t)+" --prune --yes", true, "group media%live stays: it has connected members\n0 changes")
}

func TestTeamsFileWarnsWhereNamespacesAreOff(t *testing.T) {
	t.Parallel()
	g := startGuarded(t, "--auth", "--console=false", "--set", "enableNamespaces=false")
	g.expect(g.admin, "cluster apply "+fileWith(t, t.TempDir(), "media.yaml", "namespace: media"), true, "enableNamespaces=true")
}

func TestTeamsFileStartsADevServerWithoutKeyFiles(t *testing.T) {
	t.Parallel()
	file := fileWith(t, t.TempDir(), "media.yaml", teamFile)
	server := start(t, onFreePorts("--dev", "--apply", file)...)
	_, out, errOut := runProgram(t, nil, "cluster", "export", "-n", server.says["name server"])
	for _, want := range []string{"media%clips", "media%cutters", "storedBytes: 1GiB", "messages: 5000"} {
		if !strings.Contains(out, want) {
			t.Errorf("the server lacks %s: %s%s", want, out, errOut)
		}
	}
	code, _, errOut := runProgram(t, nil, onFreePorts("--auth", "--apply", file, "--data", filepath.Join(t.TempDir(), "data"))...)
	if code != 1 || !strings.Contains(errOut, "secretKeyFile") {
		t.Errorf("without --dev: exit code %d: %s", code, errOut)
	}
}
