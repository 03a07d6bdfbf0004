package messenger

import "slices"

// Import is one entry of imports: in a source.
type Import struct {
	// From is the name of the source that holds the entry.
	From string
	// Resource is a path or a glob pattern, relative to the folder of the source.
	Resource string
	// Type is the loader that the entry asks for; "" when the resource's ending decides.
	Type string
	// IgnoreMissing and IgnoreErrors come from ignore_errors: not_found, and true.
	IgnoreMissing, IgnoreErrors bool
	At                          Position
}

// Importer reads the sources that an entry stands for. It says false when it cannot read them, because
// they are PHP or XML: then the entry is in Configuration.Imports.
type Importer func(Import) (sources []Source, read bool, err error)

// importAll reads what a block imports, before the block itself: what the block says counts more. The entries
// may have names, which mean nothing.
func (l *loader) importAll(content *Value) error {
	imports := content.Get("imports")
	if imports.IsNull() {
		return nil
	}
	if imports.Kind != List && imports.Kind != Map {
		return errorAt(imports.At, "imports is %s, where Symfony expects a list", imports.Kind)
	}
	for _, entry := range pairsOf(imports) {
		resource, options := entry.Value, &Value{}
		if resource.Kind == Map || resource.Kind == List {
			resource, options = resource.Get("resource"), resource
		}
		if resource.IsNull() {
			return errorAt(entry.Value.At, "an entry of imports has no resource: Symfony refuses it")
		}
		l.used = true
		if err := l.importOne(importOf(resource, options), fieldOf("imports", resource)); err != nil {
			return err
		}
	}
	return nil
}

func importOf(resource, options *Value) Import {
	one := Import{From: resource.At.File, Resource: resource.Text.String(), At: resource.At}
	if kind := options.Get("type"); !kind.IsNull() {
		one.Type = kind.Text.String()
	}
	if ignore := options.Get("ignore_errors"); !ignore.IsNull() {
		one.IgnoreErrors = ignore.Kind == Bool && ignore.Text.String() == "true"
		one.IgnoreMissing = one.IgnoreErrors || ignore.Text.String() == "not_found"
	}
	return one
}

func (l *loader) importOne(one Import, field Field) error {
	if l.importer == nil || field.Kind != Text {
		l.configuration.Imports = append(l.configuration.Imports, field)
		return nil
	}
	sources, read, err := l.importer(one)
	if !read && err == nil {
		l.configuration.Imports = append(l.configuration.Imports, field)
	}
	if err != nil {
		return err
	}
	for _, source := range sources {
		if slices.Contains(l.reading, source.Name) {
			return errorAt(one.At, "%s imports itself: Symfony refuses a circular import", MaskValue(source.Name))
		}
		l.configuration.Sources = append(l.configuration.Sources, source)
		if err := l.read(source); err != nil {
			if !one.IgnoreErrors {
				return err
			}
			l.configuration.Imports = append(l.configuration.Imports, field)
		}
	}
	return nil
}
