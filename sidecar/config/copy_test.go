package config

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/remora-ha/remora/httpapi/access"
	"github.com/remora-ha/remora/test/suite"
)

func TestTheLastValidConfiguration(t *testing.T) {
	state, file := t.TempDir(), filepath.Join(t.TempDir(), "r.yaml")
	t.Setenv("STATE_DIRECTORY", state)
	t.Setenv("TEST_PASSWORD", "hunter2")
	invalid := errors.New("typing error")
	if _, err := LoadLastValid(file, invalid); !errors.Is(err, invalid) {
		t.Errorf("a first start: %v", err)
	}
	cfg, err := Parse(file, []byte(minimal+"mysql: {password: {env: TEST_PASSWORD}} # was hunter1\n"))
	cfg.File = file
	if err != nil || !cfg.HasChanged() {
		t.Fatalf("changed: %t, %v", cfg.HasChanged(), err)
	}
	if err := cfg.SaveCopy(); err != nil || cfg.HasChanged() {
		t.Fatalf("changed: %t, %v", cfg.HasChanged(), err)
	}
	last, err := LoadLastValid(file, invalid)
	if err != nil || !errors.Is(last.Invalid, invalid) || last.Node != "a" || last.MySQL.Password != cfg.MySQL.Password {
		t.Errorf("%+v, %v", last, err)
	}
	if _, err := LoadLastValid(file+".other", invalid); err == nil {
		t.Error("another sidecar gets the same copy")
	}
	if text, err := os.ReadFile(copyPaths(file)[0]); err != nil || strings.Contains(string(text), "hunter") {
		t.Errorf("the copy contains a password: %s, %v", text, err)
	}
}

func TestADataDirectoryIsRequired(t *testing.T) {
	without := strings.Replace(minimal, "data_dir: /var/lib/remora\n", "", 1)
	if _, err := Parse("r.yaml", []byte(without)); err == nil || !strings.Contains(err.Error(), "data_dir") {
		t.Errorf("without it: %v", err)
	}
	if cfg := parse(t, without+`data_dir: ":memory:"`); cfg.DataDir != "" {
		t.Errorf("in memory: %q", cfg.DataDir)
	}
}

func TestTheCopyOfAnotherUserIsNotUsed(t *testing.T) {
	file := filepath.Join(t.TempDir(), "r.yaml")
	t.Setenv("STATE_DIRECTORY", t.TempDir())
	if err := os.WriteFile(copyPaths(file)[0], []byte(minimal), 0o600); err != nil {
		t.Fatal(err)
	}
	suite.Root(t)
	if err := os.Chown(copyPaths(file)[0], 65534, 65534); err != nil {
		suite.Unavailable(t, "root")
	}
	if raw, invalid, _ := ReadForClients(file); raw != nil || !errors.Is(invalid, ErrForeignCopy) {
		t.Errorf("%v, %v", raw, invalid)
	}
}

func TestAReloadNamesWhatNeedsARestart(t *testing.T) {
	t.Setenv("TEST_SECRET", access.NewSecret())
	cfg := parse(t, minimal)
	next := parse(t, minimal+"secret: {env: TEST_SECRET}\nlog: {level: debug, format: json}\nlease: {ttl: 3s}\n")
	cfg.EnableReload()
	applied, restart := cfg.Compare(&next)
	if fmt.Sprint(applied, restart) != "[secret log.level] [lease.ttl log.format]" {
		t.Errorf("applied %v, restart for %v", applied, restart)
	}
	cfg.Reload(&next)
	if applied, again := cfg.Compare(&next); len(applied) > 0 || !slices.Equal(again, restart) ||
		cfg.Level() != slog.LevelDebug {
		t.Errorf("after the reload: applied %v, restart for %v, level %v", applied, again, cfg.Level())
	}
}
