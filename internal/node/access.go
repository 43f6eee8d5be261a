// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package node

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/access/router"
	"github.com/goddard-mq/goddard/internal/broker/brokerconfig"
	"github.com/goddard-mq/goddard/internal/cluster/metadata"
	"github.com/goddard-mq/goddard/internal/node/metrics"
	"github.com/goddard-mq/goddard/internal/sleep"
	"github.com/goddard-mq/goddard/internal/transport/remoting"
	"github.com/goddard-mq/goddard/internal/transport/signing"
)

// AccessConfig turns access control on.
type AccessConfig struct {
	Guard auth.Config // the node sets Cluster, Keyed, Logger, Activity and OnRefusal
	// Plain has the files of ACL 1; nil: none are read. In log-only mode they may be missing or broken.
	Plain *auth.PlainFiles
	// Stored is set if the users in the metadata are the main source. A slave without controllers copies them from its master then.
	Stored bool
	// Initial is an administrator that is created if it does not exist. Zero: none.
	Initial signing.Credentials
	// FirstKey, if set, makes the node create an administrator if the cluster has none. It is called with the secret key, at any time after
	// Config.Started, but before Config.Prepare.
	FirstKey func(user, secret string)
	// FirstKeyFile replaces the call of FirstKey: the key is read from this file, or written to it if it does not exist.
	FirstKeyFile string
	// GeneratedKeyFile, if set, is the file in the data directory to which a key for FirstKey is written.
	GeneratedKeyFile string
	// Begins is true if the last start with this data has enforced no access control.
	Begins bool
}

// plainInterval is the time between two reads of the files of ACL 1.
const plainInterval = time.Second

// openAccess reads the users, before any port is served.
func (n *node) openAccess() error {
	var guard *auth.Guard
	if c := n.cfg.Access; c != nil {
		cfg := c.Guard
		cfg.Logger, cfg.Keyed = n.log, n.cfg.ClusterKey.File != "" && !n.cfg.ClusterKey.Optional
		if b := n.cfg.Broker; b != nil {
			cfg.Cluster = b.Identity.Cluster
		}
		cfg.OnRefusal, cfg.Now = n.auditRefusal, n.now
		if n.cfg.learnsUsers() {
			n.brokerUsers = auth.NewBrokerUsers(cfg)
		}
		cfg.Activity = n.openActivity()
		guard = auth.NewGuard(cfg)
		if err := n.readPlain(guard); err != nil {
			return err
		}
		n.registry.MustRegister(metrics.AccessRefusals(guard.RefusalCount))
		n.background("access control", guard.Run)
		n.closeReplication()
	}
	n.users = auth.NewDirectory(auth.DirectoryConfig{Store: n.metadata, Guard: guard, Logger: n.log, OnChange: n.auditUser, AllowLocalAdmin: n.cfg.AllowLocalAdmin})
	n.background("users", n.users.Run)
	if n.cfg.Cluster == nil { // clients may come as soon as the ports are served
		if err := n.createInitial(context.Background()); err != nil {
			return err
		}
	}
	if n.lacksUsers() {
		guard.SetLoading(true)
		n.health.ask(roleAccess, n.userFaults)
	}
	return nil
}

// background runs a task until the node stops.
func (n *node) background(name string, task func(context.Context) error) {
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan struct{})
	n.serve(name, func() error {
		defer close(ended)
		return task(ctx)
	})
	n.stopFuncs = append(n.stopFuncs, func() error {
		cancel()
		<-ended
		return nil
	})
}

func (n *node) readPlain(guard *auth.Guard) error {
	files := n.cfg.Access.Plain
	if files == nil {
		return nil
	}
	plain, err := ReadPlain(*files)
	if err != nil && !guard.LogOnly() {
		return err
	}
	for _, warning := range plain.Warnings {
		n.log.Warn(warning)
	}
	guard.SetPlain(plain)
	n.background("ACL files", func(ctx context.Context) error { return files.Follow(ctx, guard, plainInterval) })
	return nil
}

// ReadPlain reads the files of ACL 1. The error says what to do.
func ReadPlain(files auth.PlainFiles) (auth.Plain, error) {
	plain, err := files.Read()
	if err != nil {
		err = fmt.Errorf("aclEnable=true: %w; correct the file, or name its home directory with ROCKETMQ_HOME", err)
	}
	return plain, err
}

// gate returns the gate of the roles, without the cluster key. A process without a broker may not know the users of the brokers.
func (n *node) gate() router.Gate {
	return router.Gate{
		Guard: n.users.Guard(), CertUser: n.tls.User, Decorate: n.decorate, OpenQueries: n.cfg.Broker == nil, BrokerUsers: n.brokerUsers,
		AllowLocalAdmin: n.cfg.AllowLocalAdmin, OnRefusal: n.auditRefusal,
	}
}

