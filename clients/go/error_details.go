package holdfast

import (
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
)

// The format of these details is described in docs/reference/queue-rules.md.
const (
	stackMarker  = "\n--- stack ---\n"
	summaryBytes = 500
	shownErrors  = 4 // a longer chain keeps its first errors and its root cause
	maxCauses    = 16
)

// A panicError is a recovered panic. Other errors carry no stack frames.
type panicError struct {
	value  any
	text   string
	frames []string
}

func (e *panicError) Error() string { return e.text }

// panickedFrames returns the frames between the panic and protect. Its caller must be deferred.
func panickedFrames() (lines []string) {
	counters := make([]uintptr, 32)
	frames := runtime.CallersFrames(counters[:runtime.Callers(3, counters)])
	for more := true; more; {
		var frame runtime.Frame
		frame, more = frames.Next()
		if strings.HasSuffix(frame.Function, ".protect") {
			break
		}
		if !strings.HasPrefix(frame.Function, "runtime.") {
			lines = append(lines, fmt.Sprintf("at %s (%s:%d)\n", frame.Function, frame.File, frame.Line))
		}
	}
	return lines
}

// errorDetails returns the types and messages of err and its causes, and the first frames of a panic.
func errorDetails(err error) string {
	chain := causesOf(err)
	details := ""
	for i, one := range chain {
		text, message := fmt.Sprintf("%T", one), one.Error()
		if panicked, ok := one.(*panicError); ok {
			text, message = "panic", fmt.Sprint(panicked.value)
		}
		// A wrapper usually repeats the message of its cause.
		message = strings.Join(strings.Fields(cutText(message, summaryBytes)), " ")
		if !strings.Contains(details, message) {
			text += ": " + message
		}
		if i > 0 {
			text = "; caused by " + text
		}
		details += cutText(text, (summaryBytes-len(details))/(len(chain)-i))
	}
	details += stackMarker
	if panicked := (*panicError)(nil); errors.As(err, &panicked) {
		for _, line := range panicked.frames {
			if len(details+line) > maxRemarkBytes {
				break
			}
			details += line
		}
	}
	return details
}

// causesOf leaves out the wrappers that only tell the worker what to do.
func causesOf(err error) (chain []error) {
	for depth := 0; err != nil && depth < maxCauses; depth++ {
		switch err.(type) {
		case permanentError, delayedError:
		default:
			chain = append(chain, err)
		}
		if joined, ok := err.(interface{ Unwrap() []error }); ok && len(joined.Unwrap()) > 0 {
			err = joined.Unwrap()[0]
		} else {
			err = errors.Unwrap(err)
		}
	}
	if len(chain) > shownErrors {
		chain = slices.Delete(chain, shownErrors-1, len(chain)-1)
	}
	return chain
}
