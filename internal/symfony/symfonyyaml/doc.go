// Package symfonyyaml parses YAML the way Symfony's Yaml component does for configuration files
// (PARSE_CONSTANT and PARSE_CUSTOM_TAGS), and records the position of every value.
//
// Symfony's parser is line-based and does not implement YAML 1.2. This package follows Symfony:
//
//   - In a flow collection, only a comma or the closing bracket ends a plain scalar, so
//     { dsn: redis://h?x=1 } is valid. A key needs a colon and a space: {a} and {a:1} are invalid.
//   - A plain scalar cannot start with @, `, |, > or %. In a block mapping it cannot contain ": ".
//   - true, false and null are case-insensitive keywords. yes, no, on and off are strings.
//   - 0o17 and 1_000 are integers, 017 is a string, and +1 and 1e3 are floats. Both .inf and .nan
//     are infinity. A date is a Unix timestamp.
//   - A key must be a string or an integer. Complex keys ("? ") are not supported.
//   - Duplicate keys are invalid, except after a merge key, where the last value wins.
//   - A merge key (<<) adds only missing keys. In a list of merged maps, the first map wins.
//   - The only !! tags are !!str, !!float and !!binary. !php/object is null. !php/const and
//     !php/enum are left unevaluated. Other tags are kept with their value.
//   - In a flow collection, only a string can have an anchor.
//   - A file has one document, no tabs in indentation, at most 128 levels of nesting, and at most
//     128 aliases of lists and maps.
//
// The differential tests in test/symfony compare this package with the component that Debian
// packages, and list where Symfony 8 differs from that version.
package symfonyyaml
