package node

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/durable"
)

// postgresShell is a script that runs psql. Its arguments are the socket, the port, the options, and the address to use
// if the socket refuses the login, as with peer authentication. psql exits at the end of its input, so its session
// ends with this process, even after a SIGKILL.
const postgresShell = postgresLogin + `unset PGSSLMODE PGREQUIRESSL PGSSLNEGOTIATION PGSSLROOTCERT PGGSSENCMODE PGCHANNELBINDING PGREQUIREAUTH PGREQUIREPEER
export PGHOST="${1:-$4}" PGPORT="$2" PGOPTIONS="$3" PGAPPNAME=swarmdr PGCLIENTENCODING=SQL_ASCII PGCONNECT_TIMEOUT=30
[ -z "$1" ] || [ -z "$4" ] || psql --no-password --no-psqlrc --dbname postgres </dev/null >/dev/null || PGHOST=$4
exec psql --no-password --no-psqlrc --quiet --tuples-only --no-align --set ON_ERROR_STOP=1 --dbname postgres`

// The server ends a session that it has not heard from for maxSilence, so that a stopped process retains no WAL.
const (
	keepAliveInterval = 30 * time.Second
	maxSilence        = 15 * time.Minute
)

var errSessionEnded = errors.New("the session of psql has ended")

// postgresSession is a psql in the server's container. Each answer is read while psql still runs, so dockerd discards none.
type postgresSession struct {
	input   *os.File
	answers *bufio.Scanner
	// end returns when psql has exited.
	end func()
}

// sessionOptions override the settings of the server, the database and the role.
func sessionOptions(version int) string {
	options := "-c search_path=pg_catalog -c statement_timeout=0 -c lock_timeout=0"
	if version >= 14 {
		options += fmt.Sprint(" -c idle_session_timeout=", maxSilence.Milliseconds())
	}
	if version >= 17 {
		options += " -c transaction_timeout=0"
	}
	return options
}

// openSession calls onExit when psql has exited. The caller must call end, unless there is an error.
func (b *backup) openSession(ctx context.Context, containerID string, server *postgresServer, onExit func(error)) (*postgresSession, error) {
	lock, err := durable.Lock(ctx, statePath(b.Host, pauseLock)) // no command can start in a paused container
	if err != nil {
		return nil, err
	}
	defer lock.Close()
	statements, input, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	answers, output := io.Pipe()
	ctx, kill := context.WithCancel(ctx)
	exited := make(chan struct{})
	go func() {
		defer close(exited)
		defer statements.Close()
		command := []string{"sh", "-c", postgresShell, "sh", server.socket, server.port, sessionOptions(server.version), server.address}
		err := cmp.Or(b.exec(ctx, containerID, command, statements, output), io.ErrUnexpectedEOF)
		err = fmt.Errorf("%w: %w", errSessionEnded, err)
		onExit(err)
		output.CloseWithError(err)
	}()
	s := &postgresSession{input: input, answers: bufio.NewScanner(answers)}
	s.end = func() {
		const patience = 2 * time.Second
		input.Close()
		_ = answers.Close() // closing a pipe cannot fail
		defer time.AfterFunc(patience, kill).Stop()
		<-exited
		kill()
	}
	if err := s.ask("SELECT 1", new(int)); err != nil {
		s.end()
		return nil, fmt.Errorf("log in with POSTGRES_USER and POSTGRES_PASSWORD, or their _FILE forms (Bitnami: POSTGRESQL_POSTGRES_PASSWORD): %w", err)
	}
	return s, nil
}

// ask runs a query that returns one row. No value may be empty or contain a space.
func (s *postgresSession) ask(query string, values ...any) error {
	s.send(query)
	if !s.answers.Scan() {
		return cmp.Or(s.answers.Err(), io.ErrUnexpectedEOF)
	}
	if _, err := fmt.Sscanln(strings.ReplaceAll(s.answers.Text(), "|", " "), values...); err != nil {
		return errors.New("the answer of psql is not understood")
	}
	return nil
}

// keepAlive sends a statement that prints nothing, so it may be called during ask.
func (s *postgresSession) keepAlive() { s.send("SET lock_timeout = 0") }

func (s *postgresSession) send(statement string) {
	_, _ = s.input.WriteString(statement + ";\n") // the exit of psql is more useful
}
