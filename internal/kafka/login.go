// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package kafka

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/goddard-mq/goddard/internal/access/auth"
	"github.com/goddard-mq/goddard/internal/kafka/backend"
	"github.com/goddard-mq/goddard/internal/transport/admission"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

// isLogin reports whether a request is served before the client is authenticated.
func isLogin(key int16) bool {
	k := kmsg.Key(key)
	return k == kmsg.ApiVersions || k == kmsg.SASLHandshake || k == kmsg.SASLAuthenticate
}

func (c *conn) apiVersions(_ context.Context, _ *backend.Call, req *kmsg.ApiVersionsRequest, resp *kmsg.ApiVersionsResponse) {
	const most = 100
	software := strings.TrimSpace(req.ClientSoftwareName + " " + req.ClientSoftwareVersion)
	c.software = software[:min(len(software), most)]
	resp.ApiKeys = c.server.versions()
}

// lowerVersion returns the response that makes a client repeat ApiVersions with a version that is served.
func (c *conn) lowerVersion() kmsg.Response {
	return &kmsg.ApiVersionsResponse{ErrorCode: kerr.UnsupportedVersion.Code, ApiKeys: c.server.versions()}
}

func (s *Server) versions() (keys []kmsg.ApiVersionsResponseApiKey) {
	for _, r := range s.requests {
		keys = append(keys, kmsg.ApiVersionsResponseApiKey{ApiKey: r.key, MinVersion: r.lowest, MaxVersion: r.highest})
	}
	return keys
}

const mechanism = "PLAIN"

// saslHandshake accepts the mechanism PLAIN. After version 0, the client sends its keys outside of a request.
func (c *conn) saslHandshake(_ context.Context, _ *backend.Call, req *kmsg.SASLHandshakeRequest, resp *kmsg.SASLHandshakeResponse) {
	resp.SupportedMechanisms = []string{mechanism}
	if err := c.checkEncryption(); err != nil { // The client has not sent its keys yet.
		// The response has no field for a reason, but clients print the mechanisms.
		resp.SupportedMechanisms = []string{mechanism + " with security.protocol=SASL_SSL"}
		resp.ErrorCode = kerr.UnsupportedSaslMechanism.Code
		c.fault = refusal{err}
		return
	}
	switch {
	case req.Mechanism != mechanism:
		resp.ErrorCode = kerr.UnsupportedSaslMechanism.Code
		c.fault = refusef("the SASL mechanism %.32q is not supported: use %s", req.Mechanism, mechanism)
	case req.Version == 0:
		c.awaitsKeys = true
	}
}

// checkEncryption returns an error if the client may send its keys only with TLS, and uses none.
func (c *conn) checkEncryption() error {
	if _, encrypted := c.stream.(*tls.Conn); encrypted {
		return nil
	}
	return c.server.cfg.Logins.Check(c.addr.Addr(), admission.AddrPortOf(c.socket.LocalAddr()).Addr())
}

// serveKeys serves the frame that follows version 0 of the handshake. The response is an empty frame, or a closed connection.
func (c *conn) serveKeys(frame []byte) error {
	c.awaitsKeys = false
	if err := c.logIn(c.newCall(namePrefix+kmsg.SASLAuthenticate.Name()), string(frame)); err != nil {
		return refusal{err}
	}
	_ = c.socket.SetWriteDeadline(time.Now().Add(transferTimeout))
	_, err := c.stream.Write(make([]byte, 4))
	return err
}

// saslAuthenticate accepts any keys while access control is off, so that clients can get their keys before it is turned on.
func (c *conn) saslAuthenticate(_ context.Context, call *backend.Call, req *kmsg.SASLAuthenticateRequest, resp *kmsg.SASLAuthenticateResponse) {
	err := c.logIn(call, string(req.SASLAuthBytes))
	if err == nil {
		return
	}
	c.fault = refusal{err}
	// Clients give up for good after the error code, and connect again after a closed connection.
	c.silent = errors.Is(err, auth.ErrLoading)
	resp.ErrorCode, resp.ErrorMessage = kerr.SaslAuthenticationFailed.Code, backend.Text(err)
}

// logIn checks a message of SASL PLAIN, which has three fields: whom to act as, the user, and the password.
func (c *conn) logIn(call *backend.Call, plain string) error {
	if err := c.checkEncryption(); err != nil { // A client can leave out the handshake.
		return err
	}
	fields := strings.SplitN(plain, "\x00", 4)
	switch {
	case len(fields) != 3 || fields[0] != "" && fields[0] != fields[1]:
		return errors.New("SASL PLAIN needs the access key as the user name, and the secret key as the password")
	case c.authenticated && fields[1] != c.login.AccessKey:
		return errors.New("a connection cannot change its user")
	}
	call.Login.AccessKey, call.Login.SecretKey = fields[1], fields[2]
	if err := call.Authenticate(); errors.Is(err, protocol.ErrBadSignature) {
		return fmt.Errorf("the password is not a secret key of the user %.100q", fields[1])
	} else if err != nil {
		return err
	}
	c.login = call.Login
	return nil
}
