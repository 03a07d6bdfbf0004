// Package symfonyconfig compares our configuration loader with Symfony's own.
package symfonyconfig
