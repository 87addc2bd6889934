package websites

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"path/filepath"
	"strings"

	"github.com/remora-ha/remora/test/lab"
)

// WordPress installs that application through the proxies. An edit publishes a post.
func WordPress(ctx context.Context, l *lab.Lab, proxies []string) (*Site, error) {
	s, err := newSite(ctx, l, "WordPress", proxies)
	if err != nil {
		return nil, err
	}
	script := filepath.Join(s.state, "php", "wordpress.php")
	password, err := s.php(ctx, script)
	if err != nil {
		return nil, err
	}
	s.edit = blog{url: s.url + "/?rest_route=/wp/v2/posts", password: password}.publish
	s.savedTexts = "SELECT post_title FROM lab.wp_posts WHERE post_status = 'publish'"
	return s, s.serve(ctx, l, script)
}

// blog is the REST API of WordPress.
type blog struct{ url, password string }

type post struct {
	ID    int `json:"id"`
	Title struct {
		Rendered string `json:"rendered"`
	} `json:"title"`
}

func (b blog) publish(ctx context.Context, user int, text string) error {
	form := url.Values{"title": {text}, "content": {text}, "status": {"publish"}}
	saved, err := b.request(ctx, user, http.MethodPost, b.url, form)
	if err != nil {
		return err
	}
	read, err := b.request(ctx, user, http.MethodGet, fmt.Sprint(b.url, "/", saved.ID), nil)
	if err == nil && read.Title.Rendered != text {
		return fmt.Errorf("the new post has the title %q", read.Title.Rendered)
	}
	return err
}

func (b blog) request(ctx context.Context, user int, method, address string, form url.Values) (post, error) {
	r, err := http.NewRequestWithContext(ctx, method, address, strings.NewReader(form.Encode()))
	if err != nil {
		return post{}, err
	}
	r.SetBasicAuth("editor", b.password)
	var p post
	err = ask(r, user, &p)
	return p, err
}
