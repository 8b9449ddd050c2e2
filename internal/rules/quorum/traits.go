package quorum

// Traits are how status, the page and the notifications treat the findings with one code.
type Traits struct {
	// Runbook is the name of the runbook that helps, without .md, or empty.
	Runbook string
	// IsCause means that it explains other findings, and is listed before them.
	IsCause bool
	// IsUrgent means that it is sent like a missed run, because it can occur without a failing schedule.
	IsUrgent bool
	// RisksRecovery means that it can make a recovery fail, or lose more than usual.
	RisksRecovery bool
	// IsAboutData means that only a report with the backups of volumes can show that it has ended.
	IsAboutData bool
	// GroupTitle names it if several managers have it at once. Their host names follow.
	GroupTitle string
}

// TraitsOf returns the zero Traits for a code without any.
func TraitsOf(code string) Traits { return traits[code] }

var traits = map[string]Traits{
	CodeUnknown:         {Runbook: "quorum-lost"},
	CodeLost:            {Runbook: "quorum-lost"},
	CodeNoLeader:        {Runbook: "quorum-lost"},
	CodeNoMargin:        {Runbook: "manager-broken"},
	CodeUnreachable:     {Runbook: "manager-broken"},
	CodeSingle:          {Runbook: "too-few-managers"},
	CodeEven:            {Runbook: "too-few-managers"},
	CodeStaleNode:       {Runbook: "split-brain"},
	CodeStale:           {Runbook: "split-brain"},
	CodeZoneless:        {GroupTitle: "the zone label is missing on"},
	CodeTasks:           {GroupTitle: "tasks run on the managers"},
	CodeEngines:         {Runbook: "engine-upgrade"},
	CodeJoinUnsafe:      {Runbook: "engine-upgrade"},
	CodeDynamic:         {Runbook: "new-addresses", GroupTitle: "the advertise address is not stable on"},
	CodeLocked:          {Runbook: "locked-after-reboot", GroupTitle: "dockerd is waiting for the unlock key on"},
	CodeHeld:            {Runbook: "quorum-lost", GroupTitle: "dockerd is kept stopped for a recovery on"},
	CodeKeyWrong:        {Runbook: "unlock-key-lost", GroupTitle: "the saved unlock key is wrong on"},
	CodeKeyUnknown:      {Runbook: "unlock-key-lost", GroupTitle: "the unlock key is not verified on"},
	CodeNoEscrow:        {Runbook: "unlock-key-lost", RisksRecovery: true},
	CodeDisk:            {Runbook: "disk-full", GroupTitle: "disk space is low on"},
	CodeFsync:           {Runbook: "disk-full", GroupTitle: "the disk is slow on"},
	CodeCertificate:     {Runbook: "certificates-expired", GroupTitle: "the node certificate needs attention on"},
	CodeRoot:            {Runbook: "ca-certificate", GroupTitle: "the CA certificate expires soon or has expired on"},
	CodeClock:           {Runbook: "certificates-expired", GroupTitle: "the clock is wrong on"},
	CodeLag:             {Runbook: "manager-broken", GroupTitle: "the raft log lags behind on"},
	CodeGrowth:          {Runbook: "disk-full"},
	CodePort:            {Runbook: "split-brain", GroupTitle: "swarm ports are closed on"},
	CodeGossip:          {Runbook: "split-brain"},
	CodeOneWay:          {Runbook: "split-brain", GroupTitle: "links to other managers work in one direction only on"},
	CodeCut:             {Runbook: "split-brain", GroupTitle: "links to other managers are broken on"},
	CodeAgent:           {Runbook: "agent-down", GroupTitle: "the agent is unreachable on"},
	CodeBackup:          {Runbook: "backup-failing", RisksRecovery: true},
	CodeNoBackup:        {Runbook: "backup-failing"},
	CodeShipping:        {Runbook: "backup-failing"},
	CodeUnverified:      {Runbook: "backup-failing"},
	CodeConflict:        {Runbook: "split-brain", RisksRecovery: true},
	CodeBackwards:       {Runbook: "split-brain", RisksRecovery: true},
	CodeOutdated:        {Runbook: "backup-failing", RisksRecovery: true},
	CodeDrill:           {Runbook: "rehearsal"},
	CodeNoDrill:         {Runbook: "rehearsal"},
	CodeRotation:        {Runbook: "ca-certificate"},
	CodeSchedule:        {GroupTitle: "a schedule fails on"},
	CodeNotSetUp:        {Runbook: "agent-down", GroupTitle: "swarmdr is not set up on"},
	CodeDisabled:        {Runbook: "agent-down", GroupTitle: "the agent will not start after a reboot on"},
	CodePage:            {Runbook: "agent-down"},
	CodeNoKit:           {Runbook: "backup-failing", GroupTitle: "the recovery kit is not maintained on"},
	CodeKitDiffers:      {Runbook: "backup-failing", RisksRecovery: true},
	CodeKitUntrusted:    {Runbook: "backup-failing", RisksRecovery: true, GroupTitle: "the recovery kit does not trust the backups of"},
	CodeKitOutdated:     {Runbook: "backup-failing", RisksRecovery: true},
	CodeKitIncomplete:   {Runbook: "backup-failing", RisksRecovery: true, GroupTitle: "the records of the recovery kit are incomplete for"},
	CodeSwarmReplaced:   {Runbook: "only-server"},
	CodeOnHost:          {Runbook: "only-server", RisksRecovery: true},
	CodeNotify:          {Runbook: "agent-down", GroupTitle: "notifications fail on"},
	CodeNoDataBackup:    {Runbook: "backup-failing", RisksRecovery: true, IsAboutData: true},
	CodeDataStale:       {Runbook: "backup-failing", IsUrgent: true, RisksRecovery: true, IsAboutData: true},
	CodeDataLabels:      {Runbook: "backup-failing", IsAboutData: true},
	CodeDataUnscheduled: {Runbook: "backup-failing", IsUrgent: true, IsAboutData: true},
	CodeDataSuspect:     {Runbook: "data-lost", IsUrgent: true, RisksRecovery: true, IsAboutData: true},
	CodeDataDamaged:     {Runbook: "backup-failing", IsUrgent: true, RisksRecovery: true, IsAboutData: true},
	CodeCause:           {IsCause: true},
	CodeHostReplaced:    {Runbook: "old-hosts-back", IsCause: true},
	CodeUnfinished:      {IsCause: true},
	CodeAgentDown:       {Runbook: "agent-down"},
	CodeUnloaded:        {IsCause: true, GroupTitle: "the agent has not loaded its configuration file on"},
	CodeStore:           {Runbook: "backup-failing", RisksRecovery: true},
	CodeSpooled:         {Runbook: "backup-failing"},
	CodeSnapshotBad:     {Runbook: "snapshot-bad"},
	CodeDrillFailed:     {Runbook: "rehearsal", RisksRecovery: true},
	CodeKitRecipients:   {Runbook: "backup-failing", RisksRecovery: true},
	CodeSigner:          {Runbook: "backup-failing", RisksRecovery: true},
	CodeServiceHeld:     {Runbook: "service-held", IsCause: true, IsAboutData: true},
	CodeServiceDown:     {IsAboutData: true},
	CodeDataNode:        {Runbook: "backup-failing", IsCause: true, IsAboutData: true},
	CodeStoreGap:        {Runbook: "backup-failing", IsCause: true, IsAboutData: true},
	CodeRestic:          {Runbook: "backup-failing", IsCause: true, IsAboutData: true},
	CodeDataFailed:      {Runbook: "backup-failing", IsCause: true, RisksRecovery: true, IsAboutData: true},
	CodeUnprotected:     {Runbook: "backup-failing", IsAboutData: true},
	CodeLiveDatabase:    {Runbook: "backup-failing", IsAboutData: true},
	CodeImageMissing:    {Runbook: "data-lost", IsAboutData: true},
	CodeAnonymous:       {Runbook: "backup-failing", IsAboutData: true},
	CodeNoImageBackup:   {Runbook: "backup-failing", IsAboutData: true},
	CodeOutside:         {Runbook: "backup-failing", RisksRecovery: true, IsAboutData: true, GroupTitle: "a recovery does not start the containers outside the swarm on"},
}
