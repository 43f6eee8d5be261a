// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package command

// The output of a dry run.

import (
	"errors"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/change"
	"github.com/goddard-mq/goddard/internal/admin/safety"
	"github.com/goddard-mq/goddard/internal/cli/render"
)

// ErrDrift is returned by a dry run that has found changes, if the user has asked for an exit code that says so.
var ErrDrift = errors.New("the cluster differs from the file")

// jsonPlan is the JSON form of a plan. Its fields have the same names as in the HTTP API.
type jsonPlan struct {
	NeedsConfirmation bool          `json:"needsConfirmation"`
	Lost              []jsonItem    `json:"lost"`
	Stays             []jsonItem    `json:"stays"`
	Effects           []jsonItem    `json:"effects"`
	Warnings          []jsonWarning `json:"warnings"`
}

type jsonItem struct {
	Kind          change.Kind `json:"kind"`
	Count         int64       `json:"count"`
	Group         string      `json:"group,omitempty"`
	Topic         string      `json:"topic,omitempty"`
	IgnoresFilter bool        `json:"ignoresFilter,omitempty"`
	Text          string      `json:"text"`
}

type jsonWarning struct {
	Kind safety.Kind `json:"kind"`
	Text string      `json:"text"`
}

func jsonPlanOf(plan *change.Plan) jsonPlan {
	p := jsonPlan{
		NeedsConfirmation: plan.NeedsAnswer(),
		Lost:              jsonItemsOf(plan.Lost),
		Stays:             jsonItemsOf(plan.Stays),
		Effects:           jsonItemsOf(plan.Effects),
		Warnings:          []jsonWarning{},
	}
	for _, w := range plan.Remarks() {
		p.Warnings = append(p.Warnings, jsonWarning{w.Kind, w.String()})
	}
	return p
}

func jsonItemsOf(items []change.Item) []jsonItem {
	all := make([]jsonItem, len(items))
	for i, item := range items {
		all[i] = jsonItem{item.Kind, item.Count, item.Group, item.Topic, item.IgnoresFilter, item.Text.String()}
	}
	return all
}

// ReportPlan prints the plan of a dry run that has no other output.
func ReportPlan(cmd *cobra.Command, output string, plan *change.Plan) error {
	if output == "json" {
		return render.PrintJSON(cmd.OutOrStdout(), map[string]any{"dryRun": true, "plan": jsonPlanOf(plan)})
	}
	return printPlan(cmd.OutOrStdout(), plan)
}

// ReportPlanAt is ReportDone for a dry run, followed by its plan. In JSON, the line of each broker has the whole plan.
func ReportPlanAt(cmd *cobra.Command, output, what, name string, at []admin.Broker, plan *change.Plan) error {
	if output != "json" {
		if err := ReportDone(cmd, output, what, name, at, ""); err != nil {
			return err
		}
		return printPlan(cmd.OutOrStdout(), plan)
	}
	for _, b := range at {
		line := doneLine(what, name, b)
		line["plan"] = jsonPlanOf(plan)
		if err := render.PrintJSON(cmd.OutOrStdout(), line); err != nil {
			return err
		}
	}
	return nil
}
