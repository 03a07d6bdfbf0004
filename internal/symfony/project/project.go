// Package project gathers a Symfony application's configuration from named files, its directory
// and its console.
package project

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"time"

	"github.com/messaginginbox/operator/internal/symfony/messenger"
)

// Input selects the configuration to load.
type Input struct {
	// Files names dumps or YAML files. The name "-" reads Stdin.
	Files []string
	Stdin io.Reader
	// Dir is the application's directory. If it is empty, the working directory is used, unless Files
	// are the only input.
	Dir string
	// Console runs bin/console debug:config in Dir. Without it, no application code is executed.
	Console bool
	// Environment is the kernel's environment, such as prod.
	Environment string
	// Variables holds NAME=VALUE pairs. They override EnvFiles, which override the .env files in Dir.
	Variables []string
	EnvFiles  []string
}

// Load reads the input.
func Load(ctx context.Context, in Input) (*messenger.Configuration, error) {
	needsProject := in.Console || len(in.Files) == 0
	if in.Dir == "" && needsProject {
		in.Dir = "."
	}
	given, err := in.givenVariables()
	if err != nil {
		return nil, err
	}
	sources, err := in.readFiles()
	if err != nil {
		return nil, err
	}
	options := messenger.Options{Environment: in.Environment}
	dotenv := messenger.NewDotenv(given)
	if in.Dir != "" {
		root, openErr := os.OpenRoot(in.Dir)
		if openErr != nil {
			return nil, fmt.Errorf("--project must be an application directory: %w", openErr)
		}
		defer func() { _ = root.Close() }() // read-only
		dir := &directory{path: in.Dir, files: root.FS()}
		if err = dir.addTo(&options, dotenv); err != nil {
			return nil, err
		}
	}
	if err = in.readEnvFiles(dotenv); err != nil {
		return nil, err
	}
	dotenv.AddTo(&options)
	if in.Console {
		return in.loadFromConsole(ctx, sources, options)
	}
	return messenger.Load(sources, options)
}

func (in Input) givenVariables() (map[string]string, error) {
	given := map[string]string{"APP_ENV": in.Environment}
	for _, pair := range in.Variables {
		name, value, found := strings.Cut(pair, "=")
		if !found || name == "" {
			return nil, errors.New("--set-env needs NAME=VALUE") // Do not quote it: it may be a secret.
		}
		given[name] = value
	}
	return given, nil
}

func (in Input) readEnvFiles(dotenv *messenger.Dotenv) error {
	for _, file := range in.EnvFiles {
		source, err := messenger.ReadSource(file)
		if err != nil {
			return err
		}
		if err = dotenv.ReadGiven(source); err != nil {
			return err
		}
	}
	return nil
}

var manifestKind = regexp.MustCompile(`(?m)^[^#\n]*\bkind["']?:\s*["']?MessagingInbox\b`)

func (in Input) readFiles() ([]messenger.Source, error) {
	sources := make([]messenger.Source, len(in.Files))
	for i, file := range in.Files {
		var err error
		if file == "-" {
			sources[i], err = messenger.ReadSourceFrom("standard input", in.Stdin)
		} else {
			sources[i], err = messenger.ReadSource(file)
		}
		switch {
		case err != nil:
			return nil, err
		case len(sources[i].Content) == 0: // debug:config probably failed; do not fall back to the YAML files.
			return nil, fmt.Errorf("%s is empty: check the command that wrote it", sources[i].Name)
		case manifestKind.Match(sources[i].Content):
			return nil, fmt.Errorf("%s is a manifest, not Symfony configuration: run inbox lint -f %s", sources[i].Name, file)
		}
	}
	return sources, nil
}

// consoleTimeout allows for compiling a large container with a cold cache.
const consoleTimeout = 5 * time.Minute

func (in Input) loadFromConsole(
	ctx context.Context, sources []messenger.Source, options messenger.Options,
) (*messenger.Configuration, error) {
	dump, err := in.debugConfig(ctx, options.Variables, "messenger")
	if err != nil { // Before Symfony 8.2, Messenger is part of FrameworkBundle.
		dump, err = in.debugConfig(ctx, options.Variables, "framework", "messenger")
	}
	if err == nil {
		// This fails without DoctrineBundle. Load then reports any unread Doctrine file.
		if doctrine, doctrineErr := in.debugConfig(ctx, options.Variables, "doctrine"); doctrineErr == nil {
			sources = append(sources, doctrine)
		}
		config, loadErr := messenger.Load(append(sources, dump), options)
		if loadErr != nil || config.Complete {
			return config, loadErr
		}
		err = errors.New("unexpected output")
	}
	if errors.Is(err, exec.ErrNotFound) {
		return nil, fmt.Errorf(`--console needs php on the PATH: save the output of "bin/console debug:config messenger --env=%s" `+
			`where PHP runs, and pass that file with --project %s`, in.Environment, in.Dir)
	}
	// The console's messages are not shown, because they may contain credentials.
	return nil, fmt.Errorf(`the console failed (%w): run "php bin/console debug:config messenger --env=%s" in %s to see why`,
		err, in.Environment, describeDirectory(in.Dir))
}

func (in Input) debugConfig(ctx context.Context, variables map[string]string, path ...string) (messenger.Source, error) {
	ctx, cancel := context.WithTimeout(ctx, consoleTimeout)
	defer cancel()
	args := []string{"-d", "display_errors=stderr", "bin/console", "debug:config", "--no-ansi", "--env=" + in.Environment}
	cmd := exec.CommandContext(ctx, "php", append(args, path...)...) // #nosec G204 -- the user asked for it with --console
	cmd.Dir = in.Dir
	cmd.Env = os.Environ()
	for name, value := range variables {
		cmd.Env = append(cmd.Env, name+"="+value)
	}
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		return messenger.Source{}, err
	}
	if err = cmd.Start(); err != nil {
		return messenger.Source{}, err
	}
	source, err := messenger.ReadSourceFrom("debug:config", stdout)
	if err != nil {
		cancel()
	}
	return source, cmp.Or(err, cmd.Wait())
}
