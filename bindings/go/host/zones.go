package host

// This file converts the local times of a command to UTC. The standard decoders give a time the
// local zone if its offset matches, and otherwise a fixed zone, so members in different zones would
// add days differently. A time in UTC is decoded alike everywhere.

import (
	"reflect"
	"sync"
	"time"
)

var timeType = reflect.TypeFor[time.Time]()

// localToUTC converts the local times in value, which must be addressable, and reports whether it
// found one. It writes only to value itself, and replaces a pointer, slice or map by a copy.
func localToUTC(codec Codec, value reflect.Value) bool {
	t := value.Type()
	switch kind := t.Kind(); {
	case !mayHaveTime(t):
		return false
	case t == timeType:
		return timeToUTC(value.Addr().Interface().(*time.Time))
	case kind == reflect.Pointer || kind == reflect.Interface:
		return targetToUTC(codec, value)
	case kind == reflect.Struct && encodesItself(t):
		return selfEncodingToUTC(codec, value)
	case kind == reflect.Struct:
		return fieldsToUTC(codec, value)
	case encodesItself(t):
		return false
	case kind == reflect.Map:
		return mapToUTC(codec, value)
	}
	return listToUTC(codec, value)
}

func timeToUTC(t *time.Time) bool {
	isLocal := t.Location() == time.Local && time.Local != time.UTC
	if isLocal {
		*t = t.UTC()
	}
	return isLocal
}

func targetToUTC(codec Codec, value reflect.Value) bool {
	if value.IsNil() {
		return false
	}
	target := shallowCopy(value.Elem())
	if !localToUTC(codec, target) {
		return false
	}
	if value.Kind() == reflect.Pointer {
		target = target.Addr()
	}
	value.Set(target)
	return true
}

// selfEncodingToUTC leaves a struct alone unless its own encoding keeps the converted times. A
// calendar date, for example, could move to another day.
func selfEncodingToUTC(codec Codec, value reflect.Value) bool {
	converted := shallowCopy(value)
	if !fieldsToUTC(codec, converted) {
		return false
	}
	if _, err := encodeChecked(codec, converted); err != nil {
		return false
	}
	value.Set(converted)
	return true
}

func fieldsToUTC(codec Codec, value reflect.Value) (isChanged bool) {
	for field, part := range value.Fields() {
		switch {
		case field.IsExported():
			isChanged = localToUTC(codec, part) || isChanged
		case field.Anonymous && part.Kind() == reflect.Struct && !encodesItself(value.Type()):
			isChanged = fieldsToUTC(codec, part) || isChanged
		}
	}
	return isChanged
}

func listToUTC(codec Codec, value reflect.Value) (isChanged bool) {
	list := value
	if value.Kind() == reflect.Slice {
		list = reflect.MakeSlice(value.Type(), value.Len(), value.Len())
		reflect.Copy(list, value)
	}
	for i := range list.Len() {
		isChanged = localToUTC(codec, list.Index(i)) || isChanged
	}
	if isChanged {
		value.Set(list)
	}
	return isChanged
}

func mapToUTC(codec Codec, value reflect.Value) (isChanged bool) {
	converted := reflect.MakeMapWithSize(value.Type(), value.Len())
	for key, part := range value.Seq2() {
		newKey, newPart := shallowCopy(key), shallowCopy(part)
		// A key stays if the map has the same instant in UTC too, or an entry would be lost.
		if localToUTC(codec, newKey) && !value.MapIndex(newKey).IsValid() {
			key, isChanged = newKey, true
		}
		isChanged = localToUTC(codec, newPart) || isChanged
		converted.SetMapIndex(key, newPart)
	}
	if isChanged {
		value.Set(converted)
	}
	return isChanged
}

// shallowCopy returns an addressable copy of value.
func shallowCopy(value reflect.Value) reflect.Value {
	copied := reflect.New(value.Type()).Elem()
	copied.Set(value)
	return copied
}

// typesWithTime caches the results of mayHaveTime.
var typesWithTime sync.Map

// mayHaveTime reports whether a value of this type can contain a time.Time.
func mayHaveTime(t reflect.Type) bool {
	known, ok := typesWithTime.Load(t)
	if !ok {
		known = reachesTime(t, map[reflect.Type]bool{})
		typesWithTime.Store(t, known)
	}
	return known.(bool)
}

func reachesTime(t reflect.Type, visited map[reflect.Type]bool) bool {
	if visited[t] {
		return false
	}
	visited[t] = true
	switch t.Kind() {
	case reflect.Interface:
		return true
	case reflect.Pointer, reflect.Slice, reflect.Array:
		return reachesTime(t.Elem(), visited)
	case reflect.Map:
		return reachesTime(t.Key(), visited) || reachesTime(t.Elem(), visited)
	case reflect.Struct:
		for field := range t.Fields() {
			if (field.IsExported() || field.Anonymous) && reachesTime(field.Type, visited) {
				return true
			}
		}
	}
	return t == timeType
}
