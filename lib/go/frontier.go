package tally

import (
	"crypto/sha256"
	"slices"
)

// A frontier is the compact form of the log's Merkle tree (RFC 9162): the roots of its complete
// subtrees, smallest first. It is immutable, and its zero value is the empty tree.
type frontier struct {
	size  uint64
	roots []Hash
}

// frontierBefore returns the tree of the leaves before index. Its subtrees are the left siblings
// in that leaf's verified inclusion path for a tree of the given size.
func frontierBefore(index, size uint64, path []Hash) frontier {
	tree := frontier{size: index}
	for node, last := index, size-1; node > 0 && len(path) > 0; node, last = node/2, last/2 {
		if node%2 == 1 {
			tree.roots = append(tree.roots, path[0])
		}
		if node%2 == 1 || node < last {
			path = path[1:]
		}
	}
	return tree
}

// with returns the tree that has one more leaf.
func (f frontier) with(leaf []byte) frontier {
	hash, rest := leafHash(leaf), f.roots
	for n := f.size; n%2 == 1; n /= 2 {
		hash, rest = nodeHash(rest[0], hash), rest[1:]
	}
	return frontier{f.size + 1, append([]Hash{hash}, rest...)}
}

func (f frontier) cursor() Cursor {
	if f.size == 0 {
		return Cursor{}
	}
	root := f.roots[0]
	for _, left := range f.roots[1:] {
		root = nodeHash(left, root)
	}
	return Cursor{Next: f.size, Root: root}
}

func leafHash(leaf []byte) Hash {
	return sha256.Sum256(slices.Concat([]byte{0}, leaf))
}

func nodeHash(left, right Hash) Hash {
	return sha256.Sum256(slices.Concat([]byte{1}, left[:], right[:]))
}
