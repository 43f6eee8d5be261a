// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package protocol

import (
	"testing"
	"time"
)

func TestUnitsInTheDurationsOfGroups(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]time.Duration{
		"90s":   90 * time.Second,
		"2d":    48 * time.Hour,
		"1d12h": 36 * time.Hour,
		"7d":    168 * time.Hour,
	} {
		c := SubscriptionGroupConfig{Attributes: map[string]string{AttrLaneFallback: text, AttrMemberExpiry: text}}
		if fallback, expiry := c.Lane().Fallback, c.MemberExpiry(); fallback != want || expiry != want {
			t.Errorf("%s: the fallback is %s and the expiry is %s, want %s", text, fallback, expiry, want)
		}
	}
	for _, text := range []string{"2", "d", "0d", "-2d", "999999999d"} {
		_, fallbackErr := ParseLaneFallback(text)
		_, expiryErr := ParseMemberExpiry(text)
		if fallbackErr == nil || expiryErr == nil {
			t.Errorf("%s: got the errors %v and %v, want two errors", text, fallbackErr, expiryErr)
		}
	}
	if _, err := ParseMemberExpiry("8d"); err == nil {
		t.Error("an expiry above the limit was accepted")
	}
}
