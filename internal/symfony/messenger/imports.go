package messenger

import "slices"

// Import is one entry of a source's imports section.
type Import struct {
	// From is the name of the importing source.
	From string
	// Resource is a path or glob pattern, relative to the directory of From.
	Resource string
	// Type selects a loader. If empty, the file extension selects it.
	Type string
	// IgnoreMissing is set by "ignore_errors: not_found". "ignore_errors: true" sets both fields.
	IgnoreMissing, IgnoreErrors bool
	At                          Position
}

// Importer loads the sources that an import refers to. It returns false for an unsupported import,
// such as PHP or XML, which is then listed in Configuration.Imports.
type Importer func(Import) (sources []Source, read bool, err error)

// importAll loads a block's imports. It runs first, so that the block overrides them. If imports is
// a map, its keys are ignored.
func (l *loader) importAll(content *Value) error {
	imports := content.Get("imports")
	if imports.IsNull() {
		return nil
	}
	if imports.Kind != List && imports.Kind != Map {
		return errorAt(imports.At, "imports is %s, not a list", imports.Kind)
	}
	for _, entry := range pairsOf(imports) {
		resource, options := entry.Value, &Value{}
		if resource.Kind == Map || resource.Kind == List {
			resource, options = resource.Get("resource"), resource
		}
		if resource.IsNull() {
			return errorAt(entry.Value.At, "this import has no resource")
		}
		l.used = true
		if err := l.importOne(importOf(resource, options), fieldOf("imports", resource)); err != nil {
			return err
		}
	}
	return nil
}

func importOf(resource, options *Value) Import {
	spec := Import{From: resource.At.File, Resource: resource.Text.String(), At: resource.At}
	if kind := options.Get("type"); !kind.IsNull() {
		spec.Type = kind.Text.String()
	}
	if ignore := options.Get("ignore_errors"); !ignore.IsNull() {
		spec.IgnoreErrors = ignore.Kind == Bool && ignore.Text.String() == "true"
		spec.IgnoreMissing = spec.IgnoreErrors || ignore.Text.String() == "not_found"
	}
	return spec
}

func (l *loader) importOne(spec Import, field Field) error {
	if l.importer == nil || field.Kind != Text {
		l.configuration.Imports = append(l.configuration.Imports, field)
		return nil
	}
	sources, read, err := l.importer(spec)
	if !read && err == nil {
		l.configuration.Imports = append(l.configuration.Imports, field)
	}
	if err != nil {
		return err
	}
	for _, source := range sources {
		if slices.Contains(l.importStack, source.Name) {
			return errorAt(spec.At, "%s imports itself: remove the circular import", MaskValue(source.Name))
		}
		l.configuration.Sources = append(l.configuration.Sources, source)
		if err := l.read(source); err != nil {
			if !spec.IgnoreErrors {
				return err
			}
			l.configuration.Imports = append(l.configuration.Imports, field)
		}
	}
	return nil
}
