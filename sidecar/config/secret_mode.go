package config

import (
	"fmt"
	"io/fs"
	"os"
	"reflect"
	"strings"

	"github.com/remora-ha/remora/internal/host"
)

// ExposedSecrets returns the secret files that other users can read, each with the command that
// corrects its permissions.
func (c *Config) ExposedSecrets() map[string]string {
	exposed := map[string]string{}
	for _, file := range secretFiles(reflect.ValueOf(c)) {
		info, err := os.Stat(file)
		if err != nil || !info.Mode().IsRegular() {
			continue // Secret.Read reports this error
		}
		owner, _ := host.Owner(info)
		if mode := safeMode(info.Mode().Perm(), owner); mode != info.Mode().Perm() {
			exposed[file] = fmt.Sprintf("chmod %o %s", mode, file)
		}
	}
	return exposed
}

// LetRemoraRead returns the command after which only root and Remora can read a file, and only root
// can change it.
func LetRemoraRead(file string) string {
	return fmt.Sprintf("chown root:remora %s && chmod 640 %s", file, file)
}

// safeMode removes the permissions of other users. It also removes those of the group, unless root
// owns the file: then Remora reads it through the group.
func safeMode(mode fs.FileMode, owner int) fs.FileMode {
	if owner == 0 {
		return mode &^ 0o027
	}
	return mode &^ 0o077
}

// secretFiles returns the files of every Secret and every private key (`key`) in a configuration.
func secretFiles(v reflect.Value) (files []string) {
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		if !v.IsNil() {
			files = secretFiles(v.Elem())
		}
	case reflect.Slice:
		for i := range v.Len() {
			files = append(files, secretFiles(v.Index(i))...)
		}
	case reflect.Map:
		for _, key := range v.MapKeys() {
			files = append(files, secretFiles(v.MapIndex(key))...)
		}
	case reflect.Struct:
		for i := range v.NumField() {
			name, _, _ := strings.Cut(v.Type().Field(i).Tag.Get("yaml"), ",")
			isPlace := name == "key" || (v.Type() == reflect.TypeFor[Secret]() && name == "file")
			if isPlace && v.Field(i).Kind() == reflect.String && v.Field(i).String() != "" {
				files = append(files, v.Field(i).String())
				continue
			}
			files = append(files, secretFiles(v.Field(i))...)
		}
	}
	return files
}
