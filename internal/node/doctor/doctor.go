// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package doctor

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"syscall"
	"time"

	"github.com/goddard-mq/goddard/internal/broker/brokerconfig"
	"github.com/goddard-mq/goddard/internal/broker/state/inventory"
	"github.com/goddard-mq/goddard/internal/cluster/dataformat"
	"github.com/goddard-mq/goddard/internal/disk/vfs"
	"github.com/goddard-mq/goddard/internal/node"
	"github.com/goddard-mq/goddard/internal/transport/tlsconfig"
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
	cfg      *node.Config
	findings []Finding
}

func (d *diagnosis) add(check string, s Severity, remedy, format string, args ...any) {
	d.findings = append(d.findings, Finding{check, s, fmt.Sprintf(format, args...), remedy})
}

// Diagnose checks whether a node with this configuration can start on this machine, and what could go wrong later. If a server is
// running with the data directory, it is asked whether it is ready. Diagnose changes nothing, except that it writes and removes a
// file of 4 KiB in the data directory to measure the disk, and an empty file in the directory of scheduled backups.
func Diagnose(ctx context.Context, cfg node.Config) []Finding {
	d := &diagnosis{cfg: &cfg}
	running := d.checkReady(ctx)
	if !running {
		d.checkPorts(ctx)
		d.checkDataDirectory(ctx)
	}
	if running {
		d.checkUpgrade(ctx)
	}
	d.checkTLS()
	if cfg.Cluster != nil {
		d.checkCluster(ctx, running)
	}
	if cfg.Broker != nil {
		d.checkAddress()
		d.checkKafkaAddress()
		d.checkNameServers(ctx)
		d.checkFormat()
		d.checkJavaStore()
		d.checkStalls(ctx, running)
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
	root := d.cfg.Broker.Store.Root
	if _, err := dataformat.Read(inventory.View(vfs.OS, root), root); err != nil && !errors.Is(err, syscall.ENOTDIR) {
		d.add("data format", Failure, "see docs/operate/upgrade.md", "%v", err)
	}
}

// isRunning reports whether a server with brokers uses the data directory. With placement, it may have no first store.
func (d *diagnosis) isRunning() bool {
	if d.cfg.Broker == nil {
		return false
	}
	return node.IsLocked(vfs.OS, d.cfg.Broker.Store.Root) || d.cfg.Cluster != nil && node.IsLocked(vfs.OS, d.cfg.Cluster.Dir)
}

// checkDataDirectory adds a finding only if the server would refuse the data directory as the wrong one.
func (d *diagnosis) checkDataDirectory(ctx context.Context) {
	_, key, err := node.OpenTLS(d.cfg)
	if err != nil {
		return // Other checks report this.
	}
	if err := d.cfg.CheckDataDirectory(ctx, key); err != nil {
		d.add("data directory", Failure, "see docs/operate/recovery.md#a-wrong-data-directory", "%v", err)
	}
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

// checkCluster checks how many servers of --join can be reached. This server counts only if it is running.
func (d *diagnosis) checkCluster(ctx context.Context, running bool) {
	_, key, err := node.OpenTLS(d.cfg)
	if err != nil {
		d.add("cluster", Failure, "", "%v", err)
		return
	}
	var missing []string
	for _, addr := range d.cfg.Cluster.Join {
		if !running && d.cfg.IsControllerAddr(ctx, key, addr) {
			continue
		}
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

func (d *diagnosis) checkAddress() {
	addr, warning, err := brokerconfig.Advertised(d.cfg.Broker.Identity)
	switch {
	case err != nil:
		d.add("address for clients", Failure, "set it with --advertise (brokerIP1)", "%v", err)
	case warning != "":
		d.add("address for clients", Warning, "", "%s", warning) // it names the remedy
	default:
		d.add("address for clients", OK, "", "clients connect to %s%s", addr, d.listenerAddresses())
	}
}

// listenerAddresses returns the end of a sentence that names the addresses which the listeners advertise.
func (d *diagnosis) listenerAddresses() string {
	var text string
	for _, l := range d.cfg.Listeners {
		if l.Advertised != "" {
			text += ", or to " + l.Advertised + " through the listener " + l.Name
		}
	}
	return text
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

// advertised returns the addresses that the server gives to clients.
func (d *diagnosis) advertised() (addrs []string) {
	if d.cfg.Broker != nil {
		addr, _, _ := brokerconfig.Advertised(d.cfg.Broker.Identity) // checkAddress reports an error.
		addrs = append(addrs, addr)
	}
	for _, l := range d.cfg.Listeners {
		addrs = append(addrs, l.Advertised)
	}
	return addrs
}

// checkTLS adds findings about the certificates.
func (d *diagnosis) checkTLS() {
	const check = "TLS"
	endpoint, _, err := node.OpenTLS(d.cfg)
	if endpoint == nil {
		d.add(check, Failure, "see docs/operate/tls.md", "%v", err)
		return
	}
	for _, warning := range endpoint.Warnings() {
		d.add(check, Warning, "", "%s", warning) // it names the remedy
	}
	unnamed := endpoint.Unnamed(d.advertised())
	if len(unnamed) > 0 {
		d.add(check, Warning, "get a certificate with these names, or advertise names that it has",
			"the certificate does not name %s, so clients that check names cannot connect", strings.Join(unnamed, ", "))
	}
	if len(endpoint.Warnings())+len(unnamed) == 0 && d.cfg.TLS.Settings != (tlsconfig.Settings{}) {
		d.add(check, OK, "", "%s", endpoint)
	}
}
