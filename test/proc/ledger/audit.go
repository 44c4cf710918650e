// An auditor who runs none of Skein's code: audit POLICY ENTRY PROOF EXPORT OLD-CHECKPOINT CONSISTENCY-HASH...
package main

import (
	"bytes"
	"crypto/ed25519"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"os"
	"strconv"
	"strings"

	"golang.org/x/mod/sumdb/note"
	"golang.org/x/mod/sumdb/tlog"
)

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

// note knows no cosignatures.
type cosigner struct {
	name string
	id   uint32
	key  []byte
}

func (c cosigner) Name() string    { return c.name }
func (c cosigner) KeyHash() uint32 { return c.id }
func (c cosigner) Verify(text, signature []byte) bool {
	message := fmt.Sprintf("cosignature/v1\ntime %d\n%s", binary.BigEndian.Uint64(signature), text)
	return ed25519.Verify(c.key, []byte(message), signature[8:])
}

func verifiers(policy string) note.Verifiers {
	var list []note.Verifier
	for _, line := range strings.Split(policy, "\n") {
		words := strings.Fields(line + " .")
		if words[0] == "log" {
			list = append(list, must(note.NewVerifier(words[1])))
		} else if words[0] == "witness" {
			parts := strings.SplitN(words[2], "+", 3)
			key := must(base64.StdEncoding.DecodeString(parts[2]))
			list = append(list, cosigner{parts[0], uint32(must(strconv.ParseUint(parts[1], 16, 32))), key[1:]})
		}
	}
	return note.VerifierList(list...)
}

func open(signed []byte, keys note.Verifiers) tlog.Tree {
	opened := must(note.Open(signed, keys))
	lines := strings.Split(opened.Text, "\n")
	fmt.Printf("size %s: %d signatures, %d unknown\n", lines[1], len(opened.Sigs), len(opened.UnverifiedSigs))
	return tlog.Tree{N: must(strconv.ParseInt(lines[1], 10, 64)), Hash: must(tlog.ParseHash(lines[2]))}
}

// C2SP's paths are Go's without the height.
type tiles string

func (tiles) Height() int                     { return 8 }
func (tiles) SaveTiles([]tlog.Tile, [][]byte) {}
func (folder tiles) read(tile tlog.Tile) []byte {
	path := strings.NewReplacer("tile/8/data/", "tile/entries/", "tile/8/", "tile/").Replace(tile.Path())
	return must(os.ReadFile(string(folder) + "/" + path))
}
func (folder tiles) ReadTiles(wanted []tlog.Tile) (found [][]byte, err error) {
	for _, tile := range wanted {
		found = append(found, folder.read(tile))
	}
	return
}

func checkEntries(folder tiles, tree tlog.Tree) {
	hashes := tlog.TileHashReader(tree, folder)
	for first := int64(0); first < tree.N; first += 256 {
		var indexes []int64
		for index := first; index < first+256 && index < tree.N; index++ {
			indexes = append(indexes, tlog.StoredHashIndex(0, index))
		}
		bundle := folder.read(tlog.Tile{H: 8, L: -1, N: first / 256, W: len(indexes)})
		for _, leaf := range must(hashes.ReadHashes(indexes)) {
			end := 2 + int(binary.BigEndian.Uint16(bundle))
			if tlog.RecordHash(bundle[2:end]) != leaf {
				panic("an entry does not fit its tile")
			}
			bundle = bundle[end:]
		}
	}
	fmt.Println(tree.N, "entries fit")
}

func main() {
	file := func(number int) []byte { return must(os.ReadFile(os.Args[number])) }
	keys := verifiers(string(file(1)))

	head, signed, _ := bytes.Cut(file(3), []byte("\n\n"))
	lines := strings.Split(string(head), "\n")
	var inclusion tlog.RecordProof
	for _, line := range lines[2:] {
		inclusion = append(inclusion, must(tlog.ParseHash(line)))
	}
	tree, index := open(signed, keys), must(strconv.ParseInt(strings.TrimPrefix(lines[1], "index "), 10, 64))
	check(tlog.CheckRecord(inclusion, tree.N, tree.Hash, index, tlog.RecordHash(file(2))))

	tree = open(must(os.ReadFile(os.Args[4]+"/checkpoint")), keys)
	checkEntries(tiles(os.Args[4]), tree)

	var consistency tlog.TreeProof
	for _, digits := range os.Args[6:] {
		consistency = append(consistency, *(*tlog.Hash)(must(hex.DecodeString(digits))))
	}
	old := open(file(5), keys)
	check(tlog.CheckTree(consistency, tree.N, tree.Hash, old.N, old.Hash))
}
