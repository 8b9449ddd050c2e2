package inventory

import (
	"fmt"
	"slices"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/remedy"
)

// imageNeeds returns the needs by the name of the service, one for each platform. An image that is available elsewhere
// has none.
func (x *Inventory) imageNeeds(e Evidence) map[string][]Need {
	found := map[string][]volumes.FoundImage{}
	var withCron []string
	for _, n := range e.Nodes {
		found[n.ID] = n.Images
		if n.UsesCron {
			withCron = append(withCron, n.Name())
		}
	}
	x.LeaveImages(found, withCron)
	items := x.Images(found)
	all := map[string][]Need{}
	for _, it := range items {
		s := it.Service
		n := x.imageNeed(it, e)
		n.Subject = workload.ImageOf(s.Name)
		n.Usable = it.Backup != nil && !it.Backup.Damaged
		lacksEvidence := slices.ContainsFunc(items, func(other ImageItem) bool { return other.Service.ID == s.ID && !other.FromRegistry })
		if n.Finding.Kind == NoImageBackup && !lacksEvidence && x.mayBeOutside(s.Image) {
			n.Finding.adviseRegistry(s.Image)
		}
		all[s.Name] = append(all[s.Name], n)
	}
	return all
}

// PinnedNote is the only Verdict.Note that describes no risk of a loss.
const PinnedNote = "it names its image by a digest, so without its registry a recovery starts it on the saved image, under another tag"

// pinnedNote returns a caveat for a service that names a saved image by its digest.
func pinnedNote(spec workload.Service, images []Need) string {
	if len(images) == 0 || !volumes.IsPinned(spec.Image) {
		return ""
	}
	return PinnedNote
}

func (p *Issue) adviseRegistry(image string) {
	p.Remedy = p.Remedy.Say("If the registry %s is outside the swarm, and would survive its loss, run %s",
		workload.RegistryOf(image), policyCommand("--exclude", workload.RegistryRule(image)))
}

func (x *Inventory) imageNeed(it ImageItem, e Evidence) Need {
	s := it.Service
	unreachable := x.unreachableNode(it, e)
	doubt := x.doubtAbout(it, e, unreachable)
	switch {
	case doubt.State == Protected:
		doubt.Finding = x.findMissingImage(s, e)
		return doubt
	case x.Model.Policy().ExcludesImage(s.Image):
		return Need{State: Excluded, Reason: "its image is excluded, or is backed up in another way"}
	case x.records.HasFailedStore:
		return Need{State: NotKnown, Reason: StoreFailed}
	}
	if unreachable != nil && unreachable.UsesCron {
		if doubt.State == NotKnown || it.Found == nil {
			doubt.IsJudgedElsewhere = true
			return doubt
		}
		unreachable = nil
	}

	n := doubt
	n.Finding.Kind = NoImageBackup
	n.Finding.Text = fmt.Sprintf("service %s is not known to be protected, because %s", s.Name, n.Reason)
	if n.State == Unprotected {
		n.Finding.Text = fmt.Sprintf("service %s is not protected, because %s", s.Name, n.Reason)
	}
	switch {
	case !x.SavesImage(s):
		n.Finding.Summary = "the image of %s has no backup, and no outside registry is known to have it"
		n.Finding.Remedy = x.requestAllRemedy()
	case unreachable != nil:
		n.Due = true
		n.Finding.Text = fmt.Sprintf("the image %s of service %s may exist only on %s, which cannot back it up: %v", s.Image, s.Name, unreachable.Name(), unreachable.Err)
		n.Finding.Remedy = unreachable.Remedy()
	case it.GoneOn != "":
		n.Due = it.Found != nil && it.Backup == nil
		problem, steps := it.DescribeGone()
		n.Finding.Text = fmt.Sprintf("service %s is not protected, because %s", s.Name, problem)
		n.Finding.Remedy = steps
	case it.Found == nil && len(e.Nodes) > 0:
		n.Finding.Detail = "No node of the service has that image, so it cannot be saved"
		n.Finding.Remedy = remedy.Say("Build or pull it there, and run %s", backUp(s.Name))
	default:
		n.Due = true
		n.IsFirst = it.Backup == nil
		n.Finding.Remedy = remedy.Run(backUp(s.Name))
	}
	return n
}

