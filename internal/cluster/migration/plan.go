// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package migration

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/config"
)

// Plan is how a broker group moves to Goddard.
type Plan struct {
	Cluster     string   `json:"cluster"`
	Group       string   `json:"brokerName"`
	Master      string   `json:"master"`
	Source      *Source  `json:"-"` // nil: the master runs Goddard
	NameServers []string `json:"-"`
	SpareID     int64    `json:"-"` // a brokerId that no member has

	// ChooseWays sets the rest.
	Runs     string   `json:"runs"`          // "Goddard", or "RocketMQ" with its version
	Way      Way      `json:"way,omitempty"` // the recommended one; "": the group has moved
	Ways     []Way    `json:"possibleWays,omitempty"`
	Ready    bool     `json:"ready"` // Way loses nothing
	Findings Findings `json:"findings,omitempty"`
	Commands []string `json:"commands,omitempty"` // lines for a POSIX shell
}

// ChooseWays completes the plans of the broker groups behind the same name servers. It chooses the simplest way in which no send fails.
// accepted names the rules whose loss the operator has accepted.
func ChooseWays(plans []*Plan, accepted ...string) {
	for _, p := range plans {
		p.Runs, p.Ready = "Goddard", true
		if p.Source != nil {
			p.choose()
		}
	}
	mirrored := slices.ContainsFunc(plans, func(p *Plan) bool { return p.Way == Mirror })
	for _, p := range plans {
		if mirrored && p.Way == Live { // a mirror follows all groups
			p.Way = Mirror
		}
		if p.Source != nil {
			p.Ready, p.Commands = p.Findings.Refusal(p.Way, accepted) == nil, p.commands()
		}
	}
}

func (p *Plan) choose() {
	p.Runs = "RocketMQ " + strings.ReplaceAll(strings.TrimPrefix(p.Source.Version, "V"), "_", ".")
	p.Findings = Check(p.Source)
	p.Ways = slices.DeleteFunc([]Way{Live, Mirror, InPlace}, func(w Way) bool { return len(p.Findings.For(w).With(Impossible)) > 0 })
	p.Way = p.Ways[0] // a mirror is always possible
}

func (p *Plan) commands() []string {
	nameServers := strings.Join(p.NameServers, ";")
	choice := " --auth=off"
	for _, key := range []string{"aclEnable", "authenticationEnabled", "authorizationEnabled"} {
		if config.AsksForProtection(config.KV{Key: key, Value: p.Source.Settings[key]}) {
			choice = "" // The new server then refuses to start until it has access control too.
		}
	}
	if p.Way == Live {
		return append(p.writeSettings("brokerName="+p.Group, "namesrvAddr="+nameServers, "brokerRole=SLAVE", fmt.Sprint("brokerId=", p.SpareID)),
			"goddard broker -c goddard.conf --data /var/lib/goddard"+choice+"   # on the new machine",
			fmt.Sprintf("goddard broker promote %s -c %s -n %s", quote(p.Group), quote(p.Cluster), quote(nameServers)),
			"sh bin/mqshutdown broker   # on the old machine")
	}
	return append(p.writeSettings(),
		"goddard nameserver -c namesrv.conf"+choice+"   # instead of each Java name server, one after the other",
		fmt.Sprintf("goddard server -c goddard.conf --data /var/lib/goddard --listen 0.0.0.0 --mirror %s%s"+
			"   # on the machine MIRROR, once for all groups", quote(nameServers), choice),
		"goddard mirror status -n MIRROR:9876",
		"goddard mirror promote -n MIRROR:9876")
}

// writeSettings returns the lines of a command that writes the configuration file of the new server, with the settings of the data.
// It leaves out those of RocketMQ's defaults that Goddard replaces.
func (p *Plan) writeSettings(settings ...string) []string {
	settings = append(settings, "brokerClusterName="+p.Cluster)
	for _, key := range config.DataKeys() {
		if value := p.Source.Settings[key]; value != "" {
			if key == CheckLimit {
				value = ChecksBeforeMove(value)
			}
			if !config.Known(key) || !slices.Contains(config.RocketMQValues, config.KV{Key: key, Value: value}) {
				settings = append(settings, key+"="+value)
			}
		}
	}
	lines := []string{`printf '%s\n' \`}
	for _, setting := range settings {
		lines = append(lines, "  "+quote(setting)+` \`)
	}
	return append(lines, "  > goddard.conf")
}

var plainWord = regexp.MustCompile(`^[\w%+,./:=@-]+$`)

// quote returns text as one word of a POSIX shell.
func quote(text string) string {
	if plainWord.MatchString(text) {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}
