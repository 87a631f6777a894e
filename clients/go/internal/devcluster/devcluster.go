// Package devcluster runs "holdfast dev", a three-node cluster on loopback ports, for tests.
package devcluster

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// ErrNoCommand means that the holdfast command is not installed.
var ErrNoCommand = errors.New("the holdfast command was not found: put it on the PATH, or run " +
	"`npm ci` in a clone of Holdfast and set HOLDFAST_COMMAND to <clone>/node_modules/.bin/holdfast")

// Command returns the holdfast command: HOLDFAST_COMMAND, or else the command that npm has installed
// in or above the working directory, or else the command on the PATH.
func Command() ([]string, error) {
	if command := strings.Fields(os.Getenv("HOLDFAST_COMMAND")); len(command) > 0 {
		return command, nil
	}
	for dir, _ := os.Getwd(); dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if path, err := exec.LookPath(filepath.Join(dir, "node_modules/.bin/holdfast")); err == nil {
			return []string{path}, nil
		}
	}
	if path, err := exec.LookPath("holdfast"); err == nil {
		return []string{path}, nil
	}
	return nil, ErrNoCommand
}

// A Cluster is a running cluster. A node that is killed is restarted automatically.
type Cluster struct {
	// Endpoints lists the client URLs of the nodes.
	Endpoints []string

	cmd     *exec.Cmd
	stdin   io.Closer
	drained chan struct{} // closed when the command's stderr has ended

	mu     sync.Mutex
	pids   map[int]int // by index into Endpoints
	stderr strings.Builder
}

// Start starts a cluster with its data in memory, and waits until it has a leader. If no command
// is given, Start uses the result of Command.
func Start(command ...string) (_ *Cluster, err error) {
	if len(command) == 0 {
		if command, err = Command(); err != nil {
			return nil, err
		}
	}
	args := slices.Concat(command[1:],
		[]string{"dev", "--memory", "--port", "0", "--json", "--until-stdin-closes"})
	c := &Cluster{
		cmd: exec.Command(command[0], args...), drained: make(chan struct{}), pids: map[int]int{},
	}
	// The pipe closes when this process exits, so a test that panics leaves no cluster behind.
	if c.stdin, err = c.cmd.StdinPipe(); err != nil {
		return nil, err
	}
	stdout, err := c.cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	stderr, err := c.cmd.StderrPipe()
	if err != nil {
		return nil, err
	}
	if err := c.cmd.Start(); err != nil {
		return nil, err
	}
	go c.readStderr(stderr)
	var started struct {
		Endpoints []string
		PIDs      []int
	}
	if err := json.NewDecoder(stdout).Decode(&started); err != nil {
		c.Close()
		return nil, fmt.Errorf("%v did not start a cluster: %w\n%s", c.cmd, err, c.Log())
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.Endpoints = started.Endpoints
	for i, pid := range started.PIDs {
		c.pids[i] = pid
	}
	return c, nil
}

var restarted = regexp.MustCompile(`^n(\d+) is back as pid (\d+)`)

func (c *Cluster) readStderr(stderr io.Reader) {
	defer close(c.drained)
	for lines := bufio.NewScanner(stderr); lines.Scan(); {
		c.mu.Lock()
		fmt.Fprintln(&c.stderr, lines.Text())
		if match := restarted.FindStringSubmatch(lines.Text()); match != nil {
			node, _ := strconv.Atoi(match[1])
			c.pids[node-1], _ = strconv.Atoi(match[2])
		}
		c.mu.Unlock()
	}
}

// Log returns what the command has written to its stderr.
func (c *Cluster) Log() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.stderr.String()
}

// Leader waits until all nodes are running and agree on a leader, and returns the index of the
// leader's endpoint.
func (c *Cluster) Leader(ctx context.Context) (int, error) {
	for {
		if leader := c.agreedLeader(ctx); leader >= 0 {
			return leader, nil
		}
		select {
		case <-ctx.Done():
			return 0, fmt.Errorf("the cluster has no leader: %w", ctx.Err())
		case <-time.After(50 * time.Millisecond):
		}
	}
}

func (c *Cluster) agreedLeader(ctx context.Context) int {
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	leader, leaders := -1, map[string]bool{}
	for i, endpoint := range c.Endpoints {
		c.mu.Lock()
		_, running := c.pids[i]
		c.mu.Unlock()
		request, err := http.NewRequestWithContext(ctx, "GET", endpoint+"/v1/cluster/status", nil)
		if err != nil || !running {
			return -1
		}
		response, err := client.Do(request)
		if err != nil {
			return -1
		}
		var status struct{ NodeID, Leader string }
		json.NewDecoder(response.Body).Decode(&status)
		response.Body.Close()
		if leaders[status.Leader] = true; status.Leader != "" && status.Leader == status.NodeID {
			leader = i
		}
	}
	if len(leaders) != 1 {
		return -1
	}
	return leader
}

// KillLeader waits like Leader, and then kills the leader's process.
func (c *Cluster) KillLeader(ctx context.Context) error {
	leader, err := c.Leader(ctx)
	if err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	process, err := os.FindProcess(c.pids[leader])
	if err != nil {
		return err
	}
	delete(c.pids, leader)
	return process.Kill()
}

// Close stops the cluster and waits until it has exited.
func (c *Cluster) Close() {
	// A signal would not reach the cluster through a wrapper such as npx, or on Windows.
	c.stdin.Close()
	select {
	case <-c.drained:
	case <-time.After(20 * time.Second):
		c.cmd.Process.Kill()
	}
	c.cmd.Wait()
}
