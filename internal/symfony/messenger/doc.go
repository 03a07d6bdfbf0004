// Package messenger loads the transports, buses and routes of Symfony Messenger from configuration
// files. Like Symfony, it merges files in order, applies when@ENV after the rest of its file, and
// resolves parameters and environment variables. Every value keeps its source position.
//
// Load uses only its arguments. It neither reads the process environment nor executes anything.
package messenger
