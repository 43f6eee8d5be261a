// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/goddard-mq/goddard/internal/broker"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/text/textvalue"
)

// Severity is how serious a Finding is.
type Severity string

// Severities.
const (
	OK      Severity = "ok"
	Warning Severity = "warning" // works, but not well or not for long
	Failure Severity = "failure" // the server does not start, or clients cannot use it
)

// Finding is the result of one check by Diagnose.
type Finding struct {
	Check    string   `json:"check"`
	Severity Severity `json:"severity"`
	Text     string   `json:"text"`
	Remedy   string   `json:"remedy,omitempty"` // what to change
}

// diagnosis collects findings.
type diagnosis struct {
	cfg      *Config
	findings []Finding
}

func (d *diagnosis) add(check string, s Severity, remedy, format string, args ...any) {
	d.findings = append(d.findings, Finding{check, s, fmt.Sprintf(format, args...), remedy})
}

// Diagnose checks whether a node with this configuration can start on this machine, and what could go wrong later. If a server is
// running with the data directory, it is asked whether it is ready. Diagnose changes nothing, except that it writes and removes a
// file of 4 KiB in the data directory to measure the disk, and an empty file in the directory of scheduled backups.
func Diagnose(ctx context.Context, cfg Config) []Finding {
	d := &diagnosis{cfg: &cfg}
	if !d.checkReady(ctx) {
		d.checkPorts(ctx)
	}
	d.checkTLS()
	if cfg.Cluster != nil {
		d.checkCluster(ctx)
	}
	if cfg.Broker != nil {
		d.checkAddress()
		d.checkNameServers(ctx)
		d.checkFormat()
		d.checkJavaStore()
		d.checkUsers()
		d.checkBackups()
		d.checkQueueIndex(manyQueueDirs)
		d.checkDisk()
		d.checkSync()
	}
	d.checkClock()
	d.checkLimits()
	return d.findings
}

// checkFormat adds a finding only if the server would refuse the data directory.
func (d *diagnosis) checkFormat() {
	if _, err := dataformat.Read(vfs.OS, d.cfg.Broker.Store.Root); err != nil && !errors.Is(err, syscall.ENOTDIR) {
		d.add("data format", Failure, "see docs/operate/upgrade.md", "%v", err)
	}
}

// isRunning reports whether a server with brokers uses the data directory. With placement, it may have no first store.
func (d *diagnosis) isRunning() bool {
	if d.cfg.Broker == nil {
		return false
	}
	return isLocked(d.cfg.Broker.Store.Root) || d.cfg.Cluster != nil && isLocked(d.cfg.Cluster.Dir)
}

// isLocked reports whether a process holds the lock of a store or of a controller.
func isLocked(dir string) bool {
	path := filepath.Join(dir, "lock")
	if _, err := os.Stat(path); err != nil {
		return false
	}
	lock, err := vfs.OS.Lock(path)
	if err == nil {
		_ = lock.Close()
	}
	return errors.Is(err, vfs.ErrLocked)
}

// requestTimeout limits connections to other servers.
const requestTimeout = 3 * time.Second

// checkReady asks the running server whether it is ready. It returns false if none is running.
func (d *diagnosis) checkReady(ctx context.Context) (running bool) {
	const check = "running server"
	locked := d.isRunning()
	if d.cfg.HTTP == "" || d.cfg.Broker != nil && !locked {
		if locked {
			d.add(check, OK, "", "a broker is running with this data directory")
		}
		return locked
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	host, port, _ := net.SplitHostPort(d.cfg.HTTP)
	if host == "" || host == "0.0.0.0" || host == "::" {
		host = "127.0.0.1"
	}
	url := "http://" + net.JoinHostPort(host, port) + "/readyz"
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		d.add(check, Failure, "correct --http-listen", "%v", err)
		return locked
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		if locked {
			d.add(check, Warning, "use the same flags and configuration as the server", "a broker is running with this data directory, but %s does not answer: %v", url, err)
		}
		return locked
	}
	defer func() { _ = resp.Body.Close() }()
	text := make([]byte, 4096)
	n, _ := resp.Body.Read(text)
	reasons := strings.ReplaceAll(strings.TrimSpace(string(text[:n])), "\n", "; ")
	if resp.StatusCode != http.StatusOK {
		d.add(check, Failure, "see the log of the server", "it is not ready: %s", reasons)
		return true
	}
	d.add(check, OK, "", "a server is running and ready")
	return true
}

