// Command tlog-reader verifies a log in the layout of c2sp.org/tlog-tiles with the code of Go's checksum database.
//
// It prints the log's size, or says what is wrong and exits with 1. Every cosigner that is named must have signed.
//
//	usage: tlog-reader DIR VKEY [COSIGNER_VKEY...]
package main

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"

	"github.com/transparency-dev/formats/log"
	cosignature "github.com/transparency-dev/formats/note"
	"golang.org/x/crypto/cryptobyte"
	"golang.org/x/mod/sumdb/note"
	"golang.org/x/mod/sumdb/tlog"
)

const (
	tileHeight   = 8
	tileWidth    = 1 << tileHeight
	entriesLevel = -1
)

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "tlog-reader:", err)
		os.Exit(1)
	}
}

func run(arguments []string) error {
	if len(arguments) < 2 {
		return errors.New("usage: tlog-reader DIR VKEY [COSIGNER_VKEY...]")
	}
	folder := os.DirFS(arguments[0])
	checkpoint, err := openCheckpoint(folder, arguments[1], arguments[2:])
	if err != nil {
		return fmt.Errorf("checkpoint: %w", err)
	}
	hashes, err := hashEntries(folder, checkpoint.Size)
	if err != nil {
		return err
	}
	size := int64(checkpoint.Size)
	if err := checkHashTiles(folder, size, hashes); err != nil {
		return err
	}
	root, err := tlog.TreeHash(size, hashes)
	if err != nil {
		return err
	}
	if !bytes.Equal(root[:], checkpoint.Hash) {
		return errors.New("the checkpoint's root is not that of the entries")
	}
	fmt.Println(size)
	return nil
}

// openCheckpoint requires the origin to lie below the name of the key, which signs all logs of a cluster.
func openCheckpoint(folder fs.FS, key string, cosignerKeys []string) (*log.Checkpoint, error) {
	signed, err := fs.ReadFile(folder, "checkpoint")
	if err != nil {
		return nil, err
	}
	for _, cosignerKey := range cosignerKeys {
		cosigner, err := cosignature.NewVerifierForCosignatureV1(cosignerKey)
		if err == nil {
			_, err = note.Open(signed, note.VerifierList(cosigner))
		}
		if err != nil {
			return nil, fmt.Errorf("cosigner %s: %w", cosignerKey, err)
		}
	}
	verifier, err := note.NewVerifier(key)
	if err != nil {
		return nil, err
	}
	origin, _, _ := strings.Cut(string(signed), "\n")
	if !strings.HasPrefix(origin, verifier.Name()+"/") {
		return nil, fmt.Errorf("origin %q is not of this key", origin)
	}
	checkpoint, _, _, err := log.ParseCheckpoint(signed, origin, verifier)
	return checkpoint, err
}

// tree holds every hash at its tlog.StoredHashIndex.
type tree []tlog.Hash

func (hashes tree) ReadHashes(indexes []int64) (found []tlog.Hash, _ error) {
	for _, index := range indexes {
		found = append(found, hashes[index])
	}
	return found, nil
}

func hashEntries(folder fs.FS, size uint64) (hashes tree, _ error) {
	for first := uint64(0); first < size; first += tileWidth {
		tile := tlog.Tile{H: tileHeight, L: entriesLevel, N: int64(first / tileWidth), W: int(min(size-first, tileWidth))}
		data, stored, err := readTile(folder, tile)
		if err != nil {
			return nil, err
		}
		entries, whole := splitBundle(data)
		if !whole || len(entries) != stored.W {
			return nil, fmt.Errorf("%s is not a bundle of %d entries", path(stored), stored.W)
		}
		for offset, entry := range entries[:tile.W] {
			added, err := tlog.StoredHashes(int64(first)+int64(offset), entry, hashes)
			if err != nil {
				return nil, err
			}
			hashes = append(hashes, added...)
		}
	}
	return hashes, nil
}

func splitBundle(bundle cryptobyte.String) (entries [][]byte, whole bool) {
	for !bundle.Empty() {
		var entry cryptobyte.String
		if !bundle.ReadUint16LengthPrefixed(&entry) {
			return nil, false
		}
		entries = append(entries, entry)
	}
	return entries, true
}

func checkHashTiles(folder fs.FS, size int64, hashes tree) error {
	for _, tile := range tlog.NewTiles(tileHeight, 0, size) {
		expected, err := tlog.ReadTileData(tile, hashes)
		if err != nil {
			return err
		}
		data, stored, err := readTile(folder, tile)
		if err != nil {
			return err
		}
		if len(data) != stored.W*tlog.HashSize || !bytes.HasPrefix(data, expected) {
			return fmt.Errorf("%s does not match the entries", path(stored))
		}
	}
	return nil
}

// readTile also returns which tile it read: a log may delete a partial one once the full one exists.
func readTile(folder fs.FS, tile tlog.Tile) ([]byte, tlog.Tile, error) {
	data, err := fs.ReadFile(folder, path(tile))
	if errors.Is(err, fs.ErrNotExist) {
		full := tile
		full.W = tileWidth
		if data, err := fs.ReadFile(folder, path(full)); err == nil {
			return data, full, nil
		}
	}
	return data, tile, err
}

// path is the checksum database's without the height, and with another word for the entries.
func path(tile tlog.Tile) string {
	return strings.NewReplacer("tile/8/data/", "tile/entries/", "tile/8/", "tile/").Replace(tile.Path())
}
