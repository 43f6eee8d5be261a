// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package clustercmd

import (
	"bufio"
	"maps"
	"slices"
	"strings"

	"github.com/goddard-mq/goddard/internal/cli/definitions"
	"github.com/goddard-mq/goddard/internal/cli/render"
)

// print prints the changes. needsForce is true if a run without --force would refuse them, or ask.
func (p *applyPlan) print(needsForce bool) error {
	if p.Output.Value == "json" {
		return render.PrintJSON(p.cmd.OutOrStdout(), struct {
			DryRun     bool                 `json:"dryRun"`
			Changes    []definitions.Change `json:"changes"`
			Unchanged  int                  `json:"unchanged"`
			Kept       []definitions.Kept   `json:"kept,omitempty"`
			NeedsForce bool                 `json:"needsForce,omitempty"`
		}{p.dryRun, append([]definitions.Change{}, p.file.Changes...), p.file.Unchanged, p.pruning.Kept, needsForce})
	}
	out := bufio.NewWriter(p.cmd.OutOrStdout()) // Flush returns its errors.
	for _, c := range p.file.Changes {
		_, _ = render.Fprintln(out, p.sentence(c, p.dryRun))
	}
	for _, k := range p.pruning.Kept {
		_, _ = render.Fprintf(out, "%s %s stays: %s\n", k.Kind, k.Name, k.Reason)
	}
	changes := render.Counted(int64(len(p.file.Changes)), "change")
	if p.dryRun {
		changes += " would be made"
	}
	_, _ = render.Fprintf(out, "%s, %d unchanged\n", changes, p.file.Unchanged)
	return out.Flush()
}

// sentence returns the line for a change that has been made, or only planned.
func (p *applyPlan) sentence(c definitions.Change, planned bool) string {
	text := c.Kind + " " + c.Name + " "
	if c.Kind == "quota" {
		text = "quota of " + c.Name + " "
	}
	if planned {
		text += "would be "
	}
	switch {
	case c.Removed:
		text += "removed"
	case c.New && c.Kind == "namespace":
		text += "limited"
	case c.New:
		text += "created"
	default:
		text += "changed"
	}
	if len(c.Brokers) > 0 && !slices.Equal(c.Brokers, p.old.Brokers) {
		text += " at " + strings.Join(c.Brokers, ", ")
	}
	if c.Text != "" {
		text += ": " + c.Text
	}
	if own := p.old.Others[c.Name]; c.Kind == "setting" && len(own) > 0 {
		text += "; set separately at " + strings.Join(slices.Sorted(maps.Keys(own)), ", ")
	}
	return text
}
