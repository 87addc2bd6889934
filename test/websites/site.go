// Package websites runs Debian's WordPress and MediaWiki through the proxies of a lab, with users
// who edit. It records what these users get, and compares it with the database.
package websites

import (
	"bytes"
	"context"
	"embed"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/remora-ha/remora/test/lab"
)

//go:embed php
var settings embed.FS

// Site is an installed application with its web server.
type Site struct {
	// Name is that of the product.
	Name string

	url   string
	files string // the unpacked packages
	state string // the directory for what the site writes
	env   []string
	// edit saves a text as a user, and reads it again.
	edit func(ctx context.Context, user int, text string) error
	// savedTexts is the query for all texts that were saved.
	savedTexts string
}

func newSite(ctx context.Context, l *lab.Lab, name string, proxies []string) (*Site, error) {
	files, err := lab.Websites(ctx)
	if err != nil {
		return nil, err
	}
	addr, err := l.Addr()
	if err != nil {
		return nil, err
	}
	s := &Site{Name: name, url: "http://" + addr, files: files, state: filepath.Join(l.Dir(), name+"-state")}
	s.env = []string{"SITES=" + files, "STATE=" + s.state, "SITE_URL=" + s.url, "PROXIES=" + strings.Join(proxies, ","),
		"DB_USER=" + lab.AppUser.Name, "DB_PASSWORD=" + lab.AppUser.Password}
	return s, os.CopyFS(s.state, settings)
}

// php runs a script on the command line, and returns its output.
func (s *Site) php(ctx context.Context, args ...string) (string, error) {
	var out, complaints bytes.Buffer
	cmd := exec.CommandContext(ctx, "php", args...)
	cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), s.env...), &out, &complaints
	if err := cmd.Run(); err != nil {
		return "", fmt.Errorf("install %s: %w: %s%s", s.Name, err, &out, &complaints)
	}
	return out.String(), nil
}

// serve starts PHP's web server, and waits for a first edit.
func (s *Site) serve(ctx context.Context, l *lab.Lab, args ...string) error {
	_, err := l.Process(ctx, lab.ProcessOptions{Name: s.Name, Path: "php",
		Args: append([]string{"-S", strings.TrimPrefix(s.url, "http://")}, args...),
		Env:  append([]string{"PHP_CLI_SERVER_WORKERS=8"}, s.env...),
		Ready: func(ctx context.Context) (bool, string) {
			ctx, cancel := context.WithTimeout(ctx, patience)
			defer cancel()
			err := s.edit(ctx, 0, "first")
			return err == nil, fmt.Sprint(err)
		}})
	return err
}

// ask sends a request of a user, and decodes the JSON of the answer.
func ask(r *http.Request, user int, answer any) error {
	r.Header.Set("X-User", strconv.Itoa(user))
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	res, err := http.DefaultClient.Do(r)
	if err != nil {
		return err
	}
	body, err := io.ReadAll(res.Body)
	if err := errors.Join(err, res.Body.Close()); err != nil {
		return err
	}
	if res.StatusCode >= http.StatusMultipleChoices || json.Unmarshal(body, answer) != nil {
		return fmt.Errorf("%s: %.200s", res.Status, body)
	}
	return nil
}
