package workload

import (
	"path"
	"regexp"
	"slices"
	"strings"
)

// Subject is what a series of backups protects. Records and command lines have its String.
type Subject struct {
	Kind SubjectKind
	// Name is the name of the service, also for its image. Included data has a name that is made from its path.
	Name string
}

// SubjectKind is the prefix of a subject in records. Docker allows no name of a service that begins with one.
type SubjectKind string

// The kinds of subjects.
const (
	DataSubject     SubjectKind = ""
	IncludedSubject SubjectKind = "_"
	ImageSubject    SubjectKind = "_image."
)

// ParseSubject reverses Subject.String.
func ParseSubject(text string) Subject {
	for _, kind := range []SubjectKind{ImageSubject, IncludedSubject} {
		if name, found := strings.CutPrefix(text, string(kind)); found {
			return Subject{kind, name}
		}
	}
	return Subject{DataSubject, text}
}

// ImageOf returns the subject for the image of a service.
func ImageOf(service string) Subject { return Subject{ImageSubject, service} }

func (s Subject) String() string { return string(s.Kind) + s.Name }

// Owner returns the name under which commands select the subject. An image is selected with its service.
func (s Subject) Owner() string {
	if s.Kind == ImageSubject {
		return s.Name
	}
	return s.String()
}

// Describe returns words such as "service db".
func (s Subject) Describe() string {
	switch s.Kind {
	case ImageSubject:
		return "the image of service " + s.Name
	case IncludedSubject:
		return "the included data " + s.String()
	default:
		return "service " + s.Name
	}
}

// IsIncluded reports whether the service stands for data in Policy.Include. It has no tasks, and is not in the swarm.
func (s Service) IsIncluded() bool { return ParseSubject(s.Name).Kind == IncludedSubject }

var unsafeInName = regexp.MustCompile(`[^A-Za-z0-9_-]+`)

// includedServices returns the services that stand for volumes and absolute paths.
func includedServices(sources []string) (all []*service) {
	var specs []Service
	for _, source := range sources {
		name := Subject{IncludedSubject, unsafeInName.ReplaceAllString(strings.TrimPrefix(source, "/"), "-")}.String()
		m := Mount{Type: Volume, Source: source, Target: path.Join("/", source)}
		if path.IsAbs(source) {
			m.Type = Bind
		}
		if i := slices.IndexFunc(specs, func(s Service) bool { return s.Name == name }); i >= 0 {
			specs[i].Mounts = append(specs[i].Mounts, m)
			continue
		}
		specs = append(specs, Service{ID: name, Name: name, Global: true, Mounts: []Mount{m}})
	}
	for _, spec := range specs {
		all = append(all, newService(spec, nil))
	}
	return all
}
