// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package upgrade

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/background"
	"github.com/goddard-mq/goddard/internal/broker/state"
	"github.com/goddard-mq/goddard/internal/broker/state/statelog"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/disk/statefile"
	"github.com/goddard-mq/goddard/internal/wire/javajson"
)

const fileName = "upgrade.json"

// progress is the content of the file. Records and pages have only Finished and Stored.
type progress struct {
	Finished      int   `json:"finishedFormat"`
	Stored        int   `json:"storedFormat,omitempty"` // the format of the master's records; not in the file
	WaitedSeconds int64 `json:"waitedSeconds,omitempty"`
	Newest        int   `json:"newestFormat,omitempty"` // for which the broker has waited
	LogEnd        int64 `json:"logEnd,omitempty"`       // when the broker stopped
}

func decode(b []byte) (p progress, err error) {
	if err := javajson.Unmarshal(b, &p); err != nil {
		return progress{}, fmt.Errorf("decode the state of the upgrade: %w", err)
	}
	return p, nil
}

// Component returns the entry for the list of the broker's stateful parts. A lost file only makes the upgrade wait again.
func (u *Upgrade) Component() state.Component {
	return state.Component{
		Name: "finished upgrades", Kind: statelog.Upgrade.Name, Files: []string{fileName}, Derived: true,
		Apply: u.apply, Page: func(string) ([]byte, string) { return u.encode(), "" }, Restore: u.restore,
		Run: u.lead, Close: u.close,
	}
}

func (u *Upgrade) path() string { return filepath.Join(u.d.Root, "config", fileName) }

func (u *Upgrade) encode() []byte {
	p := progress{Finished: u.d.Format.Finished(), Stored: u.d.Format.Stored()}
	return javajson.Marshal(&p, javajson.Standard)
}

func (u *Upgrade) load() {
	var saved progress
	_, err := statefile.Peek(u.d.FS, u.path(), func(b []byte) (err error) { saved, err = decode(b); return err })
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		u.d.Logger.Warn("cannot read how long the upgrade has waited: its delay begins again", "err", err)
	}
	u.d.Format.Finish(saved.Finished)
	// The delay should begin again if the broker has crashed, or has been rolled back to the previous version and then
	// upgraded again. The end of the log normally reveals both cases:
	//  1. At a clean stop, Upgrade.close saves the time waited so far, and the offset at which the log ends.
	//  2. A run that crashes, or that uses the previous version, does not save these values.
	//  3. If that run has appended to the log, the log no longer ends at the saved offset. The saved time is then
	//     ignored.
	if saved.Newest == dataformat.Current && saved.LogEnd == u.d.LogEnd() {
		u.waited.Store(int64(time.Duration(saved.WaitedSeconds) * time.Second))
	}
}

// save writes the file. A failure is only logged, because a broker with a full disk must start and stop.
func (u *Upgrade) save(p progress) {
	if err := statefile.Write(u.d.FS, u.path(), javajson.Marshal(&p, javajson.Standard)); err != nil {
		u.d.Logger.Warn("cannot save the state of the upgrade: after a restart, it may wait to be finished again", "err", err)
	}
}

// inherit finishes the upgrade to a format without raising the format of the directory.
func (u *Upgrade) inherit(format int) {
	if min(format, dataformat.Current) > u.d.Format.Finished() {
		u.d.Format.Finish(format)
		u.save(progress{Finished: u.d.Format.Finished()})
	}
	u.Wake()
}

func (u *Upgrade) apply(change []byte, _ int64) error {
	p, err := decode(change)
	if err != nil {
		return err
	}
	defer u.Wake()
	return u.d.Format.Raise(p.Finished)
}

// restore takes the state of the upgrade from a copy of the master's tables. The copy replaces all earlier state
// records, so it must also raise the format: the master may have raised its own since this replica connected.
func (u *Upgrade) restore(pages [][]byte) error {
	for _, page := range pages {
		p, err := decode(page)
		if err != nil {
			return err
		}
		u.inherit(p.Finished)
		if err := u.d.Format.Raise(p.Stored); err != nil {
			return err
		}
	}
	return nil
}

func (u *Upgrade) lead(ctx context.Context) error {
	u.leads.Store(true)
	defer u.leads.Store(false)
	u.Wake()
	<-ctx.Done()
	return nil
}

func (u *Upgrade) close() error {
	if !u.finished() {
		u.save(progress{
			Finished: u.d.Format.Finished(), WaitedSeconds: u.waited.Load() / int64(time.Second), Newest: dataformat.Current, LogEnd: u.d.LogEnd(),
		})
	}
	return nil
}

// Wake makes Run look at the upgrade soon, for example after a change of the settings. It does not block.
func (u *Upgrade) Wake() { background.Notify(u.wake) }
