package advice

import "github.com/remora-ha/remora/failover/model/topology"

// FillEmptyServer is the advice for a member that refuses Remora's login. Remora cannot see whether
// a new server has replaced it, which would have none of the cluster's accounts.
func FillEmptyServer(cluster string, a topology.Addr) Action {
	return Read.On(a).Saying("if %s is a new, empty server, create the temporary account `setup` there, and write its "+
		"password to setup.txt. Then copy the data", a).Seeing("docs/operate/servers.md#add-a-server").
		Using("remora server add " + cluster + " " + a.ShellWord() + " --user setup --password-file setup.txt")
}
