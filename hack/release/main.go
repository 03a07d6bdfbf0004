// Command release builds the release files that GoReleaser does not: the container image, the Helm
// chart, the release notes and the CLI's license texts. The Makefile runs it.
package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"time"
)

const repositoryURL = "https://github.com/messaginginbox/operator"

// release holds the inputs of a build. Equal inputs produce identical files.
type release struct {
	root     string    // repository root
	version  string    // such as v0.1.0
	revision string    // commit hash
	created  time.Time // commit time
	image    string    // NAME:TAG
}

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "release:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	if len(args) == 0 {
		return errors.New("usage: release image|chart|notes|license-texts [flags] [ARCHITECTURE...]")
	}
	r := release{root: "../.."}
	flags := flag.NewFlagSet(args[0], flag.ContinueOnError)
	flags.StringVar(&r.version, "version", "", "version, such as v0.1.0")
	flags.StringVar(&r.revision, "revision", "", "commit hash")
	flags.StringVar(&r.image, "image", "", "image name and tag")
	output := flags.String("output", "", "file to write")
	created := flags.Int64("created", 0, "commit time in Unix seconds")
	push := flags.Bool("push", false, "also push the image, using the credentials of docker login")
	if err := flags.Parse(args[1:]); err != nil {
		return err
	}
	r.created = time.Unix(*created, 0).UTC()

	var content []byte
	var err error
	switch args[0] {
	case "image":
		content, err = r.imageArchive(flags.Args(), *push)
	case "chart":
		content, err = r.chart()
	case "notes":
		content, err = r.notes()
	case "license-texts":
		content, err = r.licenses("./cmd/inbox", cliPlatforms...)
	default:
		err = fmt.Errorf("unknown command %q", args[0])
	}
	if err != nil {
		return err
	}
	return os.WriteFile(*output, content, 0o644)
}
