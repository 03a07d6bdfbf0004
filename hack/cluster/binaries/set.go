// Package binaries provides the node's binaries in a cache directory. It takes them from PATH or
// conda-forge if possible, and otherwise compiles the pinned Go modules.
package binaries

// kubernetesVersion is the version in kubernetes/go.mod. It is stamped into compiled binaries.
const (
	kubernetesVersion = "v1.37.2"
	kubernetesMajor   = "1"
	kubernetesMinor   = "37"
)

const strip = "-s -w"

// Binary describes how to compile one binary.
type Binary struct {
	Name    string
	Module  string // below the source directory
	Package string
	LDFlags string
}

// Envtest lists the binaries that controller-runtime's envtest looks for in KUBEBUILDER_ASSETS.
func Envtest() []Binary {
	return []Binary{
		kubernetes("kube-apiserver"),
		{Name: "etcd", Module: "kubernetes", Package: "go.etcd.io/etcd/server/v3", LDFlags: strip},
		kubernetes("kubectl"),
	}
}

// All lists the binaries of a whole node.
func All() []Binary {
	return append(Envtest(),
		kubernetes("kube-controller-manager"),
		kubernetes("kube-scheduler"),
		kubernetes("kube-proxy"),
		kubernetes("kubelet"),
		Binary{Name: "coredns", Module: "coredns", Package: ".", LDFlags: strip},
		Binary{Name: "pause", Module: ".", Package: "./pause", LDFlags: strip},
	)
}

// Kubernetes lists the binaries of All that take long to compile.
func Kubernetes() []Binary { return ofModule(All(), "kubernetes") }

func kubernetes(name string) Binary {
	const version = " -X k8s.io/component-base/version."
	return Binary{
		Name:    name,
		Module:  "kubernetes",
		Package: "k8s.io/kubernetes/cmd/" + name,
		LDFlags: strip + version + "gitVersion=" + kubernetesVersion +
			version + "gitMajor=" + kubernetesMajor + version + "gitMinor=" + kubernetesMinor,
	}
}
