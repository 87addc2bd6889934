package lab

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
)

// Group is a technology by which servers form a group; empty for replication.
type Group string

// The groups.
const (
	Galera           Group = "galera"
	GroupReplication Group = "group_replication"
)

// Flavor returns the database product on which the lab runs the group.
func (g Group) Flavor() Flavor { return map[Group]Flavor{Galera: MariaDB, GroupReplication: MySQL}[g] }

// DefaultGroup returns the group in the environment variable REMORA_FLAVOR, if that names one.
func DefaultGroup() Group {
	if g := Group(os.Getenv("REMORA_FLAVOR")); g.Flavor() != "" {
		return g
	}
	return ""
}

const (
	galeraProvider = "/usr/lib/galera/libgalera_smm.so"
	groupID        = "aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee"
	// galeraStart finds the position of a node that has crashed, as MariaDB's galera_recovery does.
	galeraStart = `if grep -qs 'seqno: *-1' data/grastate.dat; then
	at=$("$0" "$@" --wsrep-recover 2>&1 | sed -n 's/.*Recovered position: *//p'); fi
exec "$0" "$@" ${at:+--wsrep-start-position=$at}`
)

// member is the place of a server in its group.
type member struct {
	group              Group
	ports              []int    // for clients, the group, incremental and full transfers
	seeds              []string // the group's addresses of all members
	isFirst, hasJoined bool
}

// GroupPort is the port on which a member talks to the others.
func (s *Server) GroupPort() int { return s.opts.member.ports[1] }

// IsMember says that the server was started as a member of a group.
func (s *Server) IsMember() bool { return s.opts.member != nil }

func (m *member) args(s *Server) []string {
	at := func(n int) string { return net.JoinHostPort(s.Host, strconv.Itoa(m.ports[n])) }
	if m.group == GroupReplication {
		const option = "--loose-group-replication-"
		return []string{"--plugin-load-add=group_replication.so", option + "group-name=" + groupID,
			option + "communication-stack=MYSQL", option + "local-address=" + at(0), option + fmt.Sprint("start-on-boot=", bit(m.hasJoined)),
			option + "group-seeds=" + strings.Join(m.seeds, ","), option + "ssl-mode=REQUIRED", option + "recovery-use-ssl=ON",
			option + "message-cache-size=128M", "--replica-parallel-workers=2"}
	}
	return []string{"--read-only=0", "--gtid-strict-mode=0", "--innodb-autoinc-lock-mode=2", "--wsrep-on=ON",
		"--socket=" + filepath.Join(filepath.Dir(s.data), "mysql.sock"), // mariabackup runs in another directory
		"--wsrep-provider=" + galeraProvider, "--wsrep-cluster-address=gcomm://" + strings.Join(m.seeds, ","),
		"--wsrep-node-name=" + s.opts.Name, "--wsrep-node-address=" + at(1), "--wsrep-node-incoming-address=" + at(0),
		"--wsrep-sst-receive-address=" + at(3), "--wsrep-sst-method=mariabackup",
		"--wsrep-sst-auth=" + RootUser.Name + ":" + RootUser.Password, "--wsrep-gtid-mode=ON", "--wsrep-gtid-domain-id=7",
		"--wsrep-provider-options=gmcast.listen_addr=tcp://" + at(1) + ";ist.recv_addr=" + at(2) + ";gcache.size=16M"}
}

// prepare adapts the process of a Galera node.
func (m *member) prepare(s *Server, p *ProcessOptions) error {
	if m.group != Galera {
		return nil
	}
	root, err := moduleRoot()
	if err != nil {
		return err
	}
	scripts, err := exec.Command(filepath.Join(root, "scripts", "galera"), "--installed").Output()
	if _, missing := os.Stat(galeraProvider); err != nil || missing != nil {
		return fmt.Errorf("start %s: Galera is not installed: run scripts/deps galera", p.Name)
	}
	files := map[string]string{"my.cnf": "[sst]\nsst-log-archive=0\nsockopt=,bind=" + s.Host + "\n"}
	for _, name := range []string{"wsrep_sst_common", "wsrep_sst_mariabackup"} { // the server may run as another user
		text, err := os.ReadFile(filepath.Join(strings.TrimSpace(string(scripts)), name))
		if err != nil {
			return err
		}
		files[name] = strings.Replace(string(text), "sleep 10\n", "sleep 1\n", 1) // the donor's wait for the joiner
	}
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(p.dir, name), []byte(text), 0o755); err != nil {
			return err
		}
	}
	p.Path, p.Env = "/bin/sh", append(p.Env, "PATH="+p.dir+":"+os.Getenv("PATH")+":/usr/sbin:/sbin")
	if m.isFirst {
		p.once = []string{"--wsrep-new-cluster"}
	}
	return nil
}

