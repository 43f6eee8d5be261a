// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package command

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/change"
	"github.com/goddard-mq/goddard/internal/admin/safety"
	"github.com/goddard-mq/goddard/internal/cli/render"
)

// RefuseLoss returns an error if a change of a topic would make messages unreadable, or could not be checked.
func RefuseLoss(warnings safety.Warnings) error {
	if w := warnings.First(safety.Unreadable); w != nil {
		return Usagef("%s: --read-queues must be at least --write-queues", w)
	}
	if w := warnings.First(safety.LastValues); w != nil {
		return fmt.Errorf("%s: copy them with 'goddard topic export --latest', and use --force", w)
	}
	if w := warnings.First(safety.History); w != nil {
		return fmt.Errorf("%s. To make the change anyway, use --force", w)
	}
	if w := warnings.First(safety.Unread); w != nil {
		return fmt.Errorf("%s: use 'goddard topic shrink', which waits until they are consumed, or --force", w)
	}
	if err := warnings.Incomplete(); err != nil {
		return fmt.Errorf("%w, or use --force", err)
	}
	return nil
}

// AddAttributes adds the values of --attribute to the changes of attributes in a request.
func AddAttributes(changes map[string]string, texts []string, mayRemove bool) error {
	for _, text := range texts {
		name, value, ok := strings.Cut(text, "=")
		switch {
		case ok && name != "":
			changes["+"+name] = value
		case !ok && strings.HasPrefix(text, "-") && mayRemove:
			changes[text] = ""
		default:
			return Usagef("--attribute %s: want NAME=VALUE", text)
		}
	}
	return nil
}

// ReportDone prints the brokers that applied a change.
func ReportDone(cmd *cobra.Command, output, what, name string, done []admin.Broker, details string) error {
	for _, b := range done {
		var err error
		if output == "json" {
			err = render.PrintJSON(cmd.OutOrStdout(), doneLine(what, name, b))
		} else {
			_, err = render.Fprintf(cmd.OutOrStdout(), "%s %s at %s%s\n", name, what, b, details)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// doneLine returns the JSON object of ReportDone for one broker.
func doneLine(what, name string, b admin.Broker) map[string]any {
	return map[string]any{"name": name, "done": what, "cluster": b.Cluster, "broker": b.Name, "addr": b.Addr}
}

// Update applies the plan of new settings, which configs has by broker group. It returns the changed brokers, sorted,
// and the word for ReportDone. With dryRun, it returns those that would be changed.
func Update[C any](
	ctx context.Context, plan *change.Plan, configs map[string]C, dryRun bool,
) (at []admin.Broker, done string, err error) {
	if dryRun {
		at, err = plan.Admin.Masters(ctx, admin.AllClusters)
		return slices.DeleteFunc(at, func(b admin.Broker) bool { _, has := configs[b.Name]; return !has }), "would be updated", err
	}
	at, err = plan.Apply(ctx)
	slices.SortFunc(at, func(a, b admin.Broker) int { return cmp.Compare(a.Name, b.Name) })
	return at, "updated", err
}
