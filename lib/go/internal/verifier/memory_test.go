package verifier

import (
	"bytes"
	"encoding/binary"
	"slices"
	"strings"
	"testing"
)

func TestMemoryKeepsOnlyItsOwnBytes(t *testing.T) {
	const page = 1 << 16
	for range 3 {
		m := (&memory{}).Allocate(page, 40*page)
		used := 0
		for _, pages := range []int{1, 2, 3, 17, 40} {
			data := m.Reallocate(uint64(pages * page))
			if bytes.Count(data[:used], []byte{1}) != used || bytes.Count(data[used:], []byte{0}) != pages*page-used {
				t.Fatalf("the memory has wrong bytes at %d pages", pages)
			}
			used = copy(data, bytes.Repeat([]byte{1}, len(data)))
		}
		m.Free()
		m.Free()
	}
}

// oneFunction returns a module with one page of memory, whose _start has the given instructions.
func oneFunction(instructions string) []byte {
	body := slices.Concat([]byte{1, byte(len(instructions) + 2), 0}, []byte(instructions), []byte{0x0b})
	start := "\x00asm\x01\x00\x00\x00\x01\x04\x01\x60\x00\x00\x03\x02\x01\x00" +
		"\x05\x03\x01\x00\x01" + // the memory
		"\x07\x0a\x01\x06_start\x00\x00\x0a"
	return append(binary.AppendUvarint([]byte(start), uint64(len(body))), body...)
}

func TestCallSeesNothingOfEarlierCall(t *testing.T) {
	p := compile(oneFunction(
		"\x41\x08\x28\x02\x00\x04\x40\x00\x0b"+ // if memory[8] != 0, trap
			"\x41\x08\x41\x01\x36\x02\x00"), "") // memory[8] = 1
	for range 3 {
		must(p.run(t.Context(), Call{}))
	}
}

// The stack is at the start of the memory, so an overflow accesses a negative address.
func TestAccessOutsideMemoryTraps(t *testing.T) {
	for name, address := range map[string]string{"below the stack": "\x70", "mapped, but not grown": "\x80\x80\x04"} {
		got, err := compile(oneFunction("\x41"+address+"\x41\x01\x36\x02\x00"), "").run(t.Context(), Call{})
		if err == nil || !strings.Contains(err.Error(), "out of bounds") || got.Status != -1 {
			t.Errorf("%s: status %d and %v", name, got.Status, err)
		}
	}
}
