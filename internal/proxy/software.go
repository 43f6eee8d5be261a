// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package proxy

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/goddard-mq/goddard/internal/transport/remoting"
)

// software is what a client says about its library and its machine.
type software struct {
	language                    remoting.Language
	version, platform, hostname string
}

// softwareOf returns the software of the client that makes a call. agent may be nil.
func softwareOf(ctx context.Context, agent *pb.UA) software {
	short := func(text string) string { return validText(fmt.Sprintf("%.255s", text)) }
	return software{
		language: languageOf(ctx), version: short(cmp.Or(agent.GetVersion(), headerOf(ctx, headerVersion))),
		platform: short(agent.GetPlatform()), hostname: short(agent.GetHostname()),
	}
}

// languageOf returns the language of the client that makes a call.
func languageOf(ctx context.Context) remoting.Language {
	switch language := remoting.LanguageOf(strings.ToUpper(headerOf(ctx, headerLanguage))); language {
	case remoting.LanguageHTTP: // what the Node client sends
		return remoting.LanguageNodeJS
	case remoting.LanguageUnknown:
		return remoting.LanguageOther
	default:
		return language
	}
}

// hasStackTraces reports whether the client may answer a request for its stack trace.
func (s *software) hasStackTraces() bool {
	return s.language != remoting.LanguagePython && s.language != remoting.LanguageNodeJS
}