// wrap returns the arguments of the process.
func (m *member) wrap(s *Server, args []string) []string {
	if m == nil || m.group != Galera {
		return args
	}
	// The transfer script of 10.11.19 passes this option to mariabackup, which rejects it.
	args = slices.DeleteFunc(args, func(arg string) bool { return strings.HasPrefix(arg, "--innodb-buffer-pool-size") })
	return slices.Concat([]string{"-c", galeraStart, s.program,
		"--defaults-file=" + filepath.Join(filepath.Dir(s.data), "my.cnf")}, args[1:])
}

// State returns the state of a member: "Synced" or "ONLINE" if it works.
func (s *Server) State(ctx context.Context) (string, error) {
	query := "SHOW GLOBAL STATUS LIKE 'wsrep_local_state_comment'"
	if s.opts.member.group == GroupReplication {
		query = "SELECT MEMBER_STATE AS Value FROM performance_schema.replication_group_members " +
			"WHERE MEMBER_ID = @@server_uuid"
	}
	row, err := s.Row(ctx, query)
	return row["Value"], err
}

// Synced waits until a member works in its group.
func (s *Server) Synced(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 90*time.Second)
	defer cancel()
	return Eventually(ctx, s.Name+" to be synced", 50*time.Millisecond, func() (bool, string) {
		state, err := s.State(ctx)
		if !s.Running() {
			cancel()
		}
		return state == "Synced" || state == "ONLINE", fmt.Sprint(state, " ", err)
	})
}

// startGroup starts the members of a topology, and then its asynchronous replicas.
func (l *Lab) startGroup(ctx context.Context, t *Topology) error {
	members := make([]*member, len(t.Servers)-t.spec.Replicas)
	var seeds []string
	for i := range members {
		members[i] = &member{group: t.spec.Group, isFirst: i == 0}
		for range 4 {
			port, err := l.Port()
			members[i].ports = append(members[i].ports, port)
			if err != nil {
				return err
			}
		}
		if t.spec.Group == GroupReplication {
			members[i].ports[1] = members[i].ports[0]
		}
		seeds = append(seeds, l.optionsOf(t.spec, i).Host.Addr(members[i].ports[1]))
	}
	start := func(ctx context.Context, i int) (err error) {
		opts := l.optionsOf(t.spec, i)
		opts.Flavor, opts.SemiSync = t.spec.Group.Flavor(), false
		if i < len(members) {
			opts.member, members[i].seeds = members[i], seeds
		}
		t.Servers[i], err = l.Server(ctx, opts)
		return err
	}
	all, allCtx := errgroup.WithContext(ctx)
	if t.spec.Group == Galera {
		all.SetLimit(1) // a node can join only a running cluster
	}
	for i := range t.Servers {
		all.Go(func() error { return start(allCtx, i) })
	}
	if err := all.Wait(); err != nil {
		return err
	}
	for i, s := range t.Servers {
		var err error
		if i >= len(members) {
			err = s.Replicate(ctx, t.Servers[t.spec.Chain[i]], 0)
		} else if err = s.join(ctx); err == nil {
			err = s.Synced(ctx)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// join starts Group Replication for the first time. After a restart, the member joins on its own.
func (s *Server) join(ctx context.Context) error {
	if s.opts.member.group != GroupReplication {
		return nil
	}
	s.opts.member.hasJoined = true
	s.SetArgs(s.opts.ExtraArgs...)
	return s.Exec(ctx, "SET sql_log_bin=0", "SET GLOBAL read_only=0",
		"GRANT CONNECTION_ADMIN, BACKUP_ADMIN, GROUP_REPLICATION_STREAM ON *.* TO "+ReplUser.Name,
		"GRANT GROUP_REPLICATION_ADMIN ON *.* TO "+RemoraUser.Name,
		"GRANT SELECT ON performance_schema.* TO "+MonitorUser.Name, "GRANT SELECT ON sys.* TO "+MonitorUser.Name,
		"SET sql_log_bin=1",
		fmt.Sprintf("CHANGE REPLICATION SOURCE TO SOURCE_USER='%s', SOURCE_PASSWORD='%s' FOR CHANNEL "+
			"'group_replication_recovery'", ReplUser.Name, ReplUser.Password),
		fmt.Sprint("SET GLOBAL group_replication_bootstrap_group=", bit(s.opts.member.isFirst)), "START GROUP_REPLICATION",
		"SET GLOBAL group_replication_bootstrap_group=OFF")
}
