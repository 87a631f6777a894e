package holdfasttest

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"unicode"
)

const howToInstall = "Put the holdfast executable on the PATH. " +
	"Alternatively, install Node.js, clone the Holdfast repository, run `npm ci` there, and set " +
	"HOLDFAST_COMMAND to <clone>/node_modules/.bin/holdfast"

// ErrNoCommand is the error of [New] if the holdfast command is not installed.
var ErrNoCommand = errors.New("holdfasttest: the holdfast command was not found. " + howToInstall)

func startError(cause error) error {
	return fmt.Errorf("holdfasttest: %w\nIf the command is missing or too old: %s", cause, howToInstall)
}

// searchPlaces returns the working directory and the directory of this package's source.
func searchPlaces() (working, source string) {
	working, _ = os.Getwd()
	_, file, _, _ := runtime.Caller(0)
	return working, filepath.Dir(file)
}

// findCommand searches in the order that the package's documentation states.
func findCommand(working, source string) ([]string, error) {
	command, err := splitWords(os.Getenv("HOLDFAST_COMMAND"))
	if err != nil || len(command) > 0 {
		return command, err
	}
	onPath, _ := exec.LookPath("holdfast")
	for _, path := range []string{installedAbove(working), onPath, installedAbove(source)} {
		if filepath.IsAbs(path) {
			return []string{path}, nil
		}
	}
	return nil, ErrNoCommand
}

// installedAbove returns the command that npm has installed in or above dir, or "".
func installedAbove(dir string) string {
	for ; ; dir = filepath.Dir(dir) {
		if path, err := exec.LookPath(filepath.Join(dir, "node_modules/.bin/holdfast")); err == nil {
			return path
		}
		if dir == filepath.Dir(dir) {
			return ""
		}
	}
}

// splitWords splits a command at spaces outside of quotes. A backslash is an ordinary character,
// because it separates the parts of a path on Windows.
func splitWords(command string) ([]string, error) {
	var quote rune
	var words []string
	var word strings.Builder
	for _, r := range command + " " {
		switch {
		case quote != 0 && r == quote:
			quote = 0
		case quote == 0 && (r == '"' || r == '\''):
			quote = r
		case quote != 0 || !unicode.IsSpace(r):
			word.WriteRune(r)
		case word.Len() > 0:
			words = append(words, word.String())
			word.Reset()
		}
	}
	if quote != 0 {
		return nil, fmt.Errorf("holdfasttest: HOLDFAST_COMMAND lacks a closing %c: %s", quote, command)
	}
	return words, nil
}
