package postgres

// LargeResponses returns the number of reserved response slots.
func LargeResponses() int { return largeResponses.Len() }
