package data_test

import (
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
)

// TestAdvisedDrills runs the drills that setup and status ask for, in a swarm with its own root CA.
func TestAdvisedDrills(t *testing.T) {
	r := newUnattendedRig(t, lab.Options{Managers: 1, Autolock: true})
	tier.NeedCommands(t, "openssl")
	r.Succeed("m1", "openssl ecparam -name prime256v1 -genkey -noout -out ca.key && "+
		"openssl req -new -x509 -key ca.key -subj /CN=swarm-ca -days 3650 -addext keyUsage=critical,keyCertSign,cRLSign -out ca.crt && "+
		"docker swarm ca --rotate --quiet --ca-cert ca.crt --ca-key ca.key")
	r.mountDisk(r.StoreDir())
	setup := setUpOnTerminal(r)

	r.subtest("own root CA", func(r *unattendedRig) {
		r.wantText(setup, "swarmdr drill --kit")
		r.screen("m1", "swarmdr drill --kit FILE", 0)
		r.Agents().StartAgent("m1")
		r.awaitOK("m1")
	})
	r.subtest("added capabilities", testAddedCapabilities)
	r.subtest("failed restore", testFailedRestoreWithCapability)
}

// setUpOnTerminal presses Enter at each question, and returns the screen.
func setUpOnTerminal(r *unattendedRig) string {
	term := e2e.OpenTerminal(r.T)
	cmd := r.Command("m1", "setup", "--no-agent", "--single-manager", "--volumes", "all", "--store", r.Store(), "--new-kit", r.Dir+"/kit.txt")
	cmd.Stdin, cmd.Stdout, cmd.Stderr = term.Tty, term.Tty, term.Tty
	_, err := term.Master.WriteString(strings.Repeat("\n", 5))
	r.Check(err)
	err = cmd.Run()
	r.Log(term.Written())
	r.Check(err)

	r.WaitFor("the advice of setup", func() bool { return strings.Contains(term.Written(), "swarmdr drill") })
	screen := term.Written()
	r.wantText(screen, "Notification URL [")
	if strings.Contains(screen, "Public key [") {
		r.Error("setup asks for a public key despite --new-kit")
	}
	return screen
}

// testAddedCapabilities has two databases with SYS_NICE. Only "needy" exits without that capability.
func testAddedCapabilities(r *unattendedRig) {
	const drill = "swarmdr drill --kit --service"
	const needsNice = `[ -z "$NEEDY" ] || { caps=$(grep CapEff /proc/self/status); (( 0x${caps: -16} >> 23 & 1 )); } || exit 1` + "\n"
	db := &mysqlRig{VolumeRig: r.VolumeRig}
	r.ImportImage(databaseImage, "databases")
	r.Write(r.Dir+"/start", needsNice+r.Read("testdata/mysql-entrypoint.sh"))
	r.Succeed("m1", "docker config create start start")
	for name, flags := range map[string]string{"modest": "", "needy": "--env NEEDY=1 "} {
		db.create(name, flags+"--cap-add SYS_NICE --env MYSQL_ROOT_PASSWORD=rootpass "+databaseImage, "")
		db.sql(name, "CREATE TABLE orders (n int)")
	}
	r.Must("volume", "policy", "--exclude", "image:swarmdr/databases", "--set", "*:pause.max=1ms") // as if they were large
	r.Must("volume", "backup")
	r.Must("backup", "--mode", "hot")

	r.follow("m1", db.finding("modest", inventory.UntestedDump), drill)
	if !r.ReadStatus("m1").HasPassedDrill("modest") {
		r.Error("the service that does not need its capability has not passed")
	}

	line := printedCommand(r.VolumeRig, db.finding("needy", inventory.UntestedDump), drill)
	r.wantText(r.screen("m1", line+" --start-timeout 20s", 1), "the sandbox grants no added capabilities")
	status := r.screen("m1", "swarmdr status", 1)
	if strings.Contains(status, "swarmdr drill") {
		r.Error("status advises the drill again")
	}
	r.follow("m1", status, setRule)
	r.follow("m1", status, backUp)
	r.Agents().StartAgent("m1")
	r.awaitOK("m1")
}

// testFailedRestoreWithCapability checks that an added capability does not excuse a damaged backup.
func testFailedRestoreWithCapability(r *unattendedRig) {
	r.CreateService("files", "--cap-add SYS_NICE "+e2e.ShellImage)
	r.Write(r.VolumeDir("m1", "files")+"/first", "first")
	r.Must("volume", "backup", "files") // the image stays intact
	r.Succeed("m1", "touch intact")
	r.Fill(r.VolumeDir("m1", "files"))
	r.Must("volume", "backup", "files")
	r.Must("backup", "--mode", "hot")
	r.Succeed("m1", "for pack in $(find "+r.StoreDir()+"/volume-data -newer intact -size +200k); do printf damage | dd conv=notrunc bs=1 seek=100000 of=$pack; done")

	r.Fails("its data was not restored", "drill", "--service", "files", "--kit", r.Dir+"/kit.txt")
	findings := r.ReadStatus("m1").Findings()
	r.wantText(findings, "service files has failed its last drill")
	r.screen("m1", printedCommand(r.VolumeRig, findings, "swarmdr drill --kit --logs --service"), 5)
}
