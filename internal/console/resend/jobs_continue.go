// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package resend

// A replay that has ended early can be continued once, at any server. A second time would send its rest twice.

import (
	"context"
	"errors"
	"net/http"
	"slices"

	"github.com/goddard-mq/goddard/internal/console/apierror"
	"github.com/goddard-mq/goddard/internal/console/shared"
)

func continuedBefore(id string) error {
	return apierror.Refused(http.StatusConflict, "job %s has been continued already: nothing was sent", id)
}

// Continuable returns the id of the job of a group whose rest is the replay r, or "" if there is none. It fails if that
// job has been continued.
func (j *Jobs) Continuable(group string, r ReplayState) (id string, err error) {
	for _, s := range j.Replays(group) { // The newest one counts, because a continuation can end where it began.
		old := s.Replay
		sameTimes := old.From.UnixMilli() == r.From.UnixMilli() && old.Until.UnixMilli() == r.Until.UnixMilli()
		if s.Error == "" || !sameTimes || old.Topic != r.Topic || old.Next != r.Next {
			continue
		}
		if s.Continued {
			return "", continuedBefore(s.ID)
		}
		return s.ID, nil
	}
	return "", nil
}

// Continue notes that the caller sends the rest of a job. It succeeds once for each job. The group must be reserved.
// While the metadata cannot be changed, only the server of the job can continue it.
func (j *Jobs) Continue(ctx context.Context, id string) error {
	err := j.store.Continue(ctx, id)
	if errors.Is(err, shared.ErrContinued) {
		return continuedBefore(id)
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	i := slices.IndexFunc(j.list, func(x *job) bool { return x.ID == id })
	switch {
	case i < 0:
		return err
	case j.list[i].Continued:
		return continuedBefore(id)
	}
	j.list[i].Continued = true // The other servers get this with the next report, if the store has failed.
	return nil
}
