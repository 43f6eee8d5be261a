// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package command

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/access/namespace"
	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/groupadmin"
	"github.com/goddard-mq/goddard/internal/admin/topicadmin"
	"github.com/goddard-mq/goddard/internal/config"
)

const (
	similarTimeout = 2 * time.Second
	mostSimilar    = 3
)

// similarTo returns names of existing topics or groups that the user may have meant; none if the cluster does not
// respond.
func (c *Connection) similarTo(missing *admin.MissingError) []string {
	a, err := c.Admin(similarTimeout)
	if err != nil {
		return nil
	}
	defer func() { _ = a.Close() }()
	ctx, cancel := context.WithTimeout(context.Background(), similarTimeout)
	defer cancel()
	var names []string
	if errors.Is(missing, groupadmin.ErrNoGroup) {
		groups, _ := groupadmin.Groups(ctx, a, admin.AllClusters)
		names = slices.Sorted(maps.Keys(groups))
	} else {
		names, _ = topicadmin.Topics(ctx, a)
	}
	return similar(missing.Name, names)
}

// WarnIfNoTopics prints a warning if a namespace has no topics, and names similar ones that have some. It prints nothing
// for JSON, or if the cluster does not respond.
func (f *ClusterFlags) WarnIfNoTopics(cmd *cobra.Command, name string) {
	if f.Output.Value == "json" {
		return
	}
	a, err := f.Admin(similarTimeout)
	if err != nil {
		return
	}
	defer func() { _ = a.Close() }()
	topics, err := topicadmin.Topics(cmd.Context(), a)
	used := map[string]bool{}
	for _, topic := range topics {
		used[namespace.OfName(topic)] = true
	}
	if err != nil || used[name] {
		return
	}
	hint := "see 'goddard namespace list'"
	if names := similar(name, slices.Sorted(maps.Keys(used))); len(names) > 0 {
		hint = "did you mean " + strings.Join(names, " or ") + "?"
	}
	cmd.PrintErrf("goddard: namespace %s has no topics yet: %s\n", name, hint)
}

// similar returns the names that differ from name by a typing error or two, the closest first.
func similar(name string, names []string) []string {
	most := min(2, len(name)/3)
	var found [3][]string
	for _, other := range names {
		if d := config.Distance(strings.ToLower(name), strings.ToLower(other)); d <= most {
			found[d] = append(found[d], other)
		}
	}
	all := slices.Concat(found[:]...)
	return all[:min(len(all), mostSimilar)]
}
