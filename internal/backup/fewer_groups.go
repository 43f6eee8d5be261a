// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package backup

import (
	"context"
	"fmt"
	"slices"
)

// noticeFewerGroups names the broker groups that the previous backup has, but m lacks. Either they were retired, or
// they are down and the name server does not know them, for example because it is RocketMQ's.
func noticeFewerGroups(ctx context.Context, o *CreateOptions, m *Manifest) {
	list, err := names(ctx, o.Archive)
	if err != nil || len(list) == 0 {
		return // An unreadable earlier backup must not prevent a new one.
	}
	last := &list[len(list)-1]
	if last.load(ctx, o.Archive) != nil || last.Manifest == nil || !m.Identity().Owns(last.Manifest) {
		return
	}
	for _, old := range last.Manifest.Groups {
		if !slices.ContainsFunc(m.Groups, func(g Group) bool { return g.Name == old.Name }) {
			o.Notice(fmt.Sprintf("this backup lacks %s, which the previous one has: "+
				"unless that broker group is retired, start it and back up again", old.Name))
		}
	}
}
