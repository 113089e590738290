package host

// This file removes zero-valued fields from the JSON of a command. That loses nothing, because a
// missing field decodes to zero. It helps during upgrades: a member that runs an older version of
// the application can still decode a command with a new field, as long as that field is zero.

import (
	"bytes"
	"encoding"
	"encoding/json"
	"math"
	"reflect"
	"slices"
	"strings"
	"sync"
)

// shape caches what is needed to remove zero-valued fields from the JSON encoding of one Go type.
type shape struct {
	// isOpaque is true if the type has its own methods for encoding or decoding.
	isOpaque bool
	// hasFields is true if a value of this type can contain struct fields, which are removed from
	// the JSON when zero.
	hasFields bool
	// fields maps each JSON key, with its quotes, to the struct field's index for FieldByIndex. The
	// index is nil if the field must stay in the JSON even when it is zero.
	fields map[string][]int
}

var shapes sync.Map

var jsonMethods = []reflect.Type{
	reflect.TypeFor[json.Marshaler](), reflect.TypeFor[json.Unmarshaler](),
	reflect.TypeFor[encoding.TextMarshaler](), reflect.TypeFor[encoding.TextUnmarshaler](),
}

var containers = []reflect.Kind{reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map}

func shapeOf(t reflect.Type) *shape {
	if known, ok := shapes.Load(t); ok {
		return known.(*shape)
	}
	s := &shape{isOpaque: slices.ContainsFunc(jsonMethods, reflect.PointerTo(t).Implements)}
	inner := t
	for steps := 0; steps < maxPathSteps && slices.Contains(containers, inner.Kind()); steps++ {
		inner = inner.Elem()
	}
	s.hasFields = !s.isOpaque && inner.Kind() == reflect.Struct
	if t.Kind() == reflect.Struct {
		s.fields = map[string][]int{}
		s.addFields(t, nil, nil)
	}
	shapes.Store(t, s)
	return s
}

// addFields adds the fields of the struct type t to the shape. index is the field index path from
// the outermost struct to t. pointers lists the embedded pointer types along that path.
func (s *shape) addFields(t reflect.Type, index []int, pointers []reflect.Type) {
	for field := range t.Fields() {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		at, inner := slices.Concat(index, field.Index), field.Type
		switch isPromoted := field.Anonymous && name == ""; {
		case isPromoted && inner.Kind() == reflect.Struct:
			s.addFields(inner, at, pointers)
		case isPromoted && inner.Kind() == reflect.Pointer && inner.Elem().Kind() == reflect.Struct:
			if !slices.Contains(pointers, inner) {
				s.addFields(inner.Elem(), at, append(slices.Clip(pointers), inner))
			}
		case field.IsExported() || field.Anonymous:
			if name == "" {
				name = field.Name
			}
			// Never omit a field that is reached through an embedded pointer, even if it is zero.
			// If all fields behind the pointer were omitted, the pointer would decode as nil.
			if _, isAmbiguous := s.fields[`"`+name+`"`]; isAmbiguous || pointers != nil {
				at = nil
			}
			s.fields[`"`+name+`"`] = at
		}
	}
}

// appendWithoutZeros appends the first JSON value in data to out, omitting zero-valued fields. It
// returns the extended out and the rest of data. The JSON must be json.Marshal's encoding of value.
// If value is not a valid reflect.Value, the JSON is copied unchanged.
func appendWithoutZeros(out, data []byte, value reflect.Value) (longer, rest []byte) {
	var s *shape
	if value.IsValid() {
		s = shapeOf(value.Type())
	}
	if s == nil || !s.hasFields || data[0] != '{' && data[0] != '[' {
		text, rest := cutValue(data)
		return append(out, text...), rest
	}
	if value.Kind() == reflect.Pointer {
		return appendWithoutZeros(out, data, value.Elem())
	}
	out, rest = append(out, data[0]), data[1:]
	first := len(out)
	for i := 0; rest[0] != '}' && rest[0] != ']'; i++ {
		if i > 0 {
			rest = rest[len(","):]
		}
		start := len(out)
		if start > first {
			out = append(out, ',')
		}
		var key []byte
		if data[0] == '{' {
			key, rest = cutValue(rest)
			out, rest = append(append(out, key...), ':'), rest[len(":"):]
		}
		part, at := s.part(value, i, key), len(out)
		out, rest = appendWithoutZeros(out, rest, part)
		if value.Kind() == reflect.Struct && part.IsValid() && mayBeAbsent(part, out[at:]) {
			out = out[:start]
		}
	}
	return append(out, rest[0]), rest[1:]
}

// cutValue splits compact JSON into its first value and the rest.
func cutValue(data []byte) (value, rest []byte) {
	for i, depth, isInString := 0, 0, false; i < len(data); i++ {
		switch c := data[i]; {
		case c == '\\':
			i++
		case c == '"':
			isInString = !isInString
		case isInString:
		case c == '{' || c == '[':
			depth++
		case depth == 0 && (c == ',' || c == ':' || c == '}' || c == ']'):
			return data[:i], data[i:]
		case c == '}' || c == ']':
			depth--
		}
	}
	return data, nil
}

// part returns a component of value: element i of a slice or array, or the struct field or map
// element with the given JSON key.
func (s *shape) part(value reflect.Value, i int, key []byte) (none reflect.Value) {
	switch value.Kind() {
	case reflect.Struct:
		if index := s.fields[string(key)]; index != nil {
			return value.FieldByIndex(index)
		}
	case reflect.Map:
		keys := reflect.New(reflect.MapOf(value.Type().Key(), reflect.TypeFor[int]()))
		if json.Unmarshal(slices.Concat([]byte("{"), key, []byte(":0}")), keys.Interface()) == nil {
			return value.MapIndex(keys.Elem().MapKeys()[0])
		}
	default:
		// The JSON list may be longer than the Go list, so check the bounds. This happens if two
		// keys of an enclosing JSON object decode to the same Go map key. The Go map then keeps
		// only one of the two lists.
		if i < value.Len() {
			return value.Index(i)
		}
	}
	return none
}

// mayBeAbsent reports whether field can be omitted from the JSON without changing the decoded
// value. text is the field's JSON encoding.
func mayBeAbsent(field reflect.Value, text []byte) bool {
	switch {
	case !field.IsZero():
		return false
	case field.Kind() == reflect.Array && bytes.Contains(text, []byte("-0")):
		return false
	case field.Kind() == reflect.Array || shapeOf(field.Type()).isOpaque:
		decoded := reflect.New(field.Type())
		return json.Unmarshal(text, decoded.Interface()) == nil && decoded.Elem().IsZero()
	case field.Kind() == reflect.Struct:
		return string(text) == "{}"
	}
	// Keep negative zero: reflect counts it as zero, but a missing field decodes to positive zero.
	return !field.CanFloat() || !math.Signbit(field.Float())
}
