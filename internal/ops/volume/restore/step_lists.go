package restore

import (
	"errors"
	"fmt"
	"slices"
	"sync"
)

func serviceOf(s *Step) string { return s.Service }

func nodeOf(s *Step) string { return s.node.ID }

// pending returns the steps that are not done and have not failed.
func pending(steps []*Step) []*Step {
	return slices.DeleteFunc(slices.Clone(steps), func(s *Step) bool { return s.Done || s.err != nil })
}

func fail(steps []*Step, err error) {
	for _, s := range steps {
		s.err = errors.Join(s.err, err)
	}
}

func groupBy(steps []*Step, key func(*Step) string) (groups [][]*Step) {
	for _, s := range steps {
		if i := slices.IndexFunc(groups, func(g []*Step) bool { return key(g[0]) == key(s) }); i >= 0 {
			groups[i] = append(groups[i], s)
		} else {
			groups = append(groups, []*Step{s})
		}
	}
	return groups
}

func eachGroup(steps []*Step, key func(*Step) string, work func([]*Step)) {
	var wg sync.WaitGroup
	for _, group := range groupBy(steps, key) {
		wg.Go(func() { work(group) })
	}
	wg.Wait()
}

// maxPerNode is how many services a node restores at a time. The node also limits its processes of restic, by its memory.
const maxPerNode = 4

func severalAtOnce(onNode []*Step, work func(*Step)) {
	slots := make(chan struct{}, maxPerNode)
	var wg sync.WaitGroup
	for _, step := range onNode {
		slots <- struct{}{}
		wg.Go(func() {
			work(step)
			<-slots
		})
	}
	wg.Wait()
}

// errorOf names the service and the node of each failure.
func errorOf(steps []*Step) (failed error) {
	for _, s := range steps {
		if s.err != nil {
			failed = errors.Join(failed, fmt.Errorf("restore %s: %w", s.describeDestination(), s.err))
		}
	}
	return failed
}
