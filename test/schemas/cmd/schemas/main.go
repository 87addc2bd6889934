// Command schemas writes the OpenAPI document and the JSON Schema of the configuration.
package main

import (
	"log"
	"os"

	"github.com/remora-ha/remora/test/schemas"
)

func main() {
	files, err := schemas.Files()
	if err != nil {
		log.Fatal(err)
	}
	for name, text := range files {
		if err := os.WriteFile(name, text, 0o644); err != nil {
			log.Fatal(err)
		}
	}
}
