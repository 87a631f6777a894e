package holdfast

import (
	"bytes"
	"cmp"
	"encoding"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"math"
	"math/big"
	"reflect"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// This file converts queue items and service instances. It fails where encoding/json would silently
// lose data. Only a value whose JSON hints at a loss is inspected with reflection.

const (
	maxExactInteger = 1<<53 - 1
	maxNumberLength = 800 // strconv can misplace the point of a longer number with an exponent.
)

func encodeJSON(value any) ([]byte, error) {
	var buffer bytes.Buffer
	encoder := json.NewEncoder(&buffer)
	encoder.SetEscapeHTML(false) // The escapes would count towards the size limit of an item.
	if err := encoder.Encode(value); err != nil {
		return nil, err
	}
	encoded := bytes.TrimSuffix(buffer.Bytes(), []byte("\n"))
	for _, hint := range []string{"{}", `\ufffd`, "\uFFFD"} {
		if bytes.Contains(encoded, []byte(hint)) {
			return encoded, checkEncodable(reflect.ValueOf(value))
		}
	}
	return encoded, nil
}

// checkEncodable fails if v contains invalid UTF-8, or a struct that hides all its data, as most
// errors do. It visits only what encoding/json has encoded, so it meets no cycle.
func checkEncodable(v reflect.Value) (err error) {
	if !v.IsValid() || encodesItself(v) {
		return nil
	}
	switch v.Kind() {
	case reflect.String:
		if !utf8.ValidString(v.String()) {
			return errors.New("a string is not valid UTF-8; convert it, or use []byte")
		}
	case reflect.Interface, reflect.Pointer:
		return checkEncodable(v.Elem())
	case reflect.Struct:
		if hidesAllFields(v.Type()) && !v.IsZero() {
			return fmt.Errorf("%v has no exported fields, so JSON would store {}; "+
				"export the fields, or convert the value", v.Type())
		}
		return checkFields(v, nil)
	case reflect.Slice, reflect.Array:
		// The kinds before Array are booleans and numbers, such as the bytes of a large []byte.
		for i := 0; err == nil && i < v.Len() && v.Type().Elem().Kind() >= reflect.Array; i++ {
			err = checkEncodable(v.Index(i))
		}
	case reflect.Map:
		for entry := v.MapRange(); err == nil && entry.Next(); {
			err = errors.Join(checkEncodable(entry.Key()), checkEncodable(entry.Value()))
		}
	}
	return err
}

func hidesAllFields(t reflect.Type) bool {
	for i := range t.NumField() {
		if field := t.Field(i); field.IsExported() || field.Anonymous {
			return false
		}
	}
	return true
}

// checkFields checks the fields of v, which is embedded in the outer types. An embedded struct,
// such as a sync.Mutex, only adds those of its exported fields that no outer type shadows.
func checkFields(v reflect.Value, outer []reflect.Type) (err error) {
	for i := 0; err == nil && i < v.NumField(); i++ {
		field, part := v.Type().Field(i), v.Field(i)
		tag := field.Tag.Get("json")
		switch inner := reflect.Indirect(part); {
		case tag == "-" || isShadowed(field, outer):
		case strings.Contains(tag, ",omitzero") && definesZero(field.Type): // possibly omitted
		case field.Anonymous && inner.Kind() == reflect.Struct:
			err = checkFields(inner, append(outer, v.Type()))
		case field.IsExported():
			err = checkEncodable(part)
		}
	}
	return err
}

func isShadowed(field reflect.StructField, outer []reflect.Type) bool {
	for _, t := range outer {
		for i := range t.NumField() {
			if nameInJSON(t.Field(i)) == nameInJSON(field) {
				return true
			}
		}
	}
	return false
}

func nameInJSON(field reflect.StructField) string {
	name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
	return cmp.Or(name, field.Name)
}

func definesZero(t reflect.Type) bool {
	zeroer := reflect.TypeFor[interface{ IsZero() bool }]()
	return t.Implements(zeroer) || reflect.PointerTo(t).Implements(zeroer)
}

// encodesItself follows encoding/json, which calls a pointer's method only on an addressable value.
func encodesItself(v reflect.Value) bool {
	t := v.Type()
	if v.CanAddr() && v.Kind() != reflect.Pointer && v.Kind() != reflect.Interface {
		t = reflect.PointerTo(t)
	}
	return t.Implements(reflect.TypeFor[json.Marshaler]()) ||
		t.Implements(reflect.TypeFor[encoding.TextMarshaler]())
}

// Files saved on Windows can begin with a byte order mark, which the other clients also ignore.
var byteOrderMark = []byte("\uFEFF")

// decodeJSON stores an integer beyond ±(2^53 − 1) in an interface as a json.Number. It fails if a
// float64 would round a whole number. encoding/json already fails if a number overflows.
func decodeJSON[T any](data []byte) (value T, err error) {
	data = bytes.TrimPrefix(data, byteOrderMark)
	err = json.Unmarshal(data, &value)
	if err != nil || !hasManyDigits(data) {
		return value, err
	}
	if hasOverlongNumber(data) {
		return value, fmt.Errorf("a number with an exponent is longer than %d characters; "+
			"push it as a string, or give the queue a codec", maxNumberLength)
	}
	if countLargeFloats(reflect.ValueOf(&value)) == 0 {
		return value, nil
	}
	value, floats, err := decodeExactly[T](data)
	if err != nil || floats == 0 {
		return value, err
	}
	// A number that a float64 would round may have gone to an int64, a json.Number or no field at
	// all. It went to a float64 only if a smaller number in its place leaves fewer large floats.
	if replaced := replaceRoundedNumbers(data); replaced != nil {
		if _, remaining, _ := decodeExactly[T](replaced); remaining < floats {
			err = errors.New("a whole number does not fit a 64-bit float; push it as a plain integer " +
				"and decode it into an integer type, or give the queue a codec")
		}
	}
	return value, err
}

func decodeExactly[T any](data []byte) (value T, largeFloats int, err error) {
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.UseNumber()
	err = decoder.Decode(&value)
	restoreFloats(reflect.ValueOf(&value))
	return value, countLargeFloats(reflect.ValueOf(&value)), err
}

// hasManyDigits reports whether data contains 16 digits in a row, or around the point of a number
// with an exponent. A float64 preserves every shorter number.
func hasManyDigits(data []byte) bool {
	digits, beforePoint := 0, 0
	for _, b := range data {
		switch {
		case '0' <= b && b <= '9':
			if digits++; digits == 16 {
				return true
			}
		case b == '.':
			digits, beforePoint = 0, digits
		case beforePoint+digits >= 16 && (b == 'e' || b == 'E'):
			return true
		default:
			digits, beforePoint = 0, 0
		}
	}
	return false
}

// numbersIn yields the offset and the text of each number in valid JSON.
func numbersIn(data []byte) iter.Seq2[int, []byte] {
	return func(yield func(int, []byte) bool) {
		isInString := false
		for i := 0; i < len(data); i++ {
			switch b := data[i]; {
			case b == '\\':
				i++
			case b == '"':
				isInString = !isInString
			case !isInString && (b == '-' || '0' <= b && b <= '9'):
				length := bytes.IndexAny(data[i:], ",]} \t\r\n")
				if length < 0 {
					length = len(data) - i
				}
				if !yield(i, data[i:i+length]) {
					return
				}
				i += length
			}
		}
	}
}

func hasOverlongNumber(data []byte) bool {
	if len(data) <= maxNumberLength {
		return false
	}
	for _, number := range numbersIn(data) {
		if len(number) > maxNumberLength && bytes.ContainsAny(number, "eE") {
			return true
		}
	}
	return false
}

// replaceRoundedNumbers returns valid JSON with maxExactInteger in place of each whole number that
// a float64 would round. It returns nil if there is no such number.
func replaceRoundedNumbers(data []byte) (replaced []byte) {
	copied := 0
	for at, number := range numbersIn(data) {
		if isRounded(json.Number(number)) {
			replaced = append(replaced, data[copied:at]...)
			replaced, copied = strconv.AppendInt(replaced, maxExactInteger, 10), at+len(number)
		}
	}
	if replaced == nil {
		return nil
	}
	return append(replaced, data[copied:]...)
}

// isRounded reports whether a number is whole, and differs from its float64 by at least one unit of
// its last digit, which no printed float64 does. A finite float64 limits each big.Int to 309 digits.
func isRounded(number json.Number) bool {
	float, err := number.Float64()
	if err != nil || math.Abs(float) <= maxExactInteger {
		return false
	}
	mantissa, exponent, _ := strings.Cut(strings.ToLower(string(number)), "e")
	whole, fraction, _ := strings.Cut(mantissa, ".")
	digits := strings.TrimLeft(whole+fraction, "-0")
	scale, _ := strconv.Atoi(cmp.Or(exponent, "0"))
	scale -= len(fraction)
	if whole == string(number) {
		// encoding/json writes a float64 below 1e21 as its shortest digits, padded with zeros.
		significant := strings.TrimRight(digits, "0")
		digits, scale = significant, len(digits)-len(significant)
	}
	end := len(digits) + min(scale, 0)
	if strings.Trim(digits[end:], "0") != "" {
		return false
	}
	unit := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(max(scale, 0))), nil)
	written, _ := new(big.Int).SetString(digits[:end], 10)
	exact, _ := big.NewFloat(math.Abs(float)).Int(nil)
	return exact.Sub(exact, written.Mul(written, unit)).CmpAbs(unit) >= 0
}

