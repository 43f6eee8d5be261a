// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package messagecmd

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/messageadmin"
	"github.com/goddard-mq/goddard/internal/cli/command"
)

// findAnywhere is like find, but looks for a key or unique id in all topics if the query has no topic. If that search
// is incomplete, it returns the messages found together with an error.
func (f *getFlags) findAnywhere(
	cmd *cobra.Command, a *admin.Conn, id string, q messageadmin.KeyQuery,
) ([]*messageadmin.Stored, error) {
	if q.Topic != "" || id != "" {
		if found, err := f.find(cmd, a, id, q); !errors.Is(err, errNoOffsetID) {
			return found, err
		}
	}
	found, err := f.inAllTopics(cmd, a, q)
	if err == nil && len(found) == 0 {
		err = fmt.Errorf("%w: the search of all topics that you may read for %q has no result",
			messageadmin.ErrNoMessage, q.Key)
	}
	slices.SortStableFunc(found, func(m, o *messageadmin.Stored) int {
		return cmp.Compare(m.StoreTimestamp, o.StoreTimestamp)
	})
	return found, err
}

func (f *getFlags) inAllTopics(
	cmd *cobra.Command, a *admin.Conn, q messageadmin.KeyQuery,
) ([]*messageadmin.Stored, error) {
	if command.NamespaceOf(cmd) != "" { // the messages of other namespaces would count against the limit
		return f.inEachTopic(cmd, a, q)
	}
	all, err := messageadmin.SearchKey(cmd.Context(), a, f.Target, q)
	switch {
	case errors.Is(err, messageadmin.ErrNoSearch):
		return f.inEachTopic(cmd, a, q)
	case all == nil:
		return nil, err
	case err == nil && all.Searched < all.Topics:
		err = fmt.Errorf("only %d of %d topics were searched: name the topic with --topic", all.Searched, all.Topics)
	}
	return all.Messages, err
}

// inEachTopic sends one query for each topic of the command's namespace.
func (f *getFlags) inEachTopic(
	cmd *cobra.Command, a *admin.Conn, q messageadmin.KeyQuery,
) ([]*messageadmin.Stored, error) {
	return messageadmin.InEachTopic(cmd.Context(), a, f.Target, q, func(topic string) bool { return command.InNamespace(cmd, topic) })
}
