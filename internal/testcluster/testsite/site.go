// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

// Package testsite starts clusters with controllers for tests, and waits until they have formed.
//
// A Site runs command lines on simulated machines, in virtual time. A test that starts its servers in another way, for
// example as processes, calls AwaitFormed before it injects a fault.
package testsite

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/goddard-mq/goddard/internal/cli"
	"github.com/goddard-mq/goddard/internal/testcluster/virtual"
)

// observerHost is the machine from which a Site asks for the state of its cluster.
const observerHost = "10.7.1.1"

// Site is a network of simulated machines that run goddard. Their hosts are 10.7.0.1, 10.7.0.2 and so on.
type Site struct {
	*virtual.Site
	Servers []*Server // in the order of their starts, including those that have ended
	// Edit, if set, changes the responses of the servers that start afterwards.
	Edit Editor

	t testing.TB
}

// Server is one run of a command line on a machine.
type Server struct {
	*virtual.Machine
	Args []string // is the command line, with which StartOn can start the server again
	Data string   // is the data directory, unless Args has another one; each start gets a new one
	Stop func()   // is SIGTERM, and returns when the process has ended

	mu     sync.Mutex
	output strings.Builder
}

// New returns a site without machines. The test must run in virtual time.
func New(t testing.TB) *Site { return &Site{Site: virtual.NewSite(), t: t} }

// Host returns the host of the machine with an index, which counts from 0.
func Host(index int) string { return fmt.Sprint("10.7.0.", index+1) }

// StartCluster runs the same command line on the first n machines, with --join added. It waits until the cluster has formed.
func (s *Site) StartCluster(n int, args ...string) []*Server {
	s.t.Helper()
	var hosts []string
	for i := range n {
		hosts = append(hosts, Host(i))
	}
	args = slices.Concat(args, []string{"--join", strings.Join(hosts, ",")})
	for range n {
		s.Start(args...)
	}
	s.AwaitFormed(Members{NameServers: s.NameServers(), KeyFile: KeyFile(args)})
	return slices.Clone(s.Servers)
}

// AwaitFormed calls the function of the same name with the network of the site.
func (s *Site) AwaitFormed(m Members) {
	s.t.Helper()
	AwaitFormed(s.t, s.Process(observerHost), m)
}

// NameServers returns the address of the name server's port for each element of Servers.
func (s *Site) NameServers() []string {
	var addrs []string
	for _, server := range s.Servers {
		addrs = append(addrs, server.Host+":9876")
	}
	return addrs
}

// Start runs a command line on a new machine. It does not wait until the process serves.
func (s *Site) Start(args ...string) *Server {
	return s.StartOn(s.NewMachine(Host(len(s.Servers))), args...)
}

// StartOn is like Start for a machine that exists. The process is stopped when the test ends.
func (s *Site) StartOn(m *virtual.Machine, args ...string) *Server {
	env := m.Start()
	if s.Edit != nil {
		env.Network = editedNetwork{Network: env.Network, host: m.Host, edit: s.Edit}
	}
	ctx, cancel := context.WithCancel(cli.WithEnv(context.Background(), env))
	server := &Server{Machine: m, Args: args, Data: s.t.TempDir()}
	args = slices.Concat(args[:1], []string{"--listen", m.Host, "--auth=off", "--data", server.Data, "--log-level", "warn"}, args[1:])
	exited := make(chan struct{})
	go func() {
		defer close(exited)
		out := io.MultiWriter(server, s.t.Output())
		cli.Run(ctx, args, nil, out, out)
	}()
	server.Stop = func() {
		cancel()
		<-exited
	}
	s.t.Cleanup(server.Stop)
	s.Servers = append(s.Servers, server)
	return server
}

// Write records the output of the process.
func (s *Server) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.output.Write(p)
}

// Output returns the banner and the log.
func (s *Server) Output() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.output.String()
}

// Printed reports whether the output has a text.
func (s *Server) Printed(text string) bool { return strings.Contains(s.Output(), text) }
