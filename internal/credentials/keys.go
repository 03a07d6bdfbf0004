package credentials

import (
	"cmp"
	"maps"
	"slices"

	"github.com/messaginginbox/operator/api/v1alpha1"
	"github.com/messaginginbox/operator/internal/redelivery"
)

// selection names the keys that are read from one Secret. The zero value selects nothing.
type selection struct {
	name               string
	required, optional []string
	limit              int // bytes per value; default maxValue
}

func (r Resolver) roleKeys(role v1alpha1.SecretKeyReference) selection {
	s := selection{name: role.Name}
	if role.Key != "" {
		s.required = []string{role.Key}
	} else {
		s.optional = slices.Concat(append(slices.Collect(maps.Values(partKeys)), urlKeys)...)
		slices.Sort(s.optional)
	}
	// A role with its own Secret may keep its own client certificate there. Read it only if the spec
	// uses client certificates, because an application's Secret may hold an unrelated tls.crt.
	if r.Spec.ClientCertificateSecretRef != nil && role.Name != r.Spec.SecretRef.Name {
		s.optional = append(s.optional, KeyCertificate, KeyPrivateKey)
	}
	return s
}

func queueKeys(ref *v1alpha1.SecretKeyReference) selection {
	if ref == nil {
		return selection{}
	}
	return selection{
		name: ref.Name, required: []string{cmp.Or(ref.Key, KeyURL)},
		optional: []string{KeySentinelUsername, KeySentinelPassword},
	}
}

func caKeys(ref *v1alpha1.SecretKeyReference) selection {
	if ref == nil {
		return selection{}
	}
	return selection{name: ref.Name, required: []string{cmp.Or(ref.Key, KeyCA)}, limit: maxCABundle}
}

func certificateKeys(ref *v1alpha1.ClientCertificateReference) selection {
	if ref == nil {
		return selection{}
	}
	return selection{name: ref.Name, required: []string{KeyCertificate, KeyPrivateKey}}
}

// Keys returns, by Secret name, the sorted keys that Database and Target may read for the roles and
// queues.
func (r Resolver) Keys(roles []*v1alpha1.SecretKeyReference, queues []Queue) map[string][]string {
	all := []selection{caKeys(r.Spec.CASecretRef), certificateKeys(r.Spec.ClientCertificateSecretRef)}
	for _, role := range roles {
		all = append(all, r.roleKeys(*cmp.Or(role, &r.Spec.SecretRef)))
	}
	for _, queue := range queues {
		spec := queue.Spec
		all = append(all, queueKeys(spec.SecretRef), caKeys(spec.CASecretRef), certificateKeys(spec.ClientCertificateSecretRef))
		if queue.Type == redelivery.Doctrine {
			all = append(all, r.roleKeys(r.Spec.SecretRef))
		}
	}
	keys := map[string][]string{}
	for _, s := range all {
		merged := slices.Concat(keys[s.name], s.required, s.optional)
		slices.Sort(merged)
		keys[s.name] = slices.Compact(merged)
	}
	delete(keys, "")
	return keys
}

// SecretNames returns the sorted names of the Secrets that spec.database references.
func SecretNames(spec *v1alpha1.DatabaseSpec) []string {
	return slices.Sorted(maps.Keys(Resolver{Spec: *spec}.Keys(rolesOf(spec), nil)))
}

// rolesOf returns the Secret references of all database roles. A nil entry stands for spec.SecretRef.
func rolesOf(spec *v1alpha1.DatabaseSpec) []*v1alpha1.SecretKeyReference {
	roles := []*v1alpha1.SecretKeyReference{nil, spec.MigrationSecretRef, spec.PruningSecretRef}
	for i := range spec.HandlerSecretRefs {
		roles = append(roles, &spec.HandlerSecretRefs[i])
	}
	return roles
}
