package cli

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/docker/swarmdir"
	"github.com/swarmdr/swarmdr/internal/report/logview"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/internal/sys/words"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
)

func newLogExportObjectCommand(s *terminal.Streams, kind raftlog.Kind) *cobra.Command {
	o := exportOptions{}
	c := &cobra.Command{
		Use:   string(kind) + " NAME --reveal --out FILE",
		Short: "Write the content of a " + string(kind) + " to a file, byte for byte",
		Long: fmt.Sprintf(`Write the content of a %[1]s, chosen by name or ID prefix, to a new FILE (0600,
never overwritten), byte for byte. --out - writes to stdout, unless that is a
terminal. The content is unencrypted, so --reveal is required.

`, kind) + pointInTimeHelp + "\n" + exitHelp,
		Example: fmt.Sprintf(`  swarmdr log export %[1]s db-pass --reveal --out /root/db-pass
  swarmdr log export %[1]s db-pass --reveal --out - --snapshot latest --kit swarmdr-kit.txt`, kind),
		Args: oneArg("NAME"),
		RunE: func(c *cobra.Command, args []string) error {
			return runLogExportObject(c.Context(), s, &o, kind, args[0])
		},
	}
	o.addFlags(c, "new `FILE` for the content, or - for stdout")
	return c
}

func runLogExportObject(ctx context.Context, s *terminal.Streams, o *exportOptions, kind raftlog.Kind, name string) error {
	if err := o.Validate(); err != nil {
		return err
	}
	if !o.reveal {
		return usagef("a %s is written unencrypted: confirm with --reveal", kind)
	}
	if o.out == "-" && s.OutIsTerminal() {
		return usagef("stdout is a terminal: a %s may be binary", kind)
	}
	return o.withState(ctx, s, func(state *raftlog.State) error {
		object, err := logview.FindObject(state, kind, name)
		if err != nil {
			return err
		}
		data, err := swarmdir.Content(object)
		if err != nil {
			return err
		}
		return o.writeContent(s, object, data)
	})
}

// exportedObject is the output of `log export secret` and `log export config`.
type exportedObject struct {
	File  string `json:"file"`
	Kind  string `json:"kind"`
	ID    string `json:"id"`
	Name  string `json:"name"`
	Bytes int    `json:"bytes"`
}

func (o *exportOptions) writeContent(s *terminal.Streams, object raftlog.Object, data []byte) error {
	if o.out == "-" {
		_, err := s.Out.Write(data)
		return err
	}
	if err := durable.CreateSecret(o.out, data); err != nil {
		return err
	}
	if o.json() {
		return terminal.WriteJSON(s.Out, exportedObject{o.out, string(object.Kind), object.ID, object.Name, len(data)})
	}
	_, err := fmt.Fprintf(s.Out, "%s: %s, %s\n", o.out, object, words.Count(len(data), "byte", "bytes"))
	return err
}
