package holdfast

import (
	"bytes"
	"context"
	"encoding"
	"encoding/json"
	"math"
	"reflect"
	"strings"
	"unicode/utf8"
)

// A Codec converts between the items of a [Queue] and the bytes that the cluster stores. It must be
// safe for concurrent use. An item that Decode rejects has failed its attempt.
type Codec[T any] interface {
	Encode(value T) ([]byte, error)
	Decode(data []byte) (T, error)
}

// TextCodec stores a string as it is, without the quotes of JSON. It reads any item, such as the
// plain text that "holdfast queue push" accepts.
type TextCodec struct{}

// Encode returns the bytes of value.
func (TextCodec) Encode(value string) ([]byte, error) { return []byte(value), nil }

// Decode returns data as a string, even if it is not valid UTF-8.
func (TextCodec) Decode(data []byte) (string, error) { return string(data), nil }

type jsonCodec[T any] struct {
	c     *Client
	queue string
}

func (j jsonCodec[T]) Encode(value T) ([]byte, error) { return encodeJSON(value, "an item", j.warn) }

// encodeJSON calls warn if the encoding loses data. The warnings refer to value as what.
func encodeJSON(value any, what string, warn func(string, ...any)) ([]byte, error) {
	var encoded bytes.Buffer
	encoder := json.NewEncoder(&encoded)
	encoder.SetEscapeHTML(false) // The escapes would count towards the size limit of an item.
	err := encoder.Encode(value)
	if err != nil {
		return nil, err
	}
	if hasReplacedBytes(encoded.Bytes()) {
		warn("holdfast: a string in " + what + " is not valid UTF-8, so some bytes were replaced with " +
			"U+FFFD; convert the string, or use []byte")
	}
	if bytes.Contains(encoded.Bytes(), []byte("{}")) {
		if t := hiddenStruct(reflect.ValueOf(value)); t != nil {
			warn("holdfast: "+what+" contains a struct without exported fields, which JSON stores "+
				"as {}; export the fields, or convert the value", "type", t.String())
		}
	}
	return bytes.TrimSuffix(encoded.Bytes(), []byte("\n")), nil
}

// Files saved on Windows can begin with a byte order mark, which the other clients also ignore.
var byteOrderMark = []byte("\uFEFF")

// decodeJSON is the counterpart of encodeJSON.
func decodeJSON[T any](data []byte, what string, warn func(string, ...any)) (value T, err error) {
	err = json.Unmarshal(bytes.TrimPrefix(data, byteOrderMark), &value)
	if err == nil && hasManyDigits(data) && hasRoundedInteger(reflect.ValueOf(&value)) {
		warn("holdfast: an integer above 2^53 in " + what + " was rounded " +
			"to a float64; decode it into an int64 or a json.Number")
	}
	return value, err
}

func (j jsonCodec[T]) Decode(data []byte) (T, error) {
	value, err := decodeJSON[T](data, "an item", j.warn)
	if err == nil && !utf8.Valid(data) && reflect.TypeFor[T]() != reflect.TypeFor[json.RawMessage]() {
		j.warn("holdfast: an item is not valid UTF-8, so some bytes were replaced with U+FFFD; " +
			"push it as UTF-8, or give the queue a codec")
	}
	return value, err
}

func (j jsonCodec[T]) warn(msg string, args ...any) {
	j.c.warnOnce(context.Background(), msg, append(args, "queue", j.queue)...)
}

// hasReplacedBytes reports whether encoding/json has met invalid UTF-8. It writes U+FFFD as an
// escape only in that case.
func hasReplacedBytes(encoded []byte) bool {
	escape := []byte(`\ufffd`)
	return bytes.Contains(encoded, escape) &&
		bytes.Contains(bytes.ReplaceAll(encoded, []byte(`\\`), nil), escape)
}

// hiddenStruct returns the type of a struct within v whose fields are all unexported, such as that
// of most errors, or nil. It visits only what encoding/json has encoded, so it meets no cycle.
func hiddenStruct(v reflect.Value) (found reflect.Type) {
	if !v.IsValid() || encodesItself(v.Type()) {
		return nil
	}
	switch v.Kind() {
	case reflect.Interface, reflect.Pointer:
		return hiddenStruct(v.Elem())
	case reflect.Struct:
		isHidden := v.Type().Size() > 0
		for i := 0; found == nil && i < v.NumField(); i++ {
			field := v.Type().Field(i)
			isHidden = isHidden && !field.IsExported() && !field.Anonymous
			// An embedded struct, such as a sync.Mutex, is not encoded as an object of its own.
			// A field with omitzero may have been omitted although it is not empty.
			tag := field.Tag.Get("json")
			if field.IsExported() && !field.Anonymous && tag != "-" && !strings.Contains(tag, ",omitzero") {
				found = hiddenStruct(v.Field(i))
			}
		}
		if isHidden {
			return v.Type()
		}
	case reflect.Slice, reflect.Array:
		// The kinds before Array are booleans and numbers, such as the bytes of a large []byte.
		if v.Type().Elem().Kind() < reflect.Array {
			return nil
		}
		for i := 0; found == nil && i < v.Len(); i++ {
			found = hiddenStruct(v.Index(i))
		}
	case reflect.Map:
		for entry := v.MapRange(); found == nil && entry.Next(); {
			found = hiddenStruct(entry.Value())
		}
	}
	return found
}

func encodesItself(t reflect.Type) bool {
	p := reflect.PointerTo(t)
	return p.Implements(reflect.TypeFor[json.Marshaler]()) ||
		p.Implements(reflect.TypeFor[encoding.TextMarshaler]())
}

// hasManyDigits reports whether data contains 16 digits in a row. Shorter integers are exact.
func hasManyDigits(data []byte) bool {
	digits := 0
	for _, b := range data {
		if b < '0' || b > '9' {
			digits = 0
		} else if digits++; digits == 16 {
			return true
		}
	}
	return false
}

// hasRoundedInteger reports whether an interface within v contains a float64 in the range in which
// 64-bit integers lose digits. It skips types that decode themselves, whose values may have cycles.
func hasRoundedInteger(v reflect.Value) bool {
	if !v.IsValid() || decodesItself(v.Type()) {
		return false
	}
	found := false
	switch v.Kind() {
	case reflect.Interface, reflect.Pointer:
		if v.Kind() == reflect.Interface && v.Elem().Kind() == reflect.Float64 {
			size := math.Abs(v.Elem().Float())
			return size >= 1<<53 && size <= 1<<64
		}
		return hasRoundedInteger(v.Elem())
	case reflect.Struct:
		for i := 0; !found && i < v.NumField(); i++ {
			found = hasRoundedInteger(v.Field(i))
		}
	case reflect.Slice, reflect.Array:
		for i := 0; !found && i < v.Len(); i++ {
			found = hasRoundedInteger(v.Index(i))
		}
	case reflect.Map:
		for entry := v.MapRange(); !found && entry.Next(); {
			found = hasRoundedInteger(entry.Value())
		}
	}
	return found
}

func decodesItself(t reflect.Type) bool {
	p := reflect.PointerTo(t)
	return p.Implements(reflect.TypeFor[json.Unmarshaler]()) ||
		p.Implements(reflect.TypeFor[encoding.TextUnmarshaler]())
}
