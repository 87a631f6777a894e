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
	causedBy     = "; caused by "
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
	details := summaryOf(causesOf(err)) + stackMarker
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

func summaryOf(chain []error) (summary string) {
	var texts []string
	for i, one := range chain {
		kind, message := fmt.Sprintf("%T", one), one.Error()
		if panicked, ok := one.(*panicError); ok {
			kind, message = "panic", fmt.Sprint(panicked.value)
		}
		var parts []string
		if !strings.HasPrefix(kind, "*errors.") && !strings.HasPrefix(kind, "*fmt.") {
			parts = append(parts, kind) // The types of errors.New and fmt.Errorf say nothing.
		}
		// A wrapper usually repeats the message of its cause, but a cut must not lose the root cause.
		message = strings.Join(strings.Fields(message), " ")
		earlier := strings.Join(texts, "")
		mayBeCut := i == len(chain)-1 && len(earlier+causedBy+kind) > summaryBytes
		if message != "" && (mayBeCut || !strings.Contains(earlier, message)) {
			parts = append(parts, message)
		}
		text := strings.Join(parts, ": ")
		if len(texts) == 0 {
			texts = append(texts, text)
		} else if text != "" {
			texts = append(texts, causedBy+text)
		}
	}
	for i, text := range texts {
		// A text gets an equal share, or all that the later texts leave.
		room, later := summaryBytes-len(summary), len(strings.Join(texts[i+1:], ""))
		summary += clipped(text, max(room/(len(texts)-i), room-later))
	}
	return summary
}

// clipped cuts out the middle, because a long message often ends with its reason.
func clipped(text string, limit int) string {
	const gap = " ... "
	if text = strings.ToValidUTF8(text, "\uFFFD"); len(text) <= limit {
		return text
	}
	half := (limit - len(gap)) / 2
	return strings.ToValidUTF8(text[:half]+gap+text[len(text)-half:], "")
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
