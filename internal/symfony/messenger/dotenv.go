package messenger

import (
	"cmp"
	"maps"
	"regexp"
	"strings"
)

// Dotenv collects variables from .env files in the syntax of Symfony's Dotenv component. Later
// files override earlier files. References are expanded after all files are read, as in Symfony.
type Dotenv struct {
	given       map[string]string
	assignments []*assignment
	latest      map[string]*assignment
	// defaults holds the values of ${NAME:=default}. Later references see them, but the application does not.
	defaults map[string]*assignment

	depth, size int
}

// assignment is one NAME=VALUE of a file.
type assignment struct {
	name string
	// reader is positioned at the value.
	reader dotenvReader
	// earlier is the previous assignment to the name, which a self-reference reads.
	earlier *assignment
	// isGiven is true if the value comes only from the user, and not from the project's files.
	isGiven bool

	isExpanded bool
	value      string
	// unset holds the value's direct and indirect references that nothing sets.
	unset map[string]bool
}

// NewDotenv returns a Dotenv in which the given variables override all files, as the real
// environment does in Symfony.
func NewDotenv(given map[string]string) *Dotenv {
	return &Dotenv{given: given, latest: map[string]*assignment{}, defaults: map[string]*assignment{}}
}

// Variables returns the variables from all files, merged with the given variables. A variable that
// runs a command or cannot be expanded is unknown. No file may be read afterwards.
func (d *Dotenv) Variables() map[string]string {
	for _, a := range d.assignments {
		d.expand(a)
	}
	variables := map[string]string{}
	for name, a := range d.latest {
		variables[name] = a.value
	}
	maps.Copy(variables, d.given)
	return variables
}

// AddTo sets the variables of the options. No file may be read afterwards.
func (d *Dotenv) AddTo(options *Options) {
	options.Dotenv = d.Variables()
	options.Variables = map[string]string{}
	options.unset = map[string]map[string]bool{}
	for name, value := range options.Dotenv {
		_, isGiven := d.given[name]
		if !isGiven {
			isGiven = d.latest[name].isGiven
			options.unset[name] = d.latest[name].unset
		}
		if isGiven {
			options.Variables[name] = value
		}
	}
}

// Read parses a file of the project and adds its variables.
func (d *Dotenv) Read(source Source) error { return d.read(source, false) }

// ReadGiven is like Read, for a file in which the user gives the values of production.
func (d *Dotenv) ReadGiven(source Source) error { return d.read(source, true) }

func (d *Dotenv) read(source Source, isGiven bool) error {
	if err := source.validate(); err != nil {
		return err
	}
	text := strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(string(source.Content))
	// This pass only checks the syntax and finds the end of each value.
	r := dotenvReader{
		source: Source{Name: source.Name, Content: []byte(text)}, text: text,
		lookup: func(variable) string { return "?" },
	}
	for r.skipBlank() {
		match := assignmentPattern.FindStringSubmatch(r.rest())
		if match == nil {
			return r.fail("expected NAME=VALUE, without a space before the equals sign")
		}
		r.offset += len(match[0])
		r.name = match[1]
		a := &assignment{name: r.name, reader: r, earlier: d.latest[r.name], isGiven: isGiven}
		if _, err := r.value(); err != nil {
			return err
		}
		d.assignments = append(d.assignments, a)
		d.latest[a.name] = a
	}
	return nil
}

// expand sets the assignment's value. Until it returns, the value is unknown, which ends a cycle.
func (d *Dotenv) expand(a *assignment) {
	if a.isExpanded {
		return
	}
	a.isExpanded = true
	a.value = unknownVariable(a.name)
	a.unset = map[string]bool{}
	if d.depth > maxDepth {
		return
	}
	d.depth++
	a.reader.lookup = func(v variable) string { return d.lookup(a, v) }
	if value, err := a.reader.value(); err == nil {
		a.value = value
	} else {
		d.size += len(a.reader.text) // The error's position took a pass over the file.
	}
	d.depth--
}

