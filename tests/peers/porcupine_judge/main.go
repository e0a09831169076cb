// Command porcupine_judge checks with Porcupine that a history of tests/process/chaos is linearizable.
//
//	porcupine_judge [-timeout=5m] HISTORY.jsonl VISUALISATION.html
//
// The exit status is 0 if the history is linearizable, 1 if it is not, 2 if the command line or the
// history is invalid, and 3 if the time ran out. With 1, it writes Porcupine's visualisation of the
// first partition that is not linearizable.
package main

import (
	"flag"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/anishathalye/porcupine"
)

const (
	exitLinearizable = iota
	exitViolation
	exitInvalid
	exitUndecided
)

// judge returns the exit status and a sentence.
func judge(input io.Reader, timeout time.Duration, picture string) (int, string) {
	history, err := read(input)
	if err != nil {
		return exitInvalid, "invalid history: " + err.Error()
	}
	partitions := split(history)
	if len(partitions) == 0 {
		return exitInvalid, "invalid history: it has no operation to check"
	}
	deadline := time.Now().Add(timeout)
	for _, part := range partitions {
		// Porcupine takes a timeout of zero as no limit.
		left := max(time.Until(deadline), time.Nanosecond)
		result, info := porcupine.CheckOperationsVerbose(part.model, part.operations, left)
		if result == porcupine.Illegal {
			see := "see " + picture
			if err := porcupine.VisualizePath(part.model, info, picture); err != nil {
				see = "cannot write the visualisation: " + err.Error()
			}
			return exitViolation, fmt.Sprintf("not linearizable: the operations on %s; %s", part.name, see)
		}
		if result != porcupine.Ok {
			return exitUndecided, fmt.Sprintf("undecided: %s ran out at %s; raise -timeout", timeout, part.name)
		}
	}
	return exitLinearizable, fmt.Sprintf("linearizable: %d operations in %d partitions", len(history), len(partitions))
}

func main() {
	timeout := flag.Duration("timeout", 5*time.Minute, "time limit for the whole history")
	flag.Parse()
	if flag.NArg() != 2 {
		fmt.Fprintln(os.Stderr, "usage: porcupine_judge [-timeout=5m] HISTORY.jsonl VISUALISATION.html")
		os.Exit(exitInvalid)
	}
	input, err := os.Open(flag.Arg(0))
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(exitInvalid)
	}
	status, sentence := judge(input, *timeout, flag.Arg(1))
	fmt.Println(sentence)
	os.Exit(status)
}
