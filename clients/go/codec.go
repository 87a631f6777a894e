package holdfast

import (
	"bytes"
	"encoding/json"
)

// A Codec converts between the items of a [Queue] and the bytes that the cluster stores. It must be
// safe for concurrent use. An item that Decode rejects is marked as dead.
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

type jsonCodec[T any] struct{}

func (jsonCodec[T]) Encode(value T) ([]byte, error) {
	var encoded bytes.Buffer
	encoder := json.NewEncoder(&encoded)
	encoder.SetEscapeHTML(false) // The escapes would count towards the size limit of an item.
	err := encoder.Encode(value)
	return bytes.TrimSuffix(encoded.Bytes(), []byte("\n")), err
}

func (jsonCodec[T]) Decode(data []byte) (value T, err error) {
	// Files saved on Windows can begin with a byte order mark, which the other clients also ignore.
	err = json.Unmarshal(bytes.TrimPrefix(data, []byte("\uFEFF")), &value)
	return value, err
}
