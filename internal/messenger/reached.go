package messenger

// Reachable are the names that some lead to, with these: next says to which names one leads.
func Reachable(from []string, next func(name string) []string) map[string]bool {
	reached := map[string]bool{}
	for open := from; len(open) > 0; {
		name := open[0]
		open = open[1:]
		if !reached[name] {
			reached[name] = true
			open = append(open, next(name)...)
		}
	}
	return reached
}
