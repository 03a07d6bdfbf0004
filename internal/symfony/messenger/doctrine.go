package messenger

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
)

// Doctrine holds the connection settings from the doctrine section.
type Doctrine struct {
	// Declared is true if any file has a doctrine section.
	Declared bool
	// Migrations is true if the application uses Doctrine migrations, and nil if the input cannot tell.
	Migrations *bool
	// Unread names the files called doctrine.* that were not read. A dump of Doctrine replaces them.
	Unread []string

	connections, managers registry
	// defaultURL is the value of DATABASE_URL. It is assumed to be the URL of the default connection
	// if the input does not configure that connection.
	defaultURL Value
	// inboxTransaction is the definition of the service InboxTransaction. A dump has no services.
	inboxTransaction Value
}

// registry holds DBAL connections or entity managers.
type registry struct {
	defaultName string
	// blocks holds the named settings in load order.
	blocks []Value
}

// sectionKeys lists the keys of dbal and orm that do not belong to a connection or an entity manager.
var sectionKeys = []string{
	"default_connection", "driver_schemes", "types",
	"default_entity_manager", "auto_generate_proxy_classes", "controller_resolver", "enable_lazy_ghost_objects",
	"enable_native_lazy_objects", "proxy_dir", "proxy_namespace", "resolve_target_entities",
}

// merge adds a dbal or orm section. The entries are under listKey. If that key is absent, the section
// itself configures the default entry.
func (r *registry) merge(section Value, defaultKey, listKey string) {
	section.children = withUnderscores(section)
	name := section.Get(defaultKey).Text()
	r.defaultName = cmp.Or(name, r.defaultName)
	if section.has(listKey) {
		r.blocks = append(r.blocks, withUnderscores(section.Get(listKey))...)
	} else if slices.ContainsFunc(section.children, func(v Value) bool { return !slices.Contains(sectionKeys, v.name) }) {
		section.name = cmp.Or(name, "default")
		r.blocks = append(r.blocks, section)
	}
}

// withUnderscores returns a map's entries under the names that Symfony gives them. It replaces the
// dashes of a key that has no underscore.
func withUnderscores(value Value) []Value {
	entries := slices.Clone(value.children)
	for i, entry := range entries {
		if !strings.Contains(entry.name, "_") {
			entries[i].name = strings.ReplaceAll(entry.name, "-", "_")
		}
	}
	return entries
}

// defaultEntry returns the name of the default entry. DoctrineBundle falls back to the first.
func (r *registry) defaultEntry() string {
	if r.defaultName == "" && len(r.blocks) > 0 {
		return r.blocks[0].name
	}
	return cmp.Or(r.defaultName, "default")
}

// get returns an entry's setting, and whether the entry exists.
func (r *registry) get(name, key string) (value Value, found bool) {
	for _, block := range r.blocks {
		found = found || block.name == name
		if block.name == name && block.has(key) {
			value = block.Get(key)
		}
	}
	return value, found
}

func (d *Doctrine) merge(block Value) {
	d.Declared = true
	d.connections.merge(block.Get("dbal"), "default_connection", "connections")
	d.managers.merge(block.Get("orm"), "default_entity_manager", "entity_managers")
}

func (d *Doctrine) url(connection string) Value {
	url, found := d.connections.get(connection, "url")
	isDefault := !found && connection == d.connections.defaultEntry()
	readsDefaultVariable := url.IsUnknown() && url.variable == d.defaultURL.variable
	if isDefault || readsDefaultVariable {
		return d.defaultURL
	}
	return url
}

// URLVariable returns the environment variable that holds a connection's URL, or "".
func (d *Doctrine) URLVariable(connection string) string { return d.url(connection).variable }

var otherDriver = regexp.MustCompile(`^(?:pdo[-_])?(mysql|mariadb|sqlite|sqlsrv|mssql|oci|ibm.db2|db2)`)

// OtherDatabase returns the connection's database system, such as mysql, if it is known not to be
// PostgreSQL. Otherwise it returns "".
func (d *Doctrine) OtherDatabase(connection string) string {
	driver, _ := d.connections.get(connection, "driver")
	// The URL overrides the driver, which a dump shows as pdo_mysql by default.
	if match := otherDriver.FindStringSubmatch(strings.ToLower(cmp.Or(d.url(connection).text, driver.text))); match != nil {
		return match[1]
	}
	return ""
}
