// Command generate writes the OpenAPI document and the JSON Schema of the configuration.
package main

import (
	"fmt"
	"os"

	"github.com/remora-ha/remora/tools/generate"
)

func main() {
	files, err := generate.Files()
	if err != nil {
		fmt.Fprintln(os.Stderr, "generate:", err)
		os.Exit(1)
	}
	for name, text := range files {
		if err := os.WriteFile(name, text, 0o644); err != nil {
			fmt.Fprintln(os.Stderr, "generate:", err)
			os.Exit(1)
		}
	}
}