// checkCluster checks how many servers of --join can be reached.
func (d *diagnosis) checkCluster(ctx context.Context) {
	_, key, err := openTLS(d.cfg)
	if err != nil {
		d.add("cluster", Failure, "", "%v", err)
		return
	}
	var missing []string
	for _, addr := range d.cfg.Cluster.Join {
		dial, cancel := context.WithTimeout(ctx, requestTimeout)
		conn, err := key.Dial(dial, addr)
		cancel()
		if err != nil {
			missing = append(missing, err.Error())
			continue
		}
		_ = conn.Close()
	}
	if len(missing) > 0 {
		d.add("cluster", Warning, "start all servers with the same key; the cluster needs a majority of them", "some servers cannot be reached: %s", strings.Join(missing, "; "))
		return
	}
	d.add("cluster", OK, "", "all servers in --join can be reached")
}

// checkPorts opens all ports and closes them.
func (d *diagnosis) checkPorts(ctx context.Context) {
	cfg := Config{HTTP: d.cfg.HTTP, HTTPOptional: d.cfg.HTTPOptional, Cluster: d.cfg.Cluster}
	if d.cfg.Broker != nil {
		c := *d.cfg.Broker
		cfg.Broker = &c
	}
	if d.cfg.NameServer != nil {
		c := *d.cfg.NameServer
		cfg.NameServer = &c
	}
	if d.cfg.Proxy != nil {
		cfg.Proxy = new(*d.cfg.Proxy)
	}
	p, err := openPorts(ctx, &cfg)
	var faults ListenErrors
	if errors.As(err, &faults) {
		for _, fault := range faults {
			d.add("ports", Failure, "stop the other process (ss -ltnp names it), or choose another port", "%v", fault)
		}
		return
	}
	if err != nil {
		d.add("ports", Failure, "", "%v", err)
		return
	}
	defer p.close()
	free := true
	if cfg.HTTP != "" && p.http == nil {
		free = false
		d.add("ports", Warning, "choose another one with --http-listen", "%s is in use: health checks and metrics are not served", cfg.HTTP)
	}
	if cfg.Broker != nil && p.broker.fast == nil {
		free = false
		d.add("ports", Warning, "free this port if there are such clients", "port %d is in use; clients older than 4.5 cannot send messages", cfg.Broker.Identity.Port-fastBelow)
	}
	if p.broker.slavesFault != nil {
		free = false
		d.add("ports", Warning, "free it, or choose another one with --ha-listen", "%v; slaves would connect to a random port", p.broker.slavesFault)
	}
	if p.grpcFault != nil {
		free = false
		d.add("ports", Warning, "choose another --grpc-listen, or give gRPC clients the port of the name server", "%v", p.grpcFault)
	}
	if taken := d.furtherPortsInUse(ctx); len(taken) > 0 {
		free = false
		d.add("ports", Warning, "free them, or choose another --broker-listen", "ports %v are in use: brokers of further groups use other ones", taken)
	}
	if free {
		d.add("ports", OK, "", "all ports are free")
	}
}

// furtherPortsInUse returns the ports of brokers of further groups that are in use.
func (d *diagnosis) furtherPortsInUse(ctx context.Context) (taken []int32) {
	if d.cfg.Cluster == nil || d.cfg.Broker == nil || d.cfg.Broker.Identity.Port == 0 {
		return nil
	}
	own := d.cfg.Broker.Identity
	groups := defaultGroups
	if d.cfg.Cluster.Replicas > 0 {
		groups = max(groups, len(d.cfg.Cluster.Join))
	}
	for i := 1; i < cmp.Or(d.cfg.Cluster.Groups, groups); i++ {
		port := own.Port + int32(i*portStep)
		if l, err := listen(ctx, d.cfg.Env, RoleBroker, hostPort(own.Bind, port)); err == nil {
			_ = l.Close()
		} else {
			taken = append(taken, port)
		}
	}
	return taken
}

