// Command kms-plugin is a key service behind Kubernetes' own server of the KMS v2 contract.
//
// Its keys follow from their ids, so it is for tests only. The file lists the ids, one per line and the current one
// first, and is read at every call. It prints "ready" once it listens, and serves until it is killed.
//
//	usage: kms-plugin SOCKET KEY_ID_FILE
package main

import (
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"log"
	"net"
	"os"
	"slices"
	"strings"
	"time"

	"k8s.io/kms/pkg/service"
)

const (
	// The nonce travels beside the ciphertext, so a client that drops annotations cannot decrypt.
	nonceAnnotation  = "nonce.kms.aiex.test"
	handshakeTimeout = time.Minute
	pollInterval     = 5 * time.Millisecond
)

func main() {
	if len(os.Args) != 3 {
		log.Fatal("usage: kms-plugin SOCKET KEY_ID_FILE")
	}
	socket := os.Args[1]
	if listens(socket) {
		log.Fatalf("%s is in use", socket)
	}
	// A killed plugin leaves its socket behind.
	if left, err := os.Lstat(socket); err == nil && left.Mode().Type() == os.ModeSocket {
		os.Remove(socket)
	}
	go func() {
		for !listens(socket) {
			time.Sleep(pollInterval)
		}
		fmt.Println("ready")
	}()
	log.Fatal(service.NewGRPCService(socket, handshakeTimeout, keyFile(os.Args[2])).ListenAndServe())
}

func listens(socket string) bool {
	connection, err := net.Dial("unix", socket)
	return err == nil && connection.Close() == nil
}

// keyFile is the path of the list of key ids.
type keyFile string

func (file keyFile) Status(context.Context) (*service.StatusResponse, error) {
	ids, err := file.ids()
	if err != nil {
		return nil, err
	}
	return &service.StatusResponse{Version: "v2", Healthz: "ok", KeyID: ids[0]}, nil
}

func (file keyFile) Encrypt(_ context.Context, _ string, plaintext []byte) (*service.EncryptResponse, error) {
	ids, err := file.ids()
	if err != nil {
		return nil, err
	}
	key, err := derive(ids[0])
	if err != nil {
		return nil, err
	}
	nonce := make([]byte, key.NonceSize())
	rand.Read(nonce)
	return &service.EncryptResponse{
		Ciphertext:  key.Seal(nil, nonce, plaintext, nil),
		KeyID:       ids[0],
		Annotations: map[string][]byte{nonceAnnotation: nonce},
	}, nil
}

func (file keyFile) Decrypt(_ context.Context, _ string, request *service.DecryptRequest) ([]byte, error) {
	ids, err := file.ids()
	if err != nil {
		return nil, err
	}
	if !slices.Contains(ids, request.KeyID) {
		return nil, fmt.Errorf("there is no key %q", request.KeyID)
	}
	key, err := derive(request.KeyID)
	if err != nil {
		return nil, err
	}
	nonce := request.Annotations[nonceAnnotation]
	if len(nonce) != key.NonceSize() {
		return nil, fmt.Errorf("the annotation %s is missing or damaged", nonceAnnotation)
	}
	return key.Open(nil, nonce, request.Ciphertext, nil)
}

func (file keyFile) ids() ([]string, error) {
	text, err := os.ReadFile(string(file))
	if err != nil {
		return nil, err
	}
	ids := strings.FieldsFunc(string(text), func(letter rune) bool { return letter == '\n' })
	if len(ids) == 0 {
		return nil, errors.New("there are no keys")
	}
	return ids, nil
}

func derive(id string) (cipher.AEAD, error) {
	key := sha256.Sum256([]byte(id))
	block, err := aes.NewCipher(key[:])
	if err != nil {
		return nil, err
	}
	return cipher.NewGCM(block)
}
