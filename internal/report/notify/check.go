package notify

import (
	"fmt"
	"net/url"
	"strings"

	"github.com/nicholas-fedor/shoutrrr/pkg/router"

	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
)

// CheckURL is ParseTarget, but also lets the service parse the rest of the URL.
// It sends no request. The error, ErrTarget, quotes only the scheme.
func CheckURL(raw string) (err error) {
	if _, err := ParseTarget(raw); err != nil {
		return err
	}
	u, err := url.Parse(strings.TrimSpace(raw))
	if err != nil {
		return fmt.Errorf("%w: want SCHEME://…", ErrTarget)
	}
	if teamsWorkflow(strings.TrimSpace(raw)) != "" {
		return nil
	}
	wrong := fmt.Errorf("%w: %s needs another form, see shoutrrr.nickfedor.com", ErrTarget, sanitize.Text(u.Scheme))
	defer func() {
		if recover() != nil { // the library may panic
			err = wrong
		}
	}()
	services := router.ServiceRouter{}
	if _, err := services.Locate(withoutLogin(u)); err != nil {
		return wrong
	}
	return nil
}

// withoutLogin removes what makes the library log in when it parses a URL. Only the
// matrix service does that, if the URL has a user name.
func withoutLogin(u *url.URL) string {
	password, given := u.User.Password()
	if u.Scheme == "matrix" && given {
		u.User = url.UserPassword("", password)
	}
	return u.String()
}
