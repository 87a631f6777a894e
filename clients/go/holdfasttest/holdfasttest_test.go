//go:build unix

package holdfasttest

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	holdfast "holdfast/clients/go"
)

func needCommand(t *testing.T) {
	if _, err := findCommand(searchPlaces()); err != nil {
		t.Skip(err)
	}
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func TestParallelTestsShareACluster(t *testing.T) {
	needCommand(t)
	cluster, ctx := Start(t), context.Background()
	patient := holdfast.Options{TTL: time.Minute, Timeout: time.Minute}

	t.Run("a holder keeps its lock when the leader is killed", func(t *testing.T) {
		t.Parallel()
		hf := cluster.ClientWith(t, patient)
		term := func() int {
			var status struct{ Term int }
			must(0, hf.Call(ctx, "cluster.status", nil, &status))
			return status.Term
		}
		held := must(hf.Lock("kept").Acquire(ctx))
		before := term()
		cluster.KillLeader(t)
		eventually(t, "an election", func() bool { return term() > before })
		must(hf.KV.Put(ctx, "written", nil, holdfast.HeldBy(held)))
	})

	t.Run("all holders lose a broken lock", func(t *testing.T) {
		t.Parallel()
		hf := cluster.ClientWith(t, patient)
		lock := hf.Semaphore("broken", 2)
		holders := []*holdfast.Held{must(lock.Acquire(ctx)), must(lock.Acquire(ctx))}
		cluster.BreakLock(t, "broken")
		for _, held := range holders {
			_, err := hf.KV.Put(ctx, "rejected", nil, holdfast.HeldBy(held))
			if !errors.Is(err, holdfast.ErrLost) {
				t.Errorf("the write of a former holder returned %v", err)
			}
			eventually(t, "the cancellation", func() bool { return held.Context().Err() != nil })
		}
	})
}

func eventually(t *testing.T, what string, condition func() bool) {
	t.Helper()
	for deadline := time.Now().Add(maxWait); !condition(); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("timed out waiting for %s", what)
		}
	}
}

// SIGKILL runs no cleanup at all, so this test also covers panics, timeouts and os.Exit.
func TestClusterStopsWhenTheTestBinaryIsKilled(t *testing.T) {
	needCommand(t)
	if os.Getenv("HOLDFASTTEST_CHILD") != "" {
		fmt.Println(strings.Join(Start(t).Endpoints, " "))
		io.Copy(io.Discard, os.Stdin)
		return
	}
	temporary := t.TempDir()
	child := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
	child.Env = append(os.Environ(), "HOLDFASTTEST_CHILD=1", "TMPDIR="+temporary)
	defer must(child.StdinPipe()).Close()
	output := bufio.NewReader(must(child.StdoutPipe()))
	must(0, child.Start())
	endpoints := strings.Fields(must(output.ReadString('\n')))
	data := func() []string { return must(filepath.Glob(filepath.Join(temporary, "holdfast-dev-*"))) }
	if len(endpoints) != 3 || len(data()) != 1 {
		t.Fatalf("the child printed %q and created %q", endpoints, data())
	}
	node := must(net.Dial("tcp", strings.TrimPrefix(endpoints[0], "http://")))
	defer node.Close()

	child.Process.Kill()
	child.Wait()
	// The command removes the data only after all nodes have exited.
	eventually(t, "the removal of the data", func() bool { return len(data()) == 0 })
	node.SetReadDeadline(time.Now().Add(maxWait))
	if _, err := io.Copy(io.Discard, node); errors.Is(err, os.ErrDeadlineExceeded) {
		t.Error("a node is still running")
	}
}
