package cli

import (
	"errors"
	"fmt"
	"path/filepath"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/drill"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
)

// reportForms maps the suffix of a file to the form of the report.
func reportForms() map[string]func(*drill.Report) ([]byte, error) {
	return map[string]func(*drill.Report) ([]byte, error){
		".json": (*drill.Report).JSON,
		".xml":  (*drill.Report).JUnit,
		".txt":  func(r *drill.Report) ([]byte, error) { return r.Text(), nil },
	}
}

func suffix(file string) string { return filepath.Ext(file) }

// keep writes the report to the state directory and to the files of --report.
func (o *drillOptions) keep(cfg config.Config, r *drill.Report) error {
	key, err := host.Signer(cfg)
	failed := errors.Join(err, drill.SaveLast(cfg.StateDir, r, key))
	if err != nil {
		return failed
	}
	for _, file := range o.reports {
		failed = errors.Join(failed, writeReport(file, r, key))
	}
	return failed
}

// writeReport writes the signature last, so a failure never leaves a new signature
// beside an old report.
func writeReport(file string, r *drill.Report, key string) error {
	text, err := reportForms()[suffix(file)](r)
	if err != nil {
		return err
	}
	signature, err := drill.Sign(text, key)
	if err != nil {
		return err
	}
	// The report holds no secret: anybody may read it.
	if err := durable.WriteFile(file, text, 0o644); err != nil {
		return fmt.Errorf("write report: %w", err)
	}
	if err := durable.WriteFile(file+".sig", signature, 0o644); err != nil {
		return fmt.Errorf("write signature of the report: %w", err)
	}
	return nil
}

func (o *drillOptions) print(s *terminal.Streams, r *drill.Report) error {
	form := map[string]string{"table": ".txt", "json": ".json", "junit": ".xml"}[o.format]
	text, err := reportForms()[form](r)
	if err != nil {
		return err
	}
	_, err = s.Out.Write(text)
	return err
}
