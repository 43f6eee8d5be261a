// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package backup

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"

	"github.com/goddard-mq/goddard/internal/text/textfile"
)

// Key encrypts the secret keys in a backup.
type Key struct{ secret []byte }

// minKey is the length of the shortest key. The key is not stretched like a password, so it must be random.
const minKey = 32

// ReadKey reads a file with a key. White space around the key does not count.
func ReadKey(path string) (*Key, error) {
	text, err := textfile.ReadKey(path)
	if err != nil {
		return nil, fmt.Errorf("read the key of the backup: %w", err)
	}
	if !bytes.Contains(text, []byte("\n")) { // Existing backups with a binary key are sealed with this form of it.
		text = bytes.ReplaceAll(text, []byte("\r"), []byte("\n"))
	}
	if text = bytes.TrimSpace(text); len(text) < minKey {
		return nil, fmt.Errorf("the key in %s has %d characters, and needs at least %d: create one with 'goddard key create FILE'",
			path, len(text), minKey)
	}
	return &Key{text}, nil
}

// DefaultKey returns the key that encrypts the secret keys without a backup key: the cluster key in a file, which
// already gives access to them. It returns nil if the path is "", or names a pipe, which can be read only once.
func DefaultKey(clusterKeyFile string) (*Key, error) {
	if info, err := os.Stat(clusterKeyFile); clusterKeyFile == "" || (err == nil && !info.Mode().IsRegular()) {
		return nil, nil
	}
	return ReadKey(clusterKeyFile)
}

// A sealed text is encrypted with AES-256-GCM, with a key that HKDF-SHA-256 derives from the Key and the salt:
//
//	salt, 32 bytes | nonce, 12 bytes | ciphertext | tag, 16 bytes
const saltBytes = 32

func (k *Key) cipher(salt []byte) (cipher.AEAD, error) {
	key, err := hkdf.Key(sha256.New, k.secret, salt, "goddard backup secrets 1", 32)
	if err != nil {
		return nil, err
	}
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}
	return cipher.NewGCMWithRandomNonce(block)
}

func (k *Key) seal(text []byte) ([]byte, error) {
	salt := make([]byte, saltBytes)
	_, _ = rand.Read(salt) // it never fails
	c, err := k.cipher(salt)
	if err != nil {
		return nil, err
	}
	return c.Seal(salt, nil, text, nil), nil
}

// ErrWrongKey is returned if a key does not decrypt the secret keys of a backup.
var ErrWrongKey = errors.New("the secret keys of this backup were encrypted with another key: " +
	"name the backup key with which it was created, or else the cluster key of that time")

func (k *Key) open(sealed []byte) ([]byte, error) {
	if len(sealed) < saltBytes {
		return nil, ErrWrongKey
	}
	c, err := k.cipher(sealed[:saltBytes])
	if err != nil {
		return nil, err
	}
	text, err := c.Open(nil, nil, sealed[saltBytes:], nil)
	if err != nil {
		return nil, ErrWrongKey
	}
	return text, nil
}
