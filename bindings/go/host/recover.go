package host

import "github.com/raftcore/raftcore/bindings/go/host/internal/capi"

// Recovered is a group that continues with one member.
type Recovered struct {
	Group uint64
	// Folder is the folder of the group's only remaining member.
	Folder string
	// Last is the index of the last entry that is kept. Later entries are lost.
	Last uint64
}

// RecoverLostQuorum recovers groups that have permanently lost their quorum, from the survivors in
// these folders. The hosts must be stopped, and the lost hosts must never run again.
//
// Each group that still has a quorum among the folders is unchanged. In every other group, the
// intact member with the newest log becomes the only member. Entries that it lacks are lost, even
// if they were acknowledged. The other folders drop the group, after each was copied into its
// subfolder set-aside-1, or the next free number. Open the hosts again, add them to the group by
// [Group.AddMember], and then delete those copies. A group that no survivor can continue is left
// out, and named on standard error. After an interruption, repeat the call.
func RecoverLostQuorum(folders ...string) ([]Recovered, error) {
	list, err := capi.RecoverLostQuorum(folders)
	var recovered []Recovered
	for _, one := range list {
		recovered = append(recovered, Recovered{one.Group, folders[one.Folder], one.Last})
	}
	return recovered, translate(err)
}

// InspectSurvivor returns a report on the folder of a stopped host, for [RecoverSurvivor] on the
// other survivors. The report is a few lines of ASCII text, and contains no application data.
func InspectSurvivor(folder string) (string, error) {
	report, err := capi.InspectSurvivor(folder)
	return report, translate(err)
}

// RecoverSurvivor is [RecoverLostQuorum] for survivors on several machines, and returns the groups
// that continue in this folder. Stop all survivors, call [InspectSurvivor] on each, and then this
// on each with all the reports. Each machine comes to the same decision.
//
// A survivor without a report counts as lost. The error is [ErrMisuse] for a report that is
// truncated, modified, known to be outdated, or from a different history of a group; nothing is
// changed then.
func RecoverSurvivor(folder string, reports ...string) ([]Recovered, error) {
	list, err := capi.RecoverSurvivor(folder, reports)
	var recovered []Recovered
	for _, one := range list {
		recovered = append(recovered, Recovered{one.Group, folder, one.Last})
	}
	return recovered, translate(err)
}
