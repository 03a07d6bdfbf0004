package messenger

import "slices"

// KeepsHandled are the options by which the broker keeps messages that can have been handled, or may: some
// only the application knows.
func (t *Transport) KeepsHandled() []Field {
	if keepsHandled := kinds[t.Type()].keepsHandled; keepsHandled != nil {
		return keepsHandled(t)
	}
	return nil
}

// deadLetters are the arguments with which a queue of RabbitMQ sends rejected messages to an exchange.
func (t *Transport) deadLetters() []Field {
	below := []string{"arguments", "x-dead-letter-exchange"}
	var found []Field
	for _, option := range t.written() {
		switch {
		case option.Name != "queues":
		case option.fromDSN && len(option.Sub) > 0 && slices.Equal(option.Sub[1:], below):
			found = append(found, option.Field)
		case option.Field.IsUnknown():
			found = append(found, option.Field)
		case option.Nested != nil:
			for _, queue := range option.Nested.Entries {
				if field := fieldBelow(option.Field.Key+"."+MaskValue(queue.Key), queue.Value, below); field.IsSet() {
					found = append(found, field)
				}
			}
		}
	}
	return found
}

// fieldBelow follows the names to a value. It ends at one that only the application knows.
func fieldBelow(key string, value *Value, names []string) Field {
	if value.IsNull() {
		return Field{}
	}
	if field := fieldOf(key, value); len(names) == 0 || field.IsUnknown() {
		return field
	}
	return fieldBelow(key+"."+names[0], value.Get(names[0]), names[1:])
}
