// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/goddard-mq/goddard/internal/wire/javajson"
	"github.com/goddard-mq/goddard/internal/wire/protocol"
)

func TestPhraseIsTheSameAfterTheNetwork(t *testing.T) {
	t.Parallel()
	var none *protocol.Phrase
	for want, p := range map[string]*protocol.Phrase{
		"3 of 4 are 100 % full":  protocol.Say("%d of %s are %d %% full", 3, int32(4), 100),
		"failed: 5%d (1m30s)":    protocol.Say("failed: %v (%s)", errors.New("5%d"), protocol.Span(90100*time.Millisecond)),
		"group a%b loses 2 keys": protocol.Say("group %s loses %s", "a%b", protocol.Say("%d keys", 2)),
		"One. 50%s":              none.And(protocol.Say("One.")).And(nil).And(protocol.Verbatim("50%s")),
		"a, b":                   protocol.Join(", ", protocol.Verbatim("a"), nil, protocol.Verbatim("b")),
		"[]":                     protocol.Say("[%s%s]", none, ""),
		"":                       protocol.Join(" "),
	} {
		var received protocol.Phrase
		if err := javajson.Unmarshal(javajson.Marshal(p, javajson.Standard), &received); err != nil {
			t.Fatal(err)
		}
		if p.String() != want || received.String() != want {
			t.Errorf("got %q, and %q after the network, want %q", p, &received, want)
		}
	}
}

func TestOnlyFormatsAreTranslated(t *testing.T) {
	t.Parallel()
	shout := func(format string, args ...any) string {
		if span, ok := args[0].(protocol.Span); ok {
			args[0] = fmt.Sprint(time.Duration(span).Minutes(), " MINUTES")
		}
		return fmt.Sprintf(strings.ReplaceAll(format, "late", "LATE"), args...)
	}
	p := protocol.Say("%s is late, %s", protocol.TheReporter, protocol.Say("%s late", protocol.Span(2*time.Minute)))
	if got := p.Replace(protocol.TheReporter, protocol.Verbatim("slate")).In(shout); got != "slate is LATE, 2 MINUTES LATE" {
		t.Errorf("got %q", got)
	}
	if got := p.String(); got != "<reporter> is late, 2m0s late" {
		t.Errorf("the original has become %q", got)
	}
}
