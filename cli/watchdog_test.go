package cli

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/remora-ha/remora/sidecar/config"
	"github.com/remora-ha/remora/sidecar/proxy"
)

// The systemd unit of the watchdog uses the configuration of the sidecar, so that operators need
// not repeat these values.
func TestTheWatchdogReadsTheConfigurationOfTheSidecar(t *testing.T) {
	file := filepath.Join(t.TempDir(), "config.yaml")
	text := `proxysql: {admin: "10.0.0.11:7032", user: remora, password: {file: /etc/remora/admin}}
lease: {file: /run/other/lease}
clusters:
  main: {hostgroups: {writer: 30, reader: 40}}
  shop: {hostgroups: {writer: 10, reader: 20}}
`
	read, err := config.ParseUnchecked(file, []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	t.Chdir(t.TempDir())
	if err := os.WriteFile("password", []byte("hidden"), 0o600); err != nil {
		t.Fatal(err)
	}
	missing := proxy.WatchdogConfig{Password: config.Secret{File: "missing"}}
	if completeWatchdog(&missing, &config.Config{}, func(string) bool { return true }); missing.Password.File == "" {
		t.Error("the watchdog would start without a password")
	}
	completeWatchdog(&missing, &read, func(string) bool { return true })
	if missing.Password.File != "/etc/remora/admin" {
		t.Errorf("the password comes from %s, which does not exist", missing.Password.File)
	}
	for given, want := range map[string]string{
		"":                         "10.0.0.11:7032 remora /etc/remora/admin /run/other/lease [10 30]",
		"admin user":               "127.0.0.1:6032 admin /etc/remora/admin /run/other/lease [10 30]",
		"password-file lease-file": "10.0.0.11:7032 remora password /run/other/lease [10 30]",
		"hostgroup":                "10.0.0.11:7032 remora /etc/remora/admin /run/other/lease [7]",
	} {
		cfg := proxy.WatchdogConfig{Admin: "127.0.0.1:6032", User: "admin", Password: config.Secret{File: "password"},
			LeaseFile: "lease", Hostgroups: map[string]int{}}
		options := strings.Fields(given)
		if slices.Contains(options, "hostgroup") {
			cfg.Hostgroups["x"] = 7
		}
		completeWatchdog(&cfg, &read, func(option string) bool { return slices.Contains(options, option) })
		got := fmt.Sprintln(cfg.Admin, cfg.User, cfg.Password.File, cfg.LeaseFile, slices.Sorted(maps.Values(cfg.Hostgroups)))
		if got != want+"\n" {
			t.Errorf("given %q: %s, want %s", given, got, want)
		}
	}
}
