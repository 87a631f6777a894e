package holdfast

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"
)

const (
	namespacePath      = "/ns/"
	maxNamespaceLength = 127
	// unknownPath starts the message with which a node of 0.12.0 rejects the path of a namespace.
	unknownPath = "this path does not accept WebSockets"
)

var namespaceSegment = regexp.MustCompile(`^[A-Za-z0-9._-]+$`)

// pathProblem applies the rules of src/protocol/namespaces.ts to the text that follows an
// endpoint's port. It returns "" if the path is valid or empty.
func pathProblem(path string) string {
	namespace, isNamespace := strings.CutPrefix(path, namespacePath)
	switch {
	case path == "":
		return ""
	case strings.ContainsAny(path, "?#"):
		return "an endpoint must not have a query or a fragment"
	case !isNamespace:
		return "a path must select a namespace, as in /ns/staging/billing"
	case len(namespace) > maxNamespaceLength:
		return fmt.Sprintf("a namespace may have at most %d characters", maxNamespaceLength)
	}
	for _, segment := range strings.Split(namespace, "/") {
		switch {
		case segment == "":
			return "a segment of a namespace must not be empty"
		case segment == "." || segment == ".." || segment == "v1":
			return fmt.Sprintf("a segment of a namespace must not be %q", segment)
		case !namespaceSegment.MatchString(segment):
			return "a namespace may contain only A-Z a-z 0-9 . _ - and slashes between its segments"
		}
	}
	return ""
}

// Namespace returns the namespace that the endpoints select, such as "staging/billing", or "" if
// the endpoints have no path.
func (c *Client) Namespace() string { return c.settings.namespace }

// ClearOptions are the options of [Client.ClearNamespace].
type ClearOptions struct {
	// Force also ends held locks and running work. Their holders get [ErrLost].
	Force bool
}

// NamespaceCounts contains the number of objects of each kind.
type NamespaceCounts struct {
	Keys          int `json:"keys"`
	Locks         int `json:"locks"`
	LockSettings  int `json:"lockSettings"`
	Queues        int `json:"queues"`
	Items         int `json:"items"`
	Jobs          int `json:"jobs"`
	Sequences     int `json:"sequences"`
	PartitionSets int `json:"partitionSets"`
	Declarations  int `json:"declarations"`
	Mutes         int `json:"mutes"`
}

func (n *NamespaceCounts) add(more NamespaceCounts) {
	n.Keys += more.Keys
	n.Locks += more.Locks
	n.LockSettings += more.LockSettings
	n.Queues += more.Queues
	n.Items += more.Items
	n.Jobs += more.Jobs
	n.Sequences += more.Sequences
	n.PartitionSets += more.PartitionSets
	n.Declarations += more.Declarations
	n.Mutes += more.Mutes
}

// ClearNamespace deletes everything in the client's namespace, and returns what it has deleted. It
// fails with [ErrNamespaceInUse] if locks are held or work is running, unless Force is set.
//
// The deletion is not atomic. After [ErrOutcomeUnknown], the counts cover only the confirmed part.
// Call ClearNamespace again to finish.
func (c *Client) ClearNamespace(ctx context.Context, options ClearOptions) (NamespaceCounts, error) {
	var deleted NamespaceCounts
	params := fields{"force": options.Force}
	for {
		var page struct {
			Deleted NamespaceCounts
			Cursor  *string
		}
		if err := c.Call(ctx, "namespace.clear", params, &page); err != nil {
			return deleted, clearingError(err, params["cursor"] != nil)
		}
		if deleted.add(page.Deleted); page.Cursor == nil {
			return deleted, nil
		}
		params = fields{"force": options.Force, "cursor": *page.Cursor}
	}
}

// clearingError keeps the error of one page from claiming that the whole call had no effect.
func clearingError(err error, hasBegun bool) error {
	var e *Error
	if !errors.As(err, &e) || !hasBegun && !e.OutcomeUnknown {
		return err
	}
	partial := *e
	if isTransient(e.Code) {
		partial.Code = "OUTCOME_UNKNOWN"
	}
	partial.OutcomeUnknown, partial.Retryable = true, false
	partial.Message += "; the namespace may be partly cleared, so call ClearNamespace again to finish"
	return &partial
}