// dialAsServer connects a part of this process to a server, with the cluster key if there is one. Requests that need the
// key need it whether access control is on or off.
func (n *node) dialAsServer(ctx context.Context, addr string) (net.Conn, error) {
	if n.key.Shared() {
		return n.key.Dial(ctx, addr)
	}
	return n.dialWithoutKey(ctx, addr)
}

// dialForGRPC connects the gRPC endpoint to a server. It sends only requests that any client may send. So without
// access control, it needs no key, and saves the cost of its encryption.
func (n *node) dialForGRPC(ctx context.Context, addr string) (net.Conn, error) {
	if n.cfg.Access == nil {
		return n.dialWithoutKey(ctx, addr)
	}
	return n.dialAsServer(ctx, addr)
}

// dialWithoutKey connects as a client does, and checks that the address leads to the expected server.
func (n *node) dialWithoutKey(ctx context.Context, addr string) (net.Conn, error) {
	conn, err := n.dialAsClient(ctx, addr)
	if err == nil {
		err = n.self.checker.Check(ctx, conn, addr)
	}
	if err != nil {
		return nil, err
	}
	return conn, nil
}

// signedWire returns the configuration of a connection to another server.
func (n *node) signedWire() remoting.Config {
	c := remoting.DefaultConfig()
	c.Sign = router.Signer(n.users.Guard().Credentials())
	return c
}

// closesReplication reports whether no slave could be authenticated. The replication port would then only be a way around access control.
func (c *Config) closesReplication() bool {
	a := c.Access
	return a != nil && c.Broker != nil && !a.Guard.LogOnly && c.ClusterKey.File == "" && a.Plain == nil && a.Guard.Inner.AccessKey == ""
}

func (n *node) closeReplication() {
	if p := &n.ports.broker; n.cfg.closesReplication() && p.slaves != nil {
		_ = p.slaves.Close()
		p.slaves = nil
	}
}

// copiesUsers reports whether the process gets its users from another one.
func (c *Config) copiesUsers() bool {
	if c.Access == nil || !c.Access.Stored || c.Cluster != nil {
		return false
	}
	if b := c.Broker; b != nil {
		return b.Identity.Role == brokerconfig.Slave && !b.Replication.Controller
	}
	return c.Proxy != nil
}

func (n *node) createInitial(ctx context.Context) error {
	c := n.cfg.Access
	if c == nil || c.Initial.AccessKey == "" {
		return nil
	}
	err := n.users.CreateInitial(ctx, c.Initial.AccessKey, c.Initial.SecretKey)
	if errors.Is(err, auth.ErrInvalid) {
		n.log.Warn("initAuthenticationUser has no effect", "err", err)
		return nil
	}
	return err
}

// startAccess starts what needs the other servers. It is called when the node has started.
func (n *node) startAccess() {
	c := n.cfg.Access
	if c == nil {
		return
	}
	if n.brokerUsers != nil {
		n.background("users of the brokers", n.learnUsers)
	}
	if n.cfg.copiesUsers() {
		n.background("copy of the users", n.copyUsers)
		return
	}
	if dir := n.cfg.MetadataDir; dir != "" {
		n.background("reset of a user", func(ctx context.Context) error { return n.users.FollowResets(ctx, dir, time.Second) })
	}
	inCluster := n.cfg.Cluster != nil
	n.background("first administrator", func(ctx context.Context) error {
		// Each server would create an administrator of its own as long as the metadata is not shared, and all but one would be lost.
		for n.waitShared(ctx, inCluster) {
			var err error
			if n.users.Guard().Loading() {
				err = n.users.Load(ctx)
			}
			if err == nil {
				err = n.createInitial(ctx)
			}
			if err == nil && c.FirstKey != nil {
				err = n.createFirst(ctx)
			}
			// Any other error, such as an unwritable key file, needs an operator. The server then works with the users
			// that it has.
			if !errors.Is(err, metadata.ErrUnavailable) {
				n.users.Guard().SetLoading(false)
			}
			if err == nil {
				n.nameAdministrators()
				n.firstUserDone.Store(true)
				break
			}
			if ctx.Err() == nil {
				n.log.Warn("cannot create the first administrator, retrying", "err", err)
			}
			sleep.For(ctx, time.Second)
		}
		return nil
	})
}

// nameAdministrators logs who has all rights. Somebody may have added an administrator while access control was off.
func (n *node) nameAdministrators() {
	n.log.Info("access control is on, and these users are administrators: remove unknown ones with 'goddard user delete'",
		"administrators", strings.Join(n.users.Administrators(), ","))
}

// waitShared waits until the servers of a cluster share the metadata. It returns false if ctx has ended.
func (n *node) waitShared(ctx context.Context, inCluster bool) bool {
	w := n.metadata.Watch(auth.Users)
	defer w.Close()
	for inCluster && !n.metadata.Shared() && ctx.Err() == nil {
		select {
		case <-w.C:
		case <-ctx.Done():
		}
	}
	return ctx.Err() == nil
}