// findMissingImage is for an image with a good backup. It asks the nodes, because the task's error differs between engines.
func (x *Inventory) findMissingImage(s workload.Service, e Evidence) Issue {
	hasImage := func(f volumes.FoundImage) bool { return f.ServiceID == s.ID && (f.Fingerprint != "" || f.InUse) }
	for _, n := range e.Nodes {
		hasAnswered := n.Err == nil && x.isAskedFor(s, n.ID)
		if hasAnswered && x.Model.IsRejectedOn(s.Name, n.ID) && !slices.ContainsFunc(n.Images, hasImage) {
			restore := remedy.Cmd("swarmdr volume restore", s.Name, "--kit", "FILE")
			text := fmt.Sprintf("service %s cannot start on %s, which lacks its image %s", s.Name, n.Name(), s.Image)
			return Issue{Kind: MissingImage, Text: text, Remedy: remedy.RunAfter("To load that from its backup", restore)}
		}
	}
	return Issue{}
}

// doubtAbout returns a need with only its state and its reason.
func (x *Inventory) doubtAbout(it ImageItem, e Evidence, unreachable *NodeReport) Need {
	s := it.Service
	b := it.Backup
	image := "its image " + s.Image
	if len(x.platformsOf(s, nil)) > 1 {
		image += " for " + it.Platform
	}
	failure := x.Model.Policy().Runs.Failures[workload.ImageOf(s.Name).String()]
	isUnreported := len(e.Nodes) == 0 || unreachable != nil
	switch {
	case it.GoneOn != "":
		return Need{State: Unprotected, Reason: image + " was rebuilt or removed while its task runs, and cannot be saved"}
	case b == nil && it.Found == nil && isUnreported && !volumes.IsPinned(s.Image):
		return Need{State: NotKnown, Reason: image + " has no backup, and no node has reported where it came from"}
	case b == nil:
		return Need{State: Unprotected, Reason: image + " has no backup, and no outside registry is known to have it"}
	case b.Damaged:
		return Need{State: Unprotected, Reason: "the backup of " + image + " is damaged"}
	case !b.Image.Checked:
		return Need{State: NotKnown, Reason: "the backup of " + image + " is from an earlier version of swarmdr, and may be incomplete"}
	case volumes.IsPinned(s.Image):
		return Need{State: Protected}
	case unreachable != nil:
		return e.unreported(unreachable.Name(), image+" is still the one in the backup")
	case len(e.Nodes) == 0 && failure.At.After(b.Started):
		return Need{State: NotKnown, Reason: "the last backup of " + image + " has failed, so the stored one may be outdated"}
	}
	return Need{State: Protected}
}

// unreachableNode returns a node with a task of the item that could not be asked, or nil. A node without restic reports its
// images, so it counts only if it must save one.
func (x *Inventory) unreachableNode(it ImageItem, e Evidence) (found *NodeReport) {
	for _, n := range e.Nodes {
		hasTask := slices.Contains(x.Model.NodesOf(it.Service.Name), n.ID) && volumes.FitsPlatform(n.Platform.Name(), it.Platform)
		hasReported := n.Err == nil || (n.NoRestic && it.Backup != nil)
		if !hasTask || hasReported {
			continue
		}
		if !n.UsesCron { // a real fault comes first
			return &n
		}
		found = &n
	}
	return found
}

// DescribeGone returns the problem and the remedy for an item with GoneOn.
func (it ImageItem) DescribeGone() (problem string, steps remedy.Remedy) {
	if it.pinning != nil {
		steps = remedy.Say("A new task could start on a node without its data, so first keep it on its node").And(it.pinning)
	}
	first := "Build or pull the image there"
	if it.Found != nil {
		first = "Check the image that has this name now"
	}
	return fmt.Sprintf("its task on %s runs an image that was rebuilt or removed as %s, and that Docker cannot save", it.GoneOn, it.Service.Image),
		steps.Say("%s, and run %s and then %s", first, remedy.Cmd("docker service update --force", it.Service.Name), backUp(it.Service.Name))
}
