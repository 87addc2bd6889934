package websites

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"path/filepath"
	"strings"

	"github.com/remora-ha/remora/test/lab"
)

// MediaWiki installs that application through the proxies. Each user edits one page.
func MediaWiki(ctx context.Context, l *lab.Lab, proxies []string) (*Site, error) {
	s, err := newSite(ctx, l, "MediaWiki", proxies)
	if err != nil {
		return nil, err
	}
	root := filepath.Join(s.files, "mediawiki")
	_, err = s.php(ctx, filepath.Join(root, "maintenance", "install.php"), "--confpath", s.state, "--server", s.url,
		"--scriptpath", "", "--dbserver", proxies[0], "--dbname", "lab", "--dbprefix", "mw_", "--dbuser", lab.AppUser.Name,
		"--dbpass", lab.AppUser.Password, "--pass", rand.Text(), "Lab", "Editor")
	if err != nil {
		return nil, err
	}
	if err := useInnoDB(ctx, proxies[0]); err != nil {
		return nil, err
	}
	s.env = append(s.env, "MW_CONFIG_FILE="+filepath.Join(s.state, "php", "mediawiki.php"))
	s.edit = wiki{url: s.url + "/api.php"}.edit
	s.savedTexts = "SELECT comment_text FROM lab.mw_comment"
	return s, s.serve(ctx, l, "-t", root)
}

// useInnoDB converts MediaWiki's only MyISAM table, as `remora doctor` advises.
func useInnoDB(ctx context.Context, proxy string) error {
	var machine *lab.Host
	db, err := machine.Connect(proxy, lab.AppUser)
	if err != nil {
		return err
	}
	_, err = db.ExecContext(ctx, "ALTER TABLE lab.mw_searchindex ENGINE=InnoDB")
	return errors.Join(err, db.Close())
}

// wiki is the API of MediaWiki.
type wiki struct{ url string }

type wikiAnswer struct {
	Error *struct {
		Info string `json:"info"`
	} `json:"error"`
	Parse struct {
		Text string `json:"wikitext"`
	} `json:"parse"`
}

func (w wiki) edit(ctx context.Context, user int, text string) error {
	const anonymousToken = `+\`
	page := fmt.Sprint("Page ", user)
	if _, err := w.request(ctx, user, url.Values{"action": {"edit"}, "title": {page}, "text": {text}, "summary": {text},
		"token": {anonymousToken}}); err != nil {
		return err
	}
	read, err := w.request(ctx, user, url.Values{"action": {"parse"}, "page": {page}, "prop": {"wikitext"}})
	if err == nil && read.Parse.Text != text {
		return fmt.Errorf("the edited page has the text %q", read.Parse.Text)
	}
	return err
}

func (w wiki) request(ctx context.Context, user int, form url.Values) (wikiAnswer, error) {
	var answer wikiAnswer
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, w.url+"?format=json&formatversion=2",
		strings.NewReader(form.Encode()))
	if err != nil {
		return answer, err
	}
	if err := ask(r, user, &answer); err != nil {
		return answer, err
	}
	if answer.Error != nil {
		return answer, fmt.Errorf("%.200s", answer.Error.Info)
	}
	return answer, nil
}
