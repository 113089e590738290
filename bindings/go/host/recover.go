package host

import "github.com/raftcore/raftcore/bindings/go/host/internal/capi"

// Recovered describes a group that was reduced to a single member to recover from a lost quorum.
type Recovered struct {
	Group uint64
	// Folder is the data folder of the group's only remaining member.
	Folder string
	// Last is the index of the last entry that is kept. Later entries are lost.
	Last uint64
}

// RecoverLostQuorum recovers groups that have permanently lost their quorum, using the data folders
// of the surviving hosts. The surviving hosts must be stopped, and the lost hosts must never run
// again.
//
// RecoverLostQuorum does not change a group that still has a quorum among the given data folders.
// In every other group, the undamaged member with the newest log becomes the only member. Entries
// missing from its log are lost, even if they were acknowledged. The group is deleted from the
// other data folders, each of which is first backed up to its subfolder set-aside-1 (or the next
// free number). Afterwards, open the hosts again, add the dropped members with [Group.AddMember],
// and then delete the backups. If no surviving host can recover a group, that group is skipped and
// reported on standard error. If the call is interrupted, repeat it.
func RecoverLostQuorum(folders ...string) ([]Recovered, error) {
	list, err := capi.RecoverLostQuorum(folders)
	var recovered []Recovered
	for _, one := range list {
		recovered = append(recovered, Recovered{one.Group, folders[one.Folder], one.Last})
	}
	return recovered, translate(err)
}

// InspectSurvivor returns a report on the data folder of a stopped host that survived a loss of
// quorum. Pass the report to [RecoverSurvivor] on the other surviving hosts. The report is a few
// lines of ASCII text, and contains no application data.
func InspectSurvivor(folder string) (string, error) {
	report, err := capi.InspectSurvivor(folder)
	return report, translate(err)
}

// RecoverSurvivor is like [RecoverLostQuorum] for surviving hosts on separate machines. It returns
// the groups whose only remaining member is in this data folder. Stop all surviving hosts, call
// [InspectSurvivor] on each, and then call RecoverSurvivor on each with all the reports. Every
// machine reaches the same decision.
//
// RecoverSurvivor treats a host as lost if that host's report is not passed in. It changes nothing
// and returns [ErrMisuse] if a report is truncated, modified or known to be outdated. It does the
// same if two survivors have different histories of one group.
func RecoverSurvivor(folder string, reports ...string) ([]Recovered, error) {
	list, err := capi.RecoverSurvivor(folder, reports)
	var recovered []Recovered
	for _, one := range list {
		recovered = append(recovered, Recovered{one.Group, folder, one.Last})
	}
	return recovered, translate(err)
}
