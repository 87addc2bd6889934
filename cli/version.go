package cli

import (
	"cmp"
	"fmt"
	"runtime"
	"runtime/debug"

	"github.com/spf13/cobra"

	"github.com/remora-ha/remora/failover/model/phrase"
)

// build describes this binary.
type build struct {
	Version    string `json:"version"`
	Revision   string `json:"revision,omitempty"`
	Modified   bool   `json:"modified,omitempty"` // the source had uncommitted changes
	CommitTime string `json:"commit_time,omitempty"`
	Go         string `json:"go"`
	Platform   string `json:"platform"`
}

func buildOf(version string, info *debug.BuildInfo) build {
	b := build{Version: version, Go: runtime.Version(), Platform: runtime.GOOS + "/" + runtime.GOARCH}
	if info != nil {
		for _, s := range info.Settings {
			switch s.Key {
			case "vcs.revision":
				b.Revision = s.Value
			case "vcs.modified":
				b.Modified = s.Value == "true"
			case "vcs.time":
				b.CommitTime = s.Value
			}
		}
		if b.Version == "" && info.Main.Version != "(devel)" {
			b.Version = info.Main.Version
		}
	}
	b.Version = cmp.Or(b.Version, "devel")
	return b
}

func (a *app) thisBuild() build {
	info, _ := debug.ReadBuildInfo()
	return buildOf(a.version, info)
}

func (a *app) versionCommand() *cobra.Command {
	return &cobra.Command{
		Use: "version", Short: "Print the version of this binary", Args: takes(),
		RunE: func(*cobra.Command, []string) error {
			b := a.thisBuild()
			return a.give(b, func(p *page) {
				p.say(0, plain, "remora %s", b.Version)
				if b.Revision != "" {
					p.say(2, plain, "revision %s%s, committed at %s", b.Revision,
						phrase.When(b.Modified, " (with local changes)"), b.CommitTime)
				}
				p.say(2, plain, "%s %s", b.Go, b.Platform)
			})
		},
	}
}

func (b build) String() string {
	if b.Revision == "" {
		return b.Version
	}
	return fmt.Sprintf("%s (%.12s)", b.Version, b.Revision)
}