// lookup returns the value of a reference in an assignment, or "" if it is empty or unset.
func (d *Dotenv) lookup(from *assignment, v variable) string {
	if d.size > maxExpansion {
		return unknownVariable(from.name)
	}
	value, isGiven := d.given[v.name]
	if !isGiven && v.name != "" {
		value = d.lookupInFiles(from, v)
	}
	assignsDefault := v.name != from.name && strings.HasPrefix(v.fallback, ":=")
	if value == "" && assignsDefault {
		d.defaults[v.name] = &assignment{isExpanded: true, value: v.fallback[2:]}
	}
	d.size += len(value)
	return value
}

// lookupInFiles returns the value that the files assign to a reference. If they assign none, it
// records the reference as unset and returns "".
func (d *Dotenv) lookupInFiles(from *assignment, v variable) string {
	target := cmp.Or(d.defaults[v.name], d.latest[v.name])
	if v.name == from.name {
		target = from.earlier
	}
	if target == nil {
		name := v.name
		mayBePartOfPassword := v.opening == "" && (v.inCredentials || credentialName.MatchString(from.name))
		if mayBePartOfPassword {
			name = "$" + Masked + " in " + from.name
		}
		from.unset[name] = true
		return ""
	}
	d.expand(target)
	from.isGiven = from.isGiven && target.isGiven
	maps.Copy(from.unset, target.unset)
	d.size += valueSize * len(target.unset)
	return target.value
}

type dotenvReader struct {
	source Source
	text   string
	offset int
	name   string // the variable being assigned
	lookup func(variable) string
}

var (
	assignmentPattern = regexp.MustCompile(`^(?:export[ \t]+)?(_*[A-Za-z][A-Za-z0-9_]*)=`)
	emptyPattern      = regexp.MustCompile(`^[ \t]*(?:#[^\n]*)?(?:\n|$)`)
	blankPattern      = regexp.MustCompile(`^(?:\s+|#[^\n]*)+`)
	spacePattern      = regexp.MustCompile(`\s`)
)

func (r *dotenvReader) rest() string { return r.text[r.offset:] }

func (r *dotenvReader) fail(message string) error {
	return errorAt(r.source.position(r.offset), "%s", message)
}

// skipBlank skips whitespace and comments, and reports whether any input remains.
func (r *dotenvReader) skipBlank() bool {
	r.offset += len(blankPattern.FindString(r.rest()))
	return r.offset < len(r.text)
}

// value reads quoted and unquoted pieces up to the end of the line.
func (r *dotenvReader) value() (string, error) {
	if empty := emptyPattern.FindString(r.rest()); empty != "" || r.offset == len(r.text) {
		r.offset += len(empty)
		return "", nil
	}
	if strings.ContainsRune(" \t", rune(r.text[r.offset])) {
		return "", r.fail("unexpected space before the value: use NAME=VALUE")
	}
	var value strings.Builder
	for comment := false; r.offset < len(r.text) && r.text[r.offset] != '\n' && !comment; comment = r.comment() {
		piece, err := r.piece()
		if err != nil {
			return "", err
		}
		value.WriteString(piece)
		if value.Len() > maxText {
			return "", r.fail("the value is longer than 64 KiB")
		}
	}
	return value.String(), nil
}

// comment reports whether a comment starts here. A # directly after a quote does not start one.
func (r *dotenvReader) comment() bool {
	return strings.HasPrefix(r.rest(), "#") && strings.IndexByte(`"'`, r.text[r.offset-1]) < 0
}

func (r *dotenvReader) piece() (string, error) {
	switch r.text[r.offset] {
	case '\'':
		end := strings.IndexByte(r.rest()[1:], '\'')
		if end < 0 {
			return "", r.fail("unterminated quoted string")
		}
		text := r.rest()[1 : end+1]
		r.offset += end + 2
		return text, nil
	case '"':
		return r.doubleQuoted()
	}
	return r.unquoted()
}

func (r *dotenvReader) doubleQuoted() (string, error) {
	end := dotenvQuoteEnd(r.rest())
	if end < 0 {
		return "", r.fail("unterminated quoted string")
	}
	written := r.rest()[1:end]
	text := strings.ReplaceAll(written, `\"`, `"`)
	text = strings.ReplaceAll(text, `\r`, "\r")
	text = strings.ReplaceAll(text, `\n`, "\n")
	resolved, err := r.resolve(text)
	r.offset += end + 1
	return resolved, err
}

