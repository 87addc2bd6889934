package main

import (
	"errors"
	"os"
	"os/exec"
	"regexp"
	"syscall"

	"github.com/remora-ha/remora/test/lab"
)

// Stored data contain paths and the name of the host. So node1 runs with the paths of a package,
// in namespaces that hide them from the machine.
const (
	dataDir    = "/var/lib/remora"
	configFile = "/etc/remora/config.yaml"
	secretFile = "/etc/remora/secret"

	isolatedVariable = "REMORA_FREEZE_ISOLATED"
)

func isIsolated() bool { return os.Getenv(isolatedVariable) != "" }

// runIsolated runs this program again in new namespaces.
func runIsolated() error {
	cmd := exec.Command("/proc/self/exe", os.Args[1:]...)
	cmd.Env = append(os.Environ(), isolatedVariable+"=1")
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS | syscall.CLONE_NEWNET | syscall.CLONE_NEWUTS}
	return cmd.Run()
}

const hostScript = `
ip link set lo up
hostname localhost
mount -t tmpfs tmpfs /var/lib
mkdir -p /var/lib/remora /var/lib/etc/upper /var/lib/etc/work
mount -t overlay overlay -o lowerdir=/etc,upperdir=/var/lib/etc/upper,workdir=/var/lib/etc/work /etc
echo 127.0.0.1 localhost >/etc/hosts
mkdir -p /etc/remora
`

func prepareHost() error {
	cmd := exec.Command("sh", "-ec", hostScript)
	cmd.Stderr = os.Stderr
	return cmd.Run()
}

var (
	labDataDir    = regexp.MustCompile(`data_dir: ".*"`)
	labSecret     = regexp.MustCompile(`secret: \{file: "(.*)"\}`)
	labLeaseFile  = regexp.MustCompile(`(lease: \{)file: ".*", `)
	labPublicKeys = regexp.MustCompile(`  public_keys: .*\n`)
)

// install replaces the paths of the lab with those of a package.
func install(o *lab.SidecarOptions) error {
	secret := labSecret.FindStringSubmatch(o.Config)
	if secret == nil {
		return errors.New("the fleet has no secret")
	}
	o.Config = labDataDir.ReplaceAllString(o.Config, "data_dir: "+dataDir)
	o.Config = labSecret.ReplaceAllString(o.Config, "secret: {file: "+secretFile+"}")
	o.Config = labLeaseFile.ReplaceAllString(o.Config, "$1")
	o.Config = labPublicKeys.ReplaceAllString(o.Config, "")
	o.ConfigFile = configFile
	o.Env = append(o.Env, "STATE_DIRECTORY="+dataDir)
	return os.Symlink(secret[1], secretFile)
}
