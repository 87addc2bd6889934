// Package web contains the built files of the web UI. CONTRIBUTING.md explains how to build them.
package web

import (
	"embed"
	"io/fs"
)

//go:embed dist
var files embed.FS

// Files returns index.html, app.js and app.css. The server offers them below /ui/.
func Files() fs.FS {
	dist, err := fs.Sub(files, "dist")
	if err != nil {
		panic(err) // the name is valid, so this cannot happen
	}
	return dist
}
