package holdfast

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	fastjson "github.com/goccy/go-json"
)

// This file implements the JSON subprotocol of docs/reference/websocket.md.

const (
	subprotocol = "holdfast.v1.json"
	// maxParamsBytes is a node's limit on a frame, less the room for the enclosing message.
	maxParamsBytes = 4<<20 - 1024
	maxRemarkBytes = 1024
	maxTextBytes   = 256
	maxOutputBytes = 16 << 10
)

// fields are the parameters of a request, or an object within them.
type fields = map[string]any

// A message is a response, an event or the welcome. Which fields are set depends on its kind.
type message struct {
	ID      int64
	OK      json.RawMessage
	Error   *wireError
	Welcome *welcome

	Event string
	wireKey
	ending
	Lease    string
	Name     string
	Token    int64
	GraceMs  int64
	Stop     bool
	Revision int64
	Changes  []wireChange
	Leader   *wireLeader
	Holders  []LockHolder
	Features []string

	Joined     bool
	Partitions []int
}

type welcome struct {
	ClusterID, NodeID, Leader string
	Leases                    []leaseStatus
	Features, LinkedURLs      []string
	PaceMs                    float64
	Serving                   bool
}

type leaseStatus struct {
	Lease       string
	RemainingMs *int64
	Ended       *ending
	Deadlines   []wireDeadline
}

type wireError struct {
	Code, Message, Outcome, RequestID string
	Retryable                         bool
	Details                           map[string]any
}

func (w *wireError) toError(op string) *Error {
	return &Error{
		Op: op, Code: w.Code, Message: w.Message, Retryable: w.Retryable,
		OutcomeUnknown: w.Outcome == "unknown", RequestID: w.RequestID, Details: w.Details,
	}
}

// A node sends a byte string as text if it is valid UTF-8, and otherwise in a field whose name ends
// in Base64.
type (
	wireKey struct {
		Key       string
		KeyBase64 []byte
	}
	wireValue struct {
		Value       *string
		ValueBase64 []byte
	}
)

func (w wireKey) key() string { return w.Key + string(w.KeyBase64) }

func (w wireValue) value() []byte {
	if w.Value != nil {
		return []byte(*w.Value)
	}
	return w.ValueBase64
}

// unmarshalWire decodes frames and listings, on which encoding/json would spend most of a call's
// time. It is not used for a caller's types, for which the rules of encoding/json are documented.
func unmarshalWire(data []byte, into any) error { return fastjson.Unmarshal(data, into) }

// A wireRange is the result of kv.range.
type wireRange struct {
	Records  []wireRecord
	More     bool
	Revision int64
}

// decode parses the result of a request.
func decode(op string, result json.RawMessage, into any) *Error {
	unmarshal := json.Unmarshal
	if _, isListing := into.(*wireRange); isListing {
		unmarshal = unmarshalWire
	}
	if err := unmarshal(result, into); err != nil {
		return &Error{
			Op: op, Code: "INTERNAL", OutcomeUnknown: traitsOf(op)&read == 0, cause: err,
			Message: "the request succeeded, but its result cannot be decoded: " + err.Error(),
		}
	}
	return nil
}

// conditionFields must not be nil, because omitting them would make a write unconditional.
var conditionFields = []string{"prevExist", "prevRevision", "prevValue", "heldBy", "compare"}

// appendFields appends f as a JSON object. It omits nil values. Unlike encoding/json, it preserves
// byte strings that are not valid UTF-8.
func appendFields(buf []byte, f fields) ([]byte, error) {
	buf = append(buf, '{')
	for name, value := range f {
		if value == nil {
			if slices.Contains(conditionFields, name) {
				return nil, fmt.Errorf("%s is nil; give the condition a value, or omit it", name)
			}
			continue
		}
		if buf[len(buf)-1] != '{' {
			buf = append(buf, ',')
		}
		value, suffix := textOrBase64(value)
		buf = append(appendString(buf, name+suffix), ':')
		var err error
		if buf, err = appendValue(buf, value); err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
	}
	return append(buf, '}'), nil
}

// textOrBase64 returns value in a form that JSON can carry, and the suffix for its field's name.
func textOrBase64(value any) (any, string) {
	switch v := value.(type) {
	case []byte:
		return textOrBase64(string(v))
	case string:
		if !utf8.ValidString(v) || len(v) > largeBytes && isShorterInBase64(v) {
			return base64.StdEncoding.EncodeToString([]byte(v)), "Base64"
		}
	case []string:
		if slices.ContainsFunc(v, func(s string) bool { return !utf8.ValidString(s) }) {
			encoded := make([]string, len(v))
			for i, s := range v {
				encoded[i] = base64.StdEncoding.EncodeToString([]byte(s))
			}
			return encoded, "Base64"
		}
	}
	return value, ""
}

// isShorterInBase64 reports whether text contains so many control characters that their escapes,
// which add five bytes each, cost more than Base64. A permitted value could then exceed a frame.
func isShorterInBase64(text string) bool {
	added := 0
	for i := range len(text) {
		if text[i] < ' ' && text[i] != '\n' {
			added += 5
		}
	}
	return added > len(text)/3
}

func appendValue(buf []byte, value any) ([]byte, error) {
	switch v := value.(type) {
	case string:
		return appendString(buf, v), nil
	case int64:
		return strconv.AppendInt(buf, v, 10), nil
	case fields:
		return appendFields(buf, v)
	case holdParameter:
		if v.fields == nil {
			return nil, errors.New("the holder is nil; pass a lock or an item that you hold")
		}
		return appendFields(buf, v.fields)
	case []fields:
		return appendList(buf, v)
	case []any:
		return appendList(buf, v)
	}
	encoded, err := json.Marshal(value)
	return append(buf, encoded...), err
}

func appendList[T any](buf []byte, list []T) (_ []byte, err error) {
	buf = append(buf, '[')
	for i, element := range list {
		if i > 0 {
			buf = append(buf, ',')
		}
		if buf, err = appendValue(buf, element); err != nil {
			return nil, err
		}
	}
	return append(buf, ']'), nil
}

// appendString appends s as a JSON string. It escapes only what JSON requires, so that a value of
// the maximum size is more likely to fit in a frame than with encoding/json.
func appendString(buf []byte, s string) []byte {
	const hex = "0123456789abcdef"
	buf = append(buf, '"')
	for i := range len(s) {
		switch b := s[i]; {
		case b == '"' || b == '\\':
			buf = append(buf, '\\', b)
		case b == '\n':
			buf = append(buf, '\\', 'n')
		case b < ' ':
			buf = append(buf, '\\', 'u', '0', '0', hex[b>>4], hex[b&15])
		default:
			buf = append(buf, b)
		}
	}
	return append(buf, '"')
}

// remark makes text acceptable as a note or an error message, which the protocol limits in size.
// It returns nil for empty text, so that the field is omitted.
func remark(text string) any { return textWithin(text, maxRemarkBytes) }

func textWithin(text string, limit int) any {
	if text == "" {
		return nil
	}
	text = strings.ToValidUTF8(text, "\uFFFD")
	return strings.ToValidUTF8(text[:min(len(text), limit)], "")
}
