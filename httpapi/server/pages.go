package server

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/hex"
	"io/fs"
	"mime"
	"net/http"
	"path"
	"strings"
)

// contentPolicy lets the pages load only files of this node, and no inline scripts.
const contentPolicy = "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; " +
	"img-src 'self' data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"

// page is a file of the web UI.
type page struct {
	kind    string // Content-Type
	tag     string // ETag
	text    []byte
	zipped  []byte
	hasHash bool // its name changes with its content
}

// pageRoutes serve the web UI. The files contain nothing confidential, so they need no login.
func (s *server) pageRoutes() []route {
	if s.Pages == nil {
		return nil
	}
	pages, err := readPages(s.Pages)
	if err != nil {
		s.log.Error("web pages not read", "error", err)
		return nil
	}
	return []route{
		{unlisted("GET /{$}", anybody), s.onOwnHost(func(w http.ResponseWriter, r *http.Request) {
			http.Redirect(w, r, "/ui/", http.StatusFound)
		})},
		{unlisted("GET /ui/", anybody), s.onOwnHost(func(w http.ResponseWriter, r *http.Request) {
			p, ok := pages[strings.TrimPrefix(r.URL.Path, "/ui/")]
			if !ok {
				p = pages["index.html"] // the page reads the path
			}
			p.serve(w, r)
		})},
	}
}

func readPages(files fs.FS) (map[string]*page, error) {
	pages := map[string]*page{}
	return pages, fs.WalkDir(files, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		text, err := fs.ReadFile(files, name)
		if err != nil {
			return err
		}
		var zipped bytes.Buffer
		w, _ := gzip.NewWriterLevel(&zipped, gzip.BestCompression) // the level is valid
		_, _ = w.Write(text)                                       // a buffer has no errors
		_ = w.Close()
		sum := sha256.Sum256(text)
		hash := hex.EncodeToString(sum[:8])
		pages[name] = &page{kind: mime.TypeByExtension(path.Ext(name)), tag: `"` + hash + `"`, text: text,
			zipped: zipped.Bytes(), hasHash: strings.Contains(name, hash)}
		return nil
	})
}

func (p *page) serve(w http.ResponseWriter, r *http.Request) {
	h := w.Header()
	h.Set("Content-Security-Policy", contentPolicy)
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Referrer-Policy", "no-referrer")
	h.Set("Cross-Origin-Resource-Policy", "same-origin")
	h.Set("Vary", "Accept-Encoding")
	h.Set("Cache-Control", "no-cache") // the browser asks whether the ETag has changed
	if p.hasHash {
		h.Set("Cache-Control", "public, max-age=31536000, immutable")
	}
	h.Set("ETag", p.tag)
	if strings.Contains(r.Header.Get("If-None-Match"), p.tag) {
		w.WriteHeader(http.StatusNotModified)
		return
	}
	h.Set("Content-Type", p.kind)
	text := p.text
	if strings.Contains(r.Header.Get("Accept-Encoding"), "gzip") && len(p.zipped) < len(p.text) {
		h.Set("Content-Encoding", "gzip")
		text = p.zipped
	}
	_, _ = w.Write(text)
}
