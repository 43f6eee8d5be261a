// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package tier

// A copy of a store has the place of its original. The name of an object therefore shows who has uploaded it:
//
//	TOPIC/NUMBER-HASH                   an original
//	TOPIC/copy-SCOPE-TOKEN-NUMBER-HASH  the copy with that token, see package provenance
//
// Each deletes only its own objects. Earlier releases delete only names of the first form.

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"path"
	"strings"

	"github.com/goddard-mq/goddard/internal/disk/archive"
)

// scope identifies a place at this site. A restore or a mirror copies objects with their names to a place of its own,
// where the tokens in these names have no meaning.
func (t *Tier) scope(place string) string {
	sum := sha256.Sum256([]byte(place + t.site()))
	return hex.EncodeToString(sum[:4])
}

// objectStem returns the full name of a new object, without its hash.
func (t *Tier) objectStem(place, topic string, number int64) string {
	writer := ""
	if p := t.d.Provenance.Record(); p.IsCopy() {
		writer = fmt.Sprintf("copy-%s-%s-", t.scope(place), p.Token)
	}
	return fmt.Sprintf("%s%s/%s%016d-", place, archive.Escape(topic), writer, number)
}

// ownObject returns the number of an object, and reports whether this store may delete the object.
func (t *Tier) ownObject(place, name string) (number int64, own bool) {
	base := path.Base(name)
	token := ""
	if parts := strings.SplitN(base, "-", 4); len(parts) == 4 && parts[0] == "copy" {
		base = parts[3]
		if parts[1] == t.scope(place) {
			token = parts[2]
		}
	}
	_, err := fmt.Sscanf(base, "%016d-", &number)
	return number, err == nil && archive.HasHash(name) && t.d.Provenance.Record().Owns(token)
}
