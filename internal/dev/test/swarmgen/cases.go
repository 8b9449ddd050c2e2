package swarmgen

import "slices"

// Case is a swarm directory that dockerd can leave behind.
type Case struct {
	Name   string
	What   string // a description of the contents
	Source string // where the case is documented or was observed
	build  func(t TB, dir string) *Swarm
}

// Build writes the case into the new directory dir and returns what a reader must find.
func (c Case) Build(t TB, dir string) Expect {
	t.Helper()
	return c.build(t, dir).Expect()
}

// Cases returns all cases. Their names are stable.
func Cases() []Case {
	return slices.Concat(keyCases(), plaintextCases(), rotationCases(), snapshotCases(), logCases(), tornCases())
}

// Named returns the case with that name.
func Named(t TB, name string) Case {
	t.Helper()
	all := Cases()
	i := slices.IndexFunc(all, func(c Case) bool { return c.Name == name })
	if i < 0 {
		t.Fatal("no case " + name)
	}
	return all[i]
}

// filled returns a builder that creates and fills a swarm with o, and then calls more.
func filled(o Options, more func(s *Swarm)) func(t TB, dir string) *Swarm {
	return func(t TB, dir string) *Swarm {
		t.Helper()
		s := New(t, dir, o)
		s.Fill()
		more(s)
		if !s.closed {
			s.Close()
		}
		return s
	}
}

func nothing(*Swarm) {}