func (d *diagnosis) checkAddress() {
	addr, warning, err := broker.Advertised(d.cfg.Broker.Identity)
	switch {
	case err != nil:
		d.add("address for clients", Failure, "set it with --advertise (brokerIP1)", "%v", err)
	case warning != "":
		d.add("address for clients", Warning, "", "%s", warning) // it names the remedy
	default:
		d.add("address for clients", OK, "", "clients connect to %s", addr)
	}
}

func (d *diagnosis) checkNameServers(ctx context.Context) {
	const check = "name servers"
	addrs := d.cfg.Broker.Names.Addrs
	if len(addrs) == 0 && d.cfg.NameServer == nil && d.cfg.Cluster == nil {
		d.add(check, Failure, "name them with -n (namesrvAddr)", "there are none: clients cannot find this broker")
		return
	}
	for _, addr := range addrs {
		conn, err := (&net.Dialer{Timeout: requestTimeout}).DialContext(ctx, "tcp", addr)
		if err != nil {
			d.add(check, Failure, "start the name server, or correct namesrvAddr", "%s cannot be reached: %v", addr, err)
			continue
		}
		_ = conn.Close()
		d.add(check, OK, "", "%s can be reached", addr)
	}
}

// dataDir returns the data directory of the broker, or its first parent that exists.
func (d *diagnosis) dataDir() string { return nearestExisting(d.cfg.Broker.Store.Root) }

// nearestExisting returns dir, or its closest parent that exists.
func nearestExisting(dir string) string {
	for {
		if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) || filepath.Dir(dir) == dir {
			return dir
		}
		dir = filepath.Dir(dir)
	}
}

func (d *diagnosis) checkDisk() {
	dir := d.dataDir()
	u, err := vfs.OS.Usage(dir)
	d.judgeDisk(dir, u, err)
}

// judgeDisk adds the finding for the usage of the disk of a directory, or for the error of measuring it.
func (d *diagnosis) judgeDisk(dir string, u vfs.Usage, err error) {
	const check = "disk space"
	if err != nil {
		d.add(check, Failure, "correct --data or storePathRootDir", "%v", err)
		return
	}
	expired, clean, refuse := d.cfg.Broker.Store.Retention.DiskLevels()
	used, text := u.Ratio()*100, fmt.Sprintf("%.0f %% of the disk of %s are used, %s are free", u.Ratio()*100, dir, textvalue.FormatBytes(u.Available))
	const remedy = "free disk space, or reduce fileReservedTime"
	switch {
	case used > float64(refuse):
		d.add(check, Failure, remedy, "%s: messages are refused above %d %%", text, refuse)
	case used > float64(min(expired, clean)):
		d.add(check, Warning, remedy, "%s: messages are refused above %d %%", text, refuse)
	case u.Available < 2*d.cfg.Broker.Store.LogFileBytes:
		d.add(check, Warning, "use a larger disk, or reduce mappedFileSizeCommitLog", "%s, less than two files of the commit log (%s each)", text, textvalue.FormatBytes(d.cfg.Broker.Store.LogFileBytes))
	default:
		d.add(check, OK, "", "%s", text)
	}
}

const (
	syncs    = 20
	slowSync = 20 * time.Millisecond
)

// checkSync measures how long it takes to write and sync 4 KiB.
func (d *diagnosis) checkSync() {
	const check = "disk speed"
	dir := d.dataDir()
	file, err := os.CreateTemp(dir, "doctor-")
	if err != nil {
		d.add(check, Failure, "give the user that runs the server write permission for the directory", "%v", err)
		return
	}
	defer func() {
		_ = file.Close()
		_ = os.Remove(file.Name())
	}()
	var took []time.Duration
	for range syncs {
		began := time.Now()
		if _, err = file.WriteAt(make([]byte, 4096), 0); err == nil {
			err = file.Sync()
		}
		if err != nil {
			d.add(check, Failure, "check the disk", "%v", err)
			return
		}
		took = append(took, time.Since(began))
	}
	slices.Sort(took)
	typical, longest := took[syncs/2].Round(time.Microsecond), took[syncs-1].Round(time.Microsecond)
	if typical > slowSync {
		d.add(check, Warning, "use a faster disk, or flushDiskType=ASYNC_FLUSH if a power failure may lose messages",
			"a sync in %s takes %v (the longest: %v); each message waits for one", dir, typical, longest)
		return
	}
	d.add(check, OK, "", "a sync in %s takes %v (the longest: %v)", dir, typical, longest)
}
