package host

import "github.com/raftcore/raftcore/bindings/go/host/internal/capi"

// Recovered is a group that goes on with one member.
type Recovered struct {
	Group uint64
	// Folder is that of the host that it goes on with.
	Folder string
	// Last is the last entry that is kept. What came later is lost.
	Last uint64
}

// RecoverLostQuorum lets groups go on that have lost more members than they can, with the survivors
// in these folders. The hosts must be stopped, and those that are lost must never run again.
//
// Each group that still has a quorum among the folders stays as it is. Of the others, the intact
// member with the newest log becomes the only one. What it lacks is lost, even if it was
// acknowledged. The other folders give the group up, after each was copied into its subfolder
// set-aside-1, or the next free number. Open the hosts again, add them to the group by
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
// other survivors. It is a few lines of ASCII text, and has nothing of the state.
func InspectSurvivor(folder string) (string, error) {
	report, err := capi.InspectSurvivor(folder)
	return report, translate(err)
}

// RecoverSurvivor is [RecoverLostQuorum] for survivors on several machines, and returns the groups
// that continue in this folder. Stop all survivors, call [InspectSurvivor] on each, and then this
// on each with all the reports. Each machine comes to the same decision.
//
// A survivor without a report counts as lost. The error is [ErrMisuse] for a report that is cut,
// changed, known to be outdated, or of another history of a group; nothing is changed then.
func RecoverSurvivor(folder string, reports ...string) ([]Recovered, error) {
	list, err := capi.RecoverSurvivor(folder, reports)
	var recovered []Recovered
	for _, one := range list {
		recovered = append(recovered, Recovered{one.Group, folder, one.Last})
	}
	return recovered, translate(err)
}
