// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package diagnostics

import (
	"archive/zip"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"runtime"
	"runtime/pprof"
	"time"

	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"

	"github.com/goddard-mq/goddard/internal/admin/diagnosis"
	"github.com/goddard-mq/goddard/internal/config"
	"github.com/goddard-mq/goddard/internal/sleep"
)

// maxArchiveBytes keeps the compressed files of a server within one response.
const maxArchiveBytes = 12 << 20

var (
	errTooLarge   = fmt.Errorf("cut off: the files of a server may have %d MiB", maxArchiveBytes>>20)
	errNoProfiles = errors.New("without access control, they need the cluster key, a command on the machine of the server, or --remote-pprof")
)

// archive builds the ZIP archive of a server. A file that fails does not prevent the others.
type archive struct {
	data    bytes.Buffer
	zip     *zip.Writer
	file    io.Writer // that is being written
	omitted []error
}

func (a *archive) Write(b []byte) (int, error) {
	if a.data.Len()+len(b) > maxArchiveBytes {
		return 0, errTooLarge
	}
	return a.file.Write(b)
}

func (a *archive) add(name string, write func(io.Writer) error) {
	var err error
	if a.file, err = a.zip.CreateHeader(&zip.FileHeader{Name: name, Method: zip.Deflate, Modified: time.Now()}); err == nil {
		err = write(a)
	}
	if err != nil {
		a.omitted = append(a.omitted, fmt.Errorf("%s: %w", name, err))
	}
}

// files returns the part of a debug bundle for this process. Metrics come last, because only they can be large.
func (s *Service) files(ctx context.Context, r diagnosis.Request) ([]byte, error) {
	a := new(archive)
	a.zip = zip.NewWriter(&a.data)
	a.add("server.json", s.writeServer)
	a.add("settings.json", s.writeSettings)
	a.add("events.json", func(w io.Writer) error { return diagnosis.WriteJSON(w, s.d.Events.All()) })
	if r.Profiles {
		// The profiles contain call stacks and counts, but not the arguments of calls. Arguments could contain secrets
		// or message data, and a debug bundle is passed on to other people.
		a.add("goroutines.txt", func(w io.Writer) error { return pprof.Lookup("goroutine").WriteTo(w, 1) })
		a.add("heap.pprof", pprof.WriteHeapProfile)
		if r.CPUProfile > 0 {
			a.add("cpu.pprof", func(w io.Writer) error { return profileCPU(ctx, w, r.CPUProfile) })
		}
	} else {
		a.omitted = append(a.omitted, fmt.Errorf("profiles: %w", errNoProfiles))
	}
	a.add("metrics.txt", func(w io.Writer) error { return s.writeMetrics(ctx, w) })
	if omitted := errors.Join(a.omitted...); omitted != nil {
		a.add(diagnosis.OmittedFile, func(io.Writer) error {
			_, err := fmt.Fprintf(a.file, "%.10000s\n", omitted) // also beyond the limit
			return err
		})
	}
	err := a.zip.Close()
	return a.data.Bytes(), err
}

func (s *Service) writeServer(w io.Writer) error {
	return diagnosis.WriteJSON(w, struct {
		Process
		Runtime string   `json:"runtime"`
		CPUs    int      `json:"cpus"`
		Unready []string `json:"notReadyBecause,omitempty"`
	}{s.d.Describe(), runtime.Version() + " " + runtime.GOOS + "/" + runtime.GOARCH, runtime.GOMAXPROCS(0), s.d.Unready()})
}

func (s *Service) writeSettings(w io.Writer) error {
	shown := map[string]map[string]string{}
	for role, settings := range s.d.Settings() {
		shown[role] = map[string]string{}
		for _, kv := range settings {
			shown[role][kv.Key] = config.Shown(kv.Key, kv.Value)
		}
	}
	return diagnosis.WriteJSON(w, shown)
}

var errMetricsHang = errors.New("they were not ready in time, possibly because the disk hangs: see goroutines.txt")

// writeMetrics gives up on collectors that wait for a hung disk, because the other files matter most then. At most one collection runs.
func (s *Service) writeMetrics(ctx context.Context, w io.Writer) error {
	ctx, cancel := context.WithTimeout(ctx, diagnosis.CollectTimeout/2)
	defer cancel()
	select {
	case s.collecting <- struct{}{}:
	case <-ctx.Done():
		return errMetricsHang
	}
	var families []*dto.MetricFamily
	gathered := make(chan error, 1)
	go func() {
		var err error
		families, err = s.d.Metrics.Gather()
		<-s.collecting
		gathered <- err
	}()
	select {
	case <-ctx.Done():
		return errMetricsHang
	case incomplete := <-gathered:
		for _, family := range families {
			if _, err := expfmt.MetricFamilyToText(w, family); err != nil {
				return err
			}
		}
		return incomplete
	}
}

func profileCPU(ctx context.Context, w io.Writer, d time.Duration) error {
	if err := pprof.StartCPUProfile(w); err != nil {
		return err
	}
	defer pprof.StopCPUProfile()
	sleep.For(ctx, d)
	return ctx.Err()
}
