// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package sso

// A provider may sign refresh and logout tokens with the same key, audience and claims as its access tokens. A refresh
// token lasts much longer, and only the provider knows whether it was revoked.

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strings"
)

// No standard names the type of a token, and many access tokens have none. So the unwanted types are listed.
var (
	typeField    = regexp.MustCompile(`(?i)^(typ|type|token[_-]?(type|use|usage|name))$`)
	unwantedType = regexp.MustCompile(`(?i)refresh|logout|secevent|^offline([_-]?token)?$|(^|/)rt(\+jwt)?$`)
)

const logoutEvent = "http://schemas.openid.net/event/backchannel-logout"

// decodeToken returns the header and the claims of a JWT without verifying them. A malformed part is nil.
func decodeToken(raw string) (header, payload claims) {
	decode := func(part string) (c claims) {
		data, err := base64.RawURLEncoding.DecodeString(part)
		if err != nil || json.Unmarshal(data, &c) != nil {
			return nil
		}
		return c
	}
	parts := strings.SplitN(raw, ".", 4)
	if len(parts) != 3 {
		return nil, nil
	}
	return decode(parts[0]), decode(parts[1])
}

// checkTokenType returns an error if a token is malformed, or says that it is neither an access token nor an ID token.
func checkTokenType(header, payload claims) error {
	if header == nil || payload == nil {
		return errors.New("the token is not a signed JWT: make the provider issue tokens as JWTs, without encryption")
	}
	for _, fields := range []claims{header, payload} {
		for name, value := range fields {
			text, _ := value.(string)
			if typeField.MatchString(name) && unwantedType.MatchString(text) {
				return fmt.Errorf("the token has the type %.40q: send an access token", text)
			}
		}
	}
	if payload.find("events."+logoutEvent) != nil {
		return errors.New("the token announces a logout: send an access token")
	}
	return nil
}
