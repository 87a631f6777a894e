package holdfast

import (
	"bytes"
	"context"
	"encoding"
	"encoding/json"
	"math"
	"reflect"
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

func (jsonCodec[T]) Encode(value T) ([]byte, error) {
	var encoded bytes.Buffer
	encoder := json.NewEncoder(&encoded)
	encoder.SetEscapeHTML(false) // The escapes would count towards the size limit of an item.
	err := encoder.Encode(value)
	return bytes.TrimSuffix(encoded.Bytes(), []byte("\n")), err
}

func (j jsonCodec[T]) Decode(data []byte) (value T, err error) {
	// Files saved on Windows can begin with a byte order mark, which the other clients also ignore.
	err = json.Unmarshal(bytes.TrimPrefix(data, []byte("\uFEFF")), &value)
	if err == nil && hasManyDigits(data) && hasRoundedInteger(reflect.ValueOf(&value)) {
		j.c.warnOnce(context.Background(), "holdfast: an integer above 2^53 in an item was rounded "+
			"to a float64; decode it into an int64 or a json.Number", "queue", j.queue)
	}
	return value, err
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
