//go:build go1.25

package holdfast

import (
	"context"
	"encoding/json"
	"errors"
	"sync"
	"testing"
	"time"
)

func TestInvalidUTF8CausesOneWarning(t *testing.T) {
	atVirtualNode(t, "", func(n *virtualNode) {
		codec := jsonCodec[string]{n.c, "q"}
		must(codec.Decode(must(codec.Encode("a real \uFFFD, and \\ufffd"))))
		must(jsonCodec[json.RawMessage]{n.c, "q"}.Decode([]byte("\"M\xfcller\"")))
		wantEqual(t, "the warnings about valid text", n.logged("UTF-8"), 0)
		for range 2 {
			wantEqual(t, "the value", must(codec.Decode([]byte("\"M\xfcller\""))), "M\uFFFDller")
			wantEqual(t, "the bytes", string(must(codec.Encode("\\\xfc"))), `"\\\ufffd"`)
			NewQueue[int](n.c, "q").PushStep(1, Labels(map[string]string{"a": "\xfc"}))
		}
		wantEqual(t, "the warnings of Decode", n.logged("holdfast: an item is not valid"), 1)
		wantEqual(t, "the warnings of Encode", n.logged("a string in an item is not valid"), 1)
		wantEqual(t, "the warnings about labels", n.logged("a label of an item is not valid"), 1)
		_, err := NewQueue[int](n.c, "q").Push(context.Background(), 1, Group("M\xfcller"))
		wantEqual(t, "the code for a group", codeOf(err), "INVALID_PARAMETER")
	})
}

func TestDroppedLabelOfABatchCausesOneWarning(t *testing.T) {
	atVirtualNode(t, "", func(n *virtualNode) {
		// The warning precedes the request, so the push need not reach a node.
		ctx, cancel := context.WithCancel(context.Background())
		cancel()
		push := func(options ...PushOption) {
			batch := []BatchItem[int]{{1, options}}
			_, err := NewQueue[int](n.c, "q").PushBatch(ctx, batch, Labels(map[string]string{"tenant": "a"}))
			wantEqual(t, "whether the push was cancelled", errors.Is(err, context.Canceled), true)
		}
		push()
		push(Labels(map[string]string{"tenant": "b", "level": "low"}))
		wantEqual(t, "the warnings about kept labels", n.logged("a label of its batch"), 0)
		for range 2 {
			push(Labels(map[string]string{"level": "low"}))
		}
		wantEqual(t, "the warnings", n.logged("a label of its batch"), 1)
	})
}

func TestStructWithoutExportedFieldsCausesOneWarning(t *testing.T) {
	type node struct {
		sync.Mutex
		Parent *node `json:"-"`
		parent *node
		Set    map[string]struct{}
		Empty  struct {
			A int `json:",omitempty"`
		}
		At  time.Time
		Err []error
	}
	atVirtualNode(t, "", func(n *virtualNode) {
		codec := jsonCodec[*node]{n.c, "q"}
		value := &node{Set: map[string]struct{}{"a": {}}}
		value.Parent, value.parent = value, value
		must(codec.Encode(value))
		wantEqual(t, "the warnings about a complete value", n.logged("exported"), 0)
		value.Err = []error{nil, errors.New("a")}
		must(codec.Encode(value))
		must(codec.Encode(value))
		wantEqual(t, "the warnings", n.logged("type=errors.errorString"), 1)
	})
}
