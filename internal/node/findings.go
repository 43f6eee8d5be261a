// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package node

import (
	"context"
	"net"

	"github.com/goddard-mq/goddard/internal/admin"
	"github.com/goddard-mq/goddard/internal/admin/findings"
	"github.com/goddard-mq/goddard/internal/node/judge"
	"github.com/goddard-mq/goddard/internal/transport/signing"
)

// JudgeInterval is the usual value of Config.JudgeEvery.
const JudgeInterval = judge.Interval

// openJudge prepares the history of findings, before any port is served.
func (n *node) openJudge() {
	n.judge = judge.New(judge.Deps{Logger: n.log, Now: n.now, Metadata: n.metadata, IsJudge: n.isJudge})
	n.registry.MustRegister(n.judge)
}

// isJudge reports whether this server looks for findings now. See package judge.
func (n *node) isJudge() bool {
	if n.cfg.JudgeEvery <= 0 || n.cfg.Broker == nil {
		return false
	}
	if n.cfg.Cluster == nil {
		return true
	}
	c := n.self.controller.Load()
	return c != nil && c.Foremost()
}

// reportFindings returns the response to GET_FINDINGS, without the id of the process.
func (n *node) reportFindings(q findings.Query) findings.Report {
	r := n.judge.Report(q)
	r.CertificateEnd = n.tls.FirstExpiry()
	r.AuthorityEnd = n.tls.AuthorityEnd()
	r.Unnamed = n.tls.Unnamed(n.advertised())
	if n.cfg.takesRemoteLogins() {
		r.PlainLogins, r.PlainClient = n.plainLogins.Undecided()
	}
	if n.isOpen() {
		r.Open, r.OpenByChoice = true, n.cfg.AccessDeclined
	}
	if brokers := n.local.all(); len(brokers) > 0 {
		if err := brokers[0].Config().Store.CheckDiskSize(n.cfg.Env.FS(), len(brokers)); err != nil {
			r.SmallDisk = err.Error()
		}
	}
	return r
}

// startJudge looks for findings in the background.
func (n *node) startJudge(context.Context) error {
	if n.cfg.JudgeEvery <= 0 || n.cfg.Broker == nil {
		return nil
	}
	nameServers := func() []string {
		if addrs := n.local.nameServers(); len(addrs) > 0 {
			return addrs
		}
		return n.ownNameServers()
	}
	if len(nameServers()) == 0 { // Nobody can find this broker.
		return nil
	}
	a, err := admin.New(admin.Config{NameServers: nameServers(), Patience: findings.Patience, Dial: n.dialAsTool, Credentials: n.toolCredentials()})
	if err != nil {
		return err
	}
	n.background("findings", func(ctx context.Context) error {
		n.judge.Run(ctx, n.cfg.JudgeEvery, func(ctx context.Context) *findings.Facts {
			a.SetNameServers(nameServers())
			target := admin.Target{Cluster: n.cfg.Broker.Identity.Cluster}
			if brokers := n.local.all(); len(brokers) > 0 { // The controllers may have named the cluster.
				target.Cluster = brokers[0].Config().Identity.Cluster
			}
			return findings.Gather(ctx, a, target, "", findings.Query{ByJudge: true})
		})
		return a.Close()
	})
	return nil
}

// ownNameServers returns the name servers of the broker's settings, or else the one in this process.
func (n *node) ownNameServers() []string {
	if b := n.cfg.Broker; b != nil && len(b.Names.Addrs) > 0 {
		return b.Names.Addrs
	}
	if n.cfg.NameServer == nil {
		return nil
	}
	own := n.cfg.NameServer.Listen
	return []string{reachable(own.Bind, own.Port)}
}

// dialAsTool connects the console and the judge to a server.
func (n *node) dialAsTool(ctx context.Context, addr string) (net.Conn, error) {
	return n.dialAsServer(ctx, n.local.registered(addr))
}

// toolCredentials returns the keys with which the console and the judge sign their requests.
func (n *node) toolCredentials() signing.Credentials {
	if guard := n.users.Guard(); guard != nil && (n.cfg.Access.Stored || n.cfg.Remote.Credentials.AccessKey == "") {
		return guard.Credentials()
	}
	return n.cfg.Remote.Credentials
}
