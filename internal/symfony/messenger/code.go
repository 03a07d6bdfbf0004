package messenger

// Symfony's classes whose use changes how an inbox works.
const (
	BatchHandlerInterface = "BatchHandlerInterface"
	AfterCurrentBusStamp  = "DispatchAfterCurrentBusStamp"
	// ChainStamp dispatches each further step after the current bus.
	ChainStamp = "ChainStamp"
)

// Code is the result of a text search of the application's PHP files.
type Code struct {
	// Searched is false if the input does not include the application's directory.
	Searched bool
	// Directories lists the searched directories, relative to the project.
	Directories []string
	// BatchHandlers has one position for each file that names BatchHandlerInterface.
	BatchHandlers []Position
	// AfterCurrentBus has one position for each file that names AfterCurrentBusStamp.
	AfterCurrentBus []Position
	// Chains has one position for each file that names ChainStamp.
	Chains []Position
	// Skipped lists the files and directories that were not searched, or only in part.
	Skipped []SkippedPath
}

// SkippedPath is a file or directory that the search could not read.
type SkippedPath struct {
	At     Position
	Reason string
}
