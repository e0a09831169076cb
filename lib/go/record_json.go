package tally

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"strconv"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"tally.example/tally.git/lib/go/tallypb"
)

// leafFromJSON restores a record's bytes from the server's JSON, so that one receipt can prove a
// whole page. The result is unverified. It is not exact if it lacks the hash that the JSON
// states, for example because the record has a field that is newer than this package.
func leafFromJSON(text []byte) (leaf []byte, exact bool) {
	var object map[string]any
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	if decoder.Decode(&object) != nil {
		return nil, false
	}
	record := new(tallypb.Record)
	setFields(record.ProtoReflect(), object)
	if body, ok := object["event"].(map[string]any); ok && record.GetEvent() != nil {
		event := new(tallypb.Event)
		setFields(event.ProtoReflect(), body["event"])
		encoded, err := proto.Marshal(event)
		if err != nil {
			return nil, false
		}
		record.GetEvent().Event = encoded
		if event.Payload != nil {
			record.GetEvent().EventHash = nil // only a truncated record stores it
		}
	}
	leaf, err := proto.Marshal(record)
	return leaf, err == nil && object["leaf_hash"] == leafHash(leaf).String()
}

// setFields copies a JSON object into a message. It reports no errors, because a value that it
// misreads changes the record's hash.
func setFields(message protoreflect.Message, value any) {
	object, _ := value.(map[string]any)
	for name, member := range object {
		field := message.Descriptor().Fields().ByName(protoreflect.Name(name))
		switch {
		case field == nil:
		case field.IsList():
			list := message.Mutable(field).List()
			items, _ := member.([]any)
			for _, item := range items {
				list.Append(fieldValue(field, list.NewElement(), item))
			}
		default:
			message.Set(field, fieldValue(field, message.NewField(field), member))
		}
	}
}

// fieldValue converts a JSON value to the type of empty.
func fieldValue(field protoreflect.FieldDescriptor, empty protoreflect.Value, value any) protoreflect.Value {
	var text string
	switch value.(type) {
	case string, json.Number, bool:
		text = fmt.Sprint(value)
	}
	switch typed := empty.Interface().(type) {
	case protoreflect.Message:
		setFields(typed, value)
	case protoreflect.EnumNumber:
		if named := field.Enum().Values().ByName(protoreflect.Name(text)); named != nil {
			return protoreflect.ValueOfEnum(named.Number())
		}
	case string:
		return protoreflect.ValueOfString(text)
	case []byte:
		data, _ := hex.DecodeString(text)
		return protoreflect.ValueOfBytes(data)
	case bool:
		return protoreflect.ValueOfBool(text == "true")
	case int32:
		n, _ := strconv.ParseInt(text, 10, 32)
		return protoreflect.ValueOfInt32(int32(n))
	case int64:
		n, _ := strconv.ParseInt(text, 10, 64)
		return protoreflect.ValueOfInt64(n)
	case uint32:
		n, _ := strconv.ParseUint(text, 10, 32)
		return protoreflect.ValueOfUint32(uint32(n))
	case uint64:
		n, _ := strconv.ParseUint(text, 10, 64)
		return protoreflect.ValueOfUint64(n)
	}
	return empty
}
