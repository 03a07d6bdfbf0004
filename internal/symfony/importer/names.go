package importer

import (
	"fmt"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"
)

// checkNames states Kubernetes' rules for names in words. The manifest's validation would quote a
// regular expression.
func checkNames(options Options) error {
	if len(validation.IsDNS1123Subdomain(options.Name)) > 0 {
		return fmt.Errorf(`--name is %q; a name has up to 253 lowercase letters, digits, "-" and ".", `+
			"and each part between dots starts and ends with a letter or digit. Try --name %s",
			options.Name, similarName(options.Name, DefaultName))
	}
	if options.Namespace != "" && len(validation.IsDNS1123Label(options.Namespace)) > 0 {
		return fmt.Errorf(`--namespace is %q; a namespace has up to 63 lowercase letters, digits and "-", `+
			"and starts and ends with a letter or digit. Try --namespace %s",
			options.Namespace, similarName(options.Namespace, "default"))
	}
	return nil
}

// similarName corrects the case and the separators of a name, or returns fallback if that is not enough.
// It replaces no other characters, so that the password of a misplaced URL is not repeated.
func similarName(name, fallback string) string {
	name = strings.NewReplacer("_", "-", " ", "-", ".", "-").Replace(strings.ToLower(name))
	name = strings.Trim(name, "-")
	if len(validation.IsDNS1123Label(name)) > 0 {
		return fallback
	}
	return name
}
