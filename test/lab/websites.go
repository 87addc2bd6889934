package lab

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// Websites returns the directory into which scripts/websites unpacks WordPress and MediaWiki. The
// working directory must be in the module.
func Websites(ctx context.Context) (string, error) {
	root, err := moduleRoot()
	if err != nil {
		return "", err
	}
	cmd := exec.CommandContext(ctx, filepath.Join(root, "scripts", "websites"))
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("scripts/websites: %w", err)
	}
	return strings.TrimSpace(string(out)), nil
}
