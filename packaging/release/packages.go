package main

import (
	"bytes"
	"debug/buildinfo"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/CycloneDX/cyclonedx-go"
	"github.com/goreleaser/nfpm/v2"
	_ "github.com/goreleaser/nfpm/v2/deb" // registers the format
	"github.com/goreleaser/nfpm/v2/files"
	_ "github.com/goreleaser/nfpm/v2/rpm" // registers the format
)

// writePackage writes a deb or an rpm.
func (r *release) writePackage(format, arch, program string) error {
	config, err := nfpm.ParseFile("packaging/nfpm.yaml")
	if err != nil {
		return err
	}
	info, err := config.Get(format)
	if err != nil {
		return err
	}
	info.Version, info.Prerelease, info.Arch, info.MTime = r.version, "", arch, r.time
	info.Contents = append(info.Contents, &files.Content{Source: program, Destination: "/usr/bin/remora",
		FileInfo: &files.ContentFileInfo{Mode: 0o755}})
	info = nfpm.WithDefaults(info)
	// Times and permissions must not depend on the checkout.
	if err := nfpm.PrepareForPackager(info, format); err != nil {
		return err
	}
	var contents files.Contents
	for _, c := range info.Contents {
		isDir := c.Type == files.TypeDir
		c.FileInfo.MTime = r.time
		if c.Destination != "/usr/bin/remora" && c.Destination != "/etc/remora/" {
			c.FileInfo.Mode = 0o644
			if isDir || strings.HasPrefix(c.Destination, "/usr/share/remora/tools/") {
				c.FileInfo.Mode = 0o755
			}
		}
		if c.Type != files.TypeImplicitDir && !strings.HasSuffix(c.Destination, "_test.go") {
			contents = append(contents, c)
		}
	}
	info.Contents = contents
	packager, err := nfpm.Get(format)
	if err != nil {
		return err
	}
	var out bytes.Buffer
	name := packager.ConventionalFileName(info)
	if err := packager.Package(info, &out); err != nil {
		return fmt.Errorf("build %s: %w", name, err)
	}
	return os.WriteFile(filepath.Join(r.dir, name), out.Bytes(), 0o644)
}

// writeSBOM lists the modules that are linked into a program, in the format CycloneDX.
func (r *release) writeSBOM(file, program string) error {
	info, err := buildinfo.ReadFile(program)
	if err != nil {
		return err
	}
	component := func(kind cyclonedx.ComponentType, module, version string) cyclonedx.Component {
		url := "pkg:golang/" + module + "@" + version
		return cyclonedx.Component{BOMRef: url, Type: kind, Name: module, Version: version, PackageURL: url}
	}
	remora := component(cyclonedx.ComponentTypeApplication, info.Main.Path, "v"+r.version)
	list := []cyclonedx.Component{component(cyclonedx.ComponentTypeLibrary, "stdlib", info.GoVersion[len("go"):])}
	for _, m := range info.Deps {
		list = append(list, component(cyclonedx.ComponentTypeLibrary, m.Path, m.Version))
	}
	bom := cyclonedx.NewBOM()
	bom.Metadata, bom.Components = &cyclonedx.Metadata{Component: &remora}, &list
	var out bytes.Buffer
	if err := cyclonedx.NewBOMEncoder(&out, cyclonedx.BOMFileFormatJSON).SetPretty(true).Encode(bom); err != nil {
		return err
	}
	return os.WriteFile(file, out.Bytes(), 0o644)
}
