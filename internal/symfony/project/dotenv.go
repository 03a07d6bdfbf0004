package project

import (
	"errors"
	"io/fs"

	"github.com/messaginginbox/operator/internal/symfony/messenger"
)

// readDotenv follows Symfony's Dotenv::loadEnv, but skips the .local files unless options.Local is set.
func (p *Project) readDotenv(options Options) error {
	given := map[string]string{"APP_ENV": options.Environment}
	for name, value := range options.Given {
		given[name] = value
	}
	p.given = given
	dotenv := messenger.NewDotenv(given)
	for _, name := range p.dotenvNames(options) {
		if _, err := fs.Stat(p.files, name); errors.Is(err, fs.ErrNotExist) {
			continue
		}
		source, err := p.read(name)
		if err != nil {
			return err
		}
		if err := dotenv.Read(source); err != nil {
			return err
		}
		p.DotenvFiles = append(p.DotenvFiles, source.Name)
	}
	if _, err := fs.Stat(p.files, ".env.local.php"); err == nil {
		p.unread(".env.local.php", "Symfony loads this output of composer dump-env instead of the .env files")
	}
	p.Variables = dotenv.Variables()
	return nil
}

// OnlyInDotenv reports whether a variable was not explicitly provided. The production environment
// may then override its value from the .env files.
func (p *Project) OnlyInDotenv(name string) bool {
	_, given := p.given[name]
	return !given
}

// dotenvNames returns the .env files in increasing order of precedence. As in Symfony, the test
// environment skips .env.local, and .env.dist replaces a missing .env.
func (p *Project) dotenvNames(options Options) []string {
	names := []string{".env"}
	if _, err := fs.Stat(p.files, ".env"); errors.Is(err, fs.ErrNotExist) {
		names = []string{".env.dist"}
	}
	if options.Local && options.Environment != "test" {
		names = append(names, ".env.local")
	}
	names = append(names, ".env."+options.Environment)
	if options.Local {
		names = append(names, ".env."+options.Environment+".local")
	}
	return names
}
