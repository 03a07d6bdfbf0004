package pgtest

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
)

// scramSecret returns the stored form of an ASCII password (RFC 5803), which PostgreSQL accepts in its place.
// It has one iteration, because the tests log in thousands of times. The server would use 4096, and has
// a setting for that only since version 16.
func scramSecret(password string) string {
	salt := rand.Text()
	const firstBlock = "\x00\x00\x00\x01"
	salted := sign([]byte(password), salt+firstBlock) // PBKDF2 with one iteration
	storedKey := sha256.Sum256(sign(salted, "Client Key"))
	serverKey := sign(salted, "Server Key")

	encode := base64.StdEncoding.EncodeToString
	return fmt.Sprintf("SCRAM-SHA-256$1:%s$%s:%s", encode([]byte(salt)), encode(storedKey[:]), encode(serverKey))
}

func sign(key []byte, text string) []byte {
	mac := hmac.New(sha256.New, key)
	mac.Write([]byte(text))
	return mac.Sum(nil)
}