// dotenvQuoteEnd returns the index of the unescaped closing double quote, or -1.
func dotenvQuoteEnd(text string) int {
	for i := 1; i < len(text); i++ {
		isEscaped := text[i-1] == '\\' && !strings.HasSuffix(text[:i], `\\`)
		if text[i] == '"' && !isEscaped {
			return i
		}
	}
	return -1
}

// unquoted reads up to a quote, the end of the line, or a # that follows whitespace.
func (r *dotenvReader) unquoted() (string, error) {
	start := r.offset
	var text strings.Builder
	previous := r.text[start-1]
	for r.offset < len(r.text) {
		character := r.text[r.offset]
		startsComment := character == '#' && (previous == ' ' || previous == '\t')
		if startsComment || strings.IndexByte("\n\"'", character) >= 0 {
			break
		}
		if character == '\\' && r.offset+1 < len(r.text) && strings.IndexByte(`"'`, r.text[r.offset+1]) >= 0 {
			r.offset++
			character = r.text[r.offset]
		}
		text.WriteByte(character)
		previous = character
		r.offset++
	}
	end := r.offset
	r.offset = start
	value := strings.TrimRight(text.String(), " \t\n\r\x00\v")
	resolved, err := r.resolve(value)
	if err != nil {
		return "", err
	}
	if space := spacePattern.FindStringIndex(value); space != nil && !strings.Contains(value, "$") {
		r.offset += space[0]
		return "", r.fail("a value with spaces must be in quotes")
	}
	r.offset = end
	return resolved, nil
}

// variablePattern matches a variable reference or the start of a command, with any leading backslashes.
var variablePattern = regexp.MustCompile(`(\\*)\$(\(|(\{)?(_*[A-Za-z][A-Za-z0-9_]*)?(:[-=][^}]*)?(\})?)`)

// resolve expands $NAME, ${NAME} and ${NAME:-default}. A backslash escapes a dollar sign or another
// backslash.
func (r *dotenvReader) resolve(text string) (string, error) {
	if !strings.Contains(text, "$") {
		return strings.ReplaceAll(text, `\\`, `\`), nil
	}
	var result strings.Builder
	inCredentials := strings.Contains(text, "@") || MaskValue(text) != text
	end := 0
	for _, match := range variablePattern.FindAllStringSubmatchIndex(text, -1) {
		result.WriteString(text[end:match[0]])
		end = match[1]
		part := func(group int) string {
			if match[2*group] < 0 {
				return ""
			}
			return text[match[2*group]:match[2*group+1]]
		}
		resolved, err := r.variable(part(0), variable{
			backslashes: part(1),
			opening:     part(3),
			name:        part(4),
			fallback:    part(5),
			closing:     part(6),
			command:     part(2) == "(",

			inCredentials: inCredentials,
		})
		if err != nil {
			return "", err
		}
		result.WriteString(resolved)
		if result.Len() > maxText {
			return "", r.fail("the value is longer than 64 KiB")
		}
	}
	result.WriteString(text[end:])
	return strings.ReplaceAll(result.String(), `\\`, `\`), nil
}

// variable holds the submatches of variablePattern.
type variable struct {
	backslashes, opening, name, fallback, closing string
	command                                       bool
	// inCredentials is true if the surrounding text may contain a password.
	inCredentials bool
}

func (r *dotenvReader) variable(written string, v variable) (string, error) {
	switch {
	case v.command && v.backslashes == "":
		return unknownVariable(r.name), nil
	case v.command:
		return v.backslashes[1:] + "$(", nil
	case len(v.backslashes)%2 == 1:
		return written[1:], nil
	case v.name == "" && v.fallback == "" && v.closing == "":
		return written, nil
	case v.opening != "" && v.closing == "":
		return "", r.fail("unterminated ${: use ${NAME} or ${NAME:-default}")
	}
	value := r.lookup(v)
	if value == "" && v.fallback != "" {
		if strings.ContainsAny(v.fallback, `'"{$`) {
			return "", r.fail("a variable's default must not contain quotes, braces or dollar signs")
		}
		value = v.fallback[2:]
	}
	if v.opening == "" {
		value += v.closing
	}
	return v.backslashes + value, nil
}
