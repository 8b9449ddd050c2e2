package workload

// Warning is about a service, about a host, or general.
type Warning struct {
	Service, Host string
	Text          string
}

func (w Warning) String() string {
	switch {
	case w.Service != "":
		return "service " + w.Service + ": " + w.Text
	case w.Host != "":
		return w.Host + ": " + w.Text
	}
	return w.Text
}

// Warnings are in the order in which they are shown.
type Warnings []Warning

// Strings returns each warning with its subject.
func (all Warnings) Strings() (texts []string) {
	for _, w := range all {
		texts = append(texts, w.String())
	}
	return texts
}
