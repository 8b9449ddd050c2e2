package s3

import (
	"cmp"
	"encoding/csv"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/swarmdr/swarmdr/internal/sys/textfile"
)

// fileProblem describes a defect of a credentials file. It quotes no value.
type fileProblem string

func (p fileProblem) Error() string { return string(p) }

// credentialsFile reads keys in the common formats: profiles of the AWS tools or rclone, NAME=value
// lines, or the CSV of AWS's console. The embedded provider handles profiles without keys
// (credential_process, SSO). The file is reread for each request, so a running agent picks up new
// keys.
type credentialsFile struct {
	credentials.FileAWSCredentials
	path string
}

// RetrieveWithCredContext implements credentials.Provider.
func (f *credentialsFile) RetrieveWithCredContext(cc *credentials.CredContext) (credentials.Value, error) {
	v, err := readKeys(f.path, cmp.Or(f.Profile, os.Getenv("AWS_PROFILE"), "default"))
	if err == nil || errors.Is(err, textfile.ErrTooLarge) {
		return v, err
	}
	// The embedded provider reads its files whole.
	awsConfig := cmp.Or(os.Getenv("AWS_CONFIG_FILE"), filepath.Join(os.Getenv("HOME"), ".aws", "config"))
	if f.Filename == "" {
		if err := textfile.CheckSize(awsConfig); err != nil {
			return credentials.Value{}, err
		}
	}
	if other, otherErr := f.FileAWSCredentials.RetrieveWithCredContext(cc); otherErr == nil && other.AccessKeyID != "" {
		return other, nil
	}
	return credentials.Value{}, err
}

func readKeys(path, name string) (credentials.Value, error) {
	data, err := textfile.Read(path)
	if err != nil {
		return credentials.Value{}, err
	}
	text := string(textfile.Normalize(data))
	if v, err := parseCSV(text).keys(); err == nil {
		return v, nil
	}
	top, profiles := parseProfiles(text)
	if p, ok := profiles[name]; ok {
		return p.keys()
	}
	if len(profiles) == 0 {
		return top.keys()
	}
	return credentials.Value{}, fileProblem(fmt.Sprintf("no profile %q: set the store's profile to one of %q", name, slices.Sorted(maps.Keys(profiles))))
}

// profile maps names in lower case, without "aws_", to their values.
type profile map[string]string

func (p profile) set(name, value string) {
	name = strings.Join(strings.Fields(strings.ToLower(name)), "_")
	for _, prefix := range []string{"export_", "set_", "aws_"} {
		name = strings.TrimPrefix(name, prefix)
	}
	p[name] = unquote(strings.TrimSpace(value))
}

// unquote removes quotes and a comment. A # in the middle of a word is part of it.
func unquote(value string) string {
	for _, quotes := range [][2]string{{`"`, `"`}, {"'", "'"}, {"`", "`"}, {"“", "”"}, {"‘", "’"}} {
		rest, opened := strings.CutPrefix(value, quotes[0])
		if inner, _, closed := strings.Cut(rest, quotes[1]); opened && closed {
			return inner
		}
	}
	for _, comment := range []string{" #", "\t#", " ;", "\t;"} {
		value, _, _ = strings.Cut(value, comment)
	}
	return strings.TrimSpace(value)
}

func (p profile) keys() (credentials.Value, error) {
	v := credentials.Value{
		AccessKeyID:     cmp.Or(p["access_key_id"], p["access_key"], p["minio_root_user"]),
		SecretAccessKey: cmp.Or(p["secret_access_key"], p["secret_key"], p["minio_root_password"]),
		SessionToken:    p["session_token"], SignerType: credentials.SignatureV4,
	}
	switch {
	case v.AccessKeyID != "" && v.SecretAccessKey != "":
		return v, nil
	case v.AccessKeyID != "":
		return v, fileProblem("aws_secret_access_key is missing")
	case v.SecretAccessKey != "":
		return v, fileProblem("aws_access_key_id is missing")
	case p["credential_process"] != "" || p["sso_role_name"] != "":
		return v, fileProblem("the profile's credential_process or SSO session returned no keys")
	}
	return v, fileProblem("none found: expected the lines aws_access_key_id = ... and aws_secret_access_key = ...")
}

// parseProfiles returns the values before the first [section], and the values in each section.
func parseProfiles(text string) (top profile, profiles map[string]profile) {
	top = profile{}
	profiles = map[string]profile{}
	current := top
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		line = strings.TrimPrefix(strings.TrimPrefix(line, "$Env:"), "$env:")
		if head, _, closed := strings.Cut(line, "]"); closed && strings.HasPrefix(head, "[") {
			name := strings.TrimSpace(strings.TrimPrefix(head[1:], "profile "))
			if profiles[name] == nil {
				profiles[name] = profile{}
			}
			current = profiles[name]
		} else if i := strings.IndexAny(line, "=:"); i > 0 {
			current.set(line[:i], line[i+1:]) // a comment yields a name that is never looked up
		}
	}
	return top, profiles
}

// parseCSV reads the row below the header with "Access key ID".
func parseCSV(text string) profile {
	for _, separator := range ",;\t" {
		r := csv.NewReader(strings.NewReader(text))
		r.Comma = separator
		r.FieldsPerRecord = -1
		r.LazyQuotes = true
		rows, _ := r.ReadAll() // no rows if the text is not CSV
		rows = slices.DeleteFunc(rows, func(row []string) bool { return strings.TrimSpace(strings.Join(row, "")) == "" })
		header := slices.IndexFunc(rows, func(row []string) bool {
			return slices.ContainsFunc(row, func(cell string) bool { return strings.EqualFold(strings.TrimSpace(cell), "Access key ID") })
		})
		if header < 0 || header == len(rows)-1 {
			continue
		}
		p := profile{}
		names := rows[header]
		values := rows[header+1]
		for i := range min(len(names), len(values)) {
			p.set(names[i], values[i])
		}
		return p
	}
	return nil
}

// PermanentKeys returns the keys of a profile in a credentials file. It returns empty strings if the
// keys are missing or temporary.
func PermanentKeys(path, profile string) (accessKey, secretKey string) {
	v, err := readKeys(path, cmp.Or(profile, os.Getenv("AWS_PROFILE"), "default"))
	if err != nil || v.SessionToken != "" {
		return "", ""
	}
	return v.AccessKeyID, v.SecretAccessKey
}

// LacksKeys reports whether a readable credentials file has no keys for a profile, and names no other source of them.
func LacksKeys(path, profile string) bool {
	data, err := textfile.Read(path)
	if err != nil || regexp.MustCompile(`credential_process|sso_|role_arn`).Match(textfile.Normalize(data)) {
		return false
	}
	_, err = readKeys(path, cmp.Or(profile, os.Getenv("AWS_PROFILE"), "default"))
	return err != nil
}

// CredentialsFile returns the content of a file with these keys in the profile default.
func CredentialsFile(accessKey, secretKey string) []byte {
	return fmt.Appendf(nil, "[default]\naws_access_key_id = \"%s\"\naws_secret_access_key = \"%s\"\n", accessKey, secretKey)
}
