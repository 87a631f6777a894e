//go:build unix

package holdfasttest

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestCommandIsSearchedInOrder(t *testing.T) {
	project, bin, clone := t.TempDir(), t.TempDir(), t.TempDir()
	t.Setenv("PATH", bin)
	t.Setenv("HOLDFAST_COMMAND", "")
	find := func() ([]string, error) {
		return findCommand(filepath.Join(project, "pkg"), filepath.Join(clone, "clients/go"))
	}
	if _, err := find(); err != ErrNoCommand {
		t.Fatalf("without any command, the error is %v", err)
	}
	for _, dir := range []string{clone + "/node_modules/.bin", bin, project + "/node_modules/.bin"} {
		path := filepath.Join(dir, "holdfast")
		if err := errors.Join(os.MkdirAll(dir, 0o755), os.WriteFile(path, nil, 0o755)); err != nil {
			t.Fatal(err)
		}
		if got, err := find(); !slices.Equal(got, []string{path}) {
			t.Errorf("found %q (%v), want %q", got, err, path)
		}
	}
	t.Setenv("HOLDFAST_COMMAND", ` node  "/my files/it's"/hf.cjs `)
	if got, err := find(); !slices.Equal(got, []string{"node", "/my files/it's/hf.cjs"}) {
		t.Errorf("found %q (%v) in HOLDFAST_COMMAND", got, err)
	}
}

func TestWrongCommandIsExplained(t *testing.T) {
	for command, want := range map[string]string{
		filepath.Join(t.TempDir(), "missing"): "npm ci",
		`sh -c "echo unknown option >&2"`:     "unknown option",
		`"holdfast`:                           "lacks a closing",
	} {
		t.Setenv("HOLDFAST_COMMAND", command)
		if _, err := New(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: the error is %v, want one that contains %q", command, err, want)
		}
	}
}

func TestCloseStopsACommandThatGetsNoSignals(t *testing.T) {
	// Like a cluster behind npx, this command stops only when its stdin is closed.
	t.Setenv("HOLDFAST_COMMAND", `sh -c "trap '' INT; echo {}; cat; echo stopped >&2"`)
	c, err := New()
	if err != nil {
		t.Fatal(err)
	}
	if c.Close(); !strings.Contains(c.dev.Log(), "stopped") {
		t.Errorf("the command was killed instead of stopped")
	}
}
