package messenger

import "cmp"

// Doctrine holds the connection settings from the doctrine section.
type Doctrine struct {
	// Declared is true if any source has a doctrine section.
	Declared          bool
	defaultConnection string
	defaultManager    string
	managers          map[string]string
}

func (d *Doctrine) merge(block *Value) {
	d.Declared = true
	if d.managers == nil {
		d.managers = map[string]string{}
	}
	dbal := block.Get("dbal")
	d.defaultConnection = cmp.Or(textOf(dbal.Get("default_connection")), d.defaultConnection)
	orm := block.Get("orm")
	d.defaultManager = cmp.Or(textOf(orm.Get("default_entity_manager")), d.defaultManager)
	if managers := orm.Get("entity_managers"); managers != nil {
		for _, entry := range managers.Entries {
			d.managers[entry.Key] = cmp.Or(textOf(entry.Value.Get("connection")), d.managers[entry.Key])
		}
	}
}

func textOf(value *Value) string {
	if value == nil || value.Kind != Text {
		return ""
	}
	text, known := value.Text.Known()
	if !known {
		return ""
	}
	return text
}

// DefaultConnection returns the name of the default DBAL connection.
func (d *Doctrine) DefaultConnection() string { return cmp.Or(d.defaultConnection, "default") }

// ConnectionOf returns the connection of an entity manager, or false if the manager is not
// declared. An empty name selects the default manager.
func (d *Doctrine) ConnectionOf(manager string) (string, bool) {
	manager = cmp.Or(manager, d.defaultManager, "default")
	connection, declared := d.managers[manager]
	switch {
	case declared:
		return cmp.Or(connection, d.DefaultConnection()), true
	case manager == cmp.Or(d.defaultManager, "default"):
		return d.DefaultConnection(), true
	}
	return "", false
}