// countLargeFloats counts the float64 values within v that are in the range in which integers lose
// digits. It skips types that decode themselves, whose values may have cycles.
func countLargeFloats(v reflect.Value) (count int) {
	if !v.IsValid() || decodesItself(v.Type()) {
		return 0
	}
	switch v.Kind() {
	case reflect.Float64:
		if math.Abs(v.Float()) > maxExactInteger {
			return 1
		}
	case reflect.Interface, reflect.Pointer:
		return countLargeFloats(v.Elem())
	case reflect.Struct:
		for i := range v.NumField() {
			count += countLargeFloats(v.Field(i))
		}
	case reflect.Slice, reflect.Array:
		for i := range v.Len() {
			count += countLargeFloats(v.Index(i))
		}
	case reflect.Map:
		for entry := v.MapRange(); entry.Next(); {
			count += countLargeFloats(entry.Value())
		}
	}
	return count
}

// restoreFloats turns each json.Number in an interface within v into a float64, unless it is a
// large integer. The type of a number must not depend on the other numbers in the value.
func restoreFloats(v reflect.Value) {
	if !v.IsValid() || decodesItself(v.Type()) {
		return
	}
	switch v.Kind() {
	case reflect.Interface, reflect.Pointer:
		number, isNumber := v.Interface().(json.Number)
		if !isNumber {
			restoreFloats(v.Elem())
		} else if float, _ := number.Float64(); math.Abs(float) <= maxExactInteger ||
			strings.ContainsAny(string(number), ".eE") {
			v.Set(reflect.ValueOf(float))
		}
	case reflect.Struct:
		for i := range v.NumField() {
			if part := v.Field(i); part.CanSet() || part.Kind() == reflect.Struct {
				restoreFloats(part)
			}
		}
	case reflect.Slice, reflect.Array:
		for i := range v.Len() {
			restoreFloats(v.Index(i))
		}
	case reflect.Map:
		// The elements of a map cannot be changed in place.
		element := reflect.New(v.Type().Elem()).Elem()
		for entry := v.MapRange(); entry.Next(); {
			element.SetIterValue(entry)
			restoreFloats(element)
			v.SetMapIndex(entry.Key(), element)
		}
	}
}

func decodesItself(t reflect.Type) bool {
	p := reflect.PointerTo(t)
	return p.Implements(reflect.TypeFor[json.Unmarshaler]()) ||
		p.Implements(reflect.TypeFor[encoding.TextUnmarshaler]())
}

// isUnicode reports whether the strings in valid JSON are valid Unicode. Otherwise encoding/json
// replaces the invalid bytes, or the escape of an unpaired surrogate, with U+FFFD.
func isUnicode(data []byte) bool {
	escaped := func(text []byte) rune {
		if !bytes.HasPrefix(text, []byte(`\u`)) {
			return 0
		}
		unit, _ := strconv.ParseUint(string(text[2:6]), 16, 16)
		return rune(unit)
	}
	for rest := data; ; rest = rest[2:] {
		at := bytes.IndexByte(rest, '\\')
		if at < 0 {
			return utf8.Valid(data)
		}
		rest = rest[at:]
		if first := escaped(rest); utf16.IsSurrogate(first) {
			if rest = rest[6:]; utf16.DecodeRune(first, escaped(rest)) == utf8.RuneError {
				return false
			}
		}
	}
}
