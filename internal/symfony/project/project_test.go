package project

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/messaginginbox/operator/internal/symfony/messenger"
	"github.com/messaginginbox/operator/test/support/must"
)

func TestCompareNaturally_OrdersNumbersByValue(t *testing.T) {
	want := []string{"a.yaml", "b", "b1.yaml", "b2.yaml", "b10.yaml", "b10_a.yaml", "c.yaml"}
	got := slices.Clone(want)
	random := rand.New(rand.NewPCG(1, 2)) // #nosec G404 -- reproducible on purpose
	for range 100 {
		random.Shuffle(len(got), func(i, j int) { got[i], got[j] = got[j], got[i] })
		slices.SortFunc(got, compareNaturally)
		if !slices.Equal(got, want) {
			t.Fatalf("got %q, want %q", got, want)
		}
	}
}

func TestExpandBraces(t *testing.T) {
	for pattern, want := range map[string][]string{
		"a.yaml":          {"a.yaml"},
		"{a,b}/*.{x,yml}": {"a/*.x", "a/*.yml", "b/*.x", "b/*.yml"},
		"{a":              {"{a"},
	} {
		must.EqualList(t, expandBraces(pattern, 10), want, pattern)
	}
	must.Equal(t, len(expandBraces(strings.Repeat("{a,b}", 20), 10)), 10, "patterns at the limit")
}

func TestRead_DotenvPrecedence(t *testing.T) {
	files := map[string]string{
		".env": "A=env\nB=env\nC=env\nD=env\nAPP_ENV=dev", ".env.local": "B=local\nC=local\nD=local",
		".env.prod": "C=prod\nD=prod", ".env.prod.local": "D=prod-local", "config/services.yaml": "services: {}",
	}
	for _, test := range []struct {
		name    string
		options Options
		want    string // A B C D APP_ENV
	}{
		{"committed files", Options{Environment: "prod"}, "env env prod prod prod"},
		{"local files", Options{Environment: "prod", Local: true}, "env local prod prod-local prod"},
		{"the environment test has no .env.local", Options{Environment: "test", Local: true}, "env env env env test"},
		{
			"given variables override files",
			Options{Environment: "prod", Local: true, Given: map[string]string{"D": "given", "APP_ENV": "staging"}},
			"env local prod given staging",
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			project := readProject(t, files, test.options)
			var got []string
			for _, name := range []string{"A", "B", "C", "D", "APP_ENV"} {
				got = append(got, project.Variables[name])
			}
			must.Equal(t, strings.Join(got, " "), test.want)
		})
	}
}

func TestProject_OnlyInDotenv(t *testing.T) {
	files := map[string]string{".env": "DSN=doctrine://default\nRETRIES=3", "config/services.yaml": "services: {}"}
	project := readProject(t, files, Options{Environment: "prod", Given: map[string]string{"DSN": "amqp://rabbit"}})
	for name, want := range map[string]bool{"DSN": false, "RETRIES": true, "APP_ENV": false} {
		must.Equal(t, project.OnlyInDotenv(name), want, name)
	}
}

func TestRead_ReportsCustomKernel(t *testing.T) {
	project := readProject(t, map[string]string{
		"config/bundles.php": "<?php return [];", "config/packages/a.yaml": "", "config/packages/test/b.yaml": "",
		"src/Kernel.php": "<?php class Kernel { private function configureContainer() {} }",
	}, Options{Environment: "prod"})
	if len(project.Unread) != 1 || !strings.Contains(project.Unread[0].Name, "Kernel.php") {
		t.Errorf("Unread = %v", project.Unread)
	}
	if len(project.Sources) != 1 || filepath.Base(project.Sources[0].Name) != "a.yaml" {
		t.Errorf("Sources = %v", project.Sources)
	}
}

func TestImport_EnforcesFileLimit(t *testing.T) {
	project := readProject(t, map[string]string{"config/services.yaml": ""}, Options{Environment: "prod"})
	project.count = maxFiles
	_, _, err := project.Import(messenger.Import{From: project.displayPath("config/a.yaml"), Resource: "services.yaml"})
	must.Fail(t, err, "more than 1000 configuration files")
}

func readProject(t *testing.T, files map[string]string, options Options) *Project {
	t.Helper()
	dir := t.TempDir()
	for name, content := range files {
		path := filepath.Join(dir, name)
		must.Succeed(t, os.MkdirAll(filepath.Dir(path), 0o700))
		must.Succeed(t, os.WriteFile(path, []byte(content), 0o600))
	}
	project := must.Get(Read(dir, options)).Or(t)
	must.End(t, project.Close)
	return project
}
