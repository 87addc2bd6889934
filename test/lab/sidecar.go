package lab

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
)

// SidecarOptions describe a sidecar.
type SidecarOptions struct {
	// Name is unique in the lab.
	Name string
	// Binary is the path of the program. BuildTool builds one.
	Binary string
	// Config is the text of its configuration file. It is written into the sidecar's
	// folder, and ConfigFile finds it.
	Config string
	// ConfigFile is where Config is written instead; empty for the sidecar's folder.
	ConfigFile string
	// Args run it; empty for "run --config FILE". The file's path follows them when they are given.
	Args []string
	// Env is added to the caller's environment.
	Env []string
	// Host is where it runs; nil for the machine itself.
	Host *Host
	// Disk is the size in bytes of a disk of its own, mounted as the folder "data" in the sidecar's
	// folder, see [Disk]; 0 for none. It needs root.
	Disk int64
	// Ready reports whether a started sidecar is ready; nil: ready as soon as it is started.
	Ready func(ctx context.Context) (done bool, state string)
}

// configFile is the name of a sidecar's configuration in its folder.
const configFile = "remora.yaml"

// Sidecar writes a sidecar's configuration, starts it and waits until it is ready.
func (l *Lab) Sidecar(ctx context.Context, opts SidecarOptions) (*Process, error) {
	ctx, leave, err := l.enter(ctx)
	if err != nil {
		return nil, fmt.Errorf("start %s: %w", opts.Name, err)
	}
	defer leave()
	dir, err := l.subdir(opts.Name)
	if err != nil {
		return nil, err
	}
	p := ProcessOptions{Name: opts.Name, Path: opts.Binary, Ready: opts.Ready, Host: opts.Host, dir: dir,
		Env: append([]string{"STATE_DIRECTORY=" + dir}, opts.Env...)}
	if opts.Disk > 0 {
		p.disk, err = l.disk(ctx, filepath.Join(dir, "data"), opts.Disk)
		if err != nil {
			return nil, fmt.Errorf("start %s: %w", opts.Name, err)
		}
	}
	file := cmp.Or(opts.ConfigFile, filepath.Join(dir, configFile))
	p.configFile = file
	if err := os.WriteFile(file, []byte(opts.Config), 0o600); err != nil {
		return nil, fmt.Errorf("start %s: write its configuration: %w", opts.Name, err)
	}
	p.Args = append(append([]string(nil), opts.Args...), file)
	if len(opts.Args) == 0 {
		p.Args = []string{"run", "--config", file}
	}
	return l.Process(ctx, p)
}

// Disk returns the disk of a sidecar, or nil if it has none.
func (p *Process) Disk() *Disk { return p.opts.disk }

// ConfigFile returns the path of the configuration that Lab.Sidecar wrote. Changes take effect at
// the next start of the sidecar.
func (p *Process) ConfigFile() string { return p.opts.configFile }

// StateEnv is the environment with which other programs find the last valid configuration of a
// sidecar.
func (p *Process) StateEnv() []string { return []string{"STATE_DIRECTORY=" + p.dir} }
